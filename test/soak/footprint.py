"""Prints what Muster uses on this node, as JSON: footprint.py ROOT_OF_THE_BUILD. See growth.ts."""

import glob
import json
import os
import re
import sys

STATE = "/var/lib/muster"
# The lab keeps the data of roles there too.
NOT_STATE = ("containers", "member-disk")
RECORDS = re.compile(r"\.log(\.1)?$|/(database|history|events)\.sqlite")
# src/drivers/storage/volumes/nfs/namespaces.ts
RETIRED = "/run/netns/muster-retired-"
RETIRED_KEPT_S = 600
ROOT = re.escape(sys.argv[1].rstrip("/"))
OWN = re.compile(rf"^\S*node .*{ROOT}/(dist|bin)/|^\S*corosync ")

used = dict.fromkeys("processes memoryKb descriptors threads stateKb recordsKb".split(), 0)
memory_of = []
for process in glob.glob("/proc/[0-9]*"):
    try:
        line = open(f"{process}/cmdline").read().replace("\0", " ")
        if not OWN.search(line) or "/lab/" in line:
            continue
        status = dict(field.split(":", 1) for field in open(f"{process}/status"))
        used["descriptors"] += len(os.listdir(f"{process}/fd"))
    except OSError:
        continue
    used["processes"] += 1
    used["memoryKb"] += int(status["RssAnon"].split()[0])
    memory_of.append([int(process.split("/")[-1]), " ".join(line.split()[-4:]), int(status["RssAnon"].split()[0])])
    used["threads"] += int(status["Threads"])

names = []
for directory, directories, files in os.walk(STATE):
    directories[:] = [name for name in directories if name not in NOT_STATE]
    for path in (os.path.join(directory, name) for name in files if name not in NOT_STATE):
        try:
            is_cached = "/restic-cache/" in path
            used["recordsKb" if is_cached or RECORDS.search(path) else "stateKb"] += os.lstat(path).st_size // 1024
            # SQLite's write-ahead log exists only while its database is open. Idle ones are closed.
            names += [] if is_cached or path.endswith(".sqlite-wal") else [os.path.relpath(path, STATE)]
        except OSError:
            pass

mounts = [line.split()[4] for line in open("/proc/1/mountinfo")]
# Each stop of a volume's server leaves its namespace for a time, so their number only shows the recent moves.
retired_at = [int(path.rsplit("-", 1)[1]) for path in mounts if path.startswith(RETIRED)]
recent = sum(max(retired_at) - at < RETIRED_KEPT_S for at in retired_at)
details = {"names": sorted(names + mounts), "memoryKbByProcess": memory_of}
print(json.dumps({**used, "stateFiles": len(names), "mounts": len(mounts) - recent, "details": details}))
