#!/usr/bin/env bash
# QEMU 7.2 (Debian 12, qemu-system-common and qemu-utils 1:7.2)
#
# Guess:  a mirror with copy-mode write-blocking that is ready completes a write only when both files have it. So once the
#         guest has flushed, either file can be used after a crash.
# Real:   the guest's flush reaches only the source. The target's qcow2 tables stay in QEMU's memory, and after QEMU is
#         killed the target lacks the write. The job had reported "ready" and no difference.
# Consequence: a tool that records the target as current before the job has completed can lose flushed writes.
#
# Seen:
#   job: ready, 0 bytes left
#   source: has the write
#   target: lacks the write
set -euo pipefail
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
T=$(mktemp -d) && daemon= && trap '[ -z "$daemon" ] || kill -9 "$daemon" 2>/dev/null; rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download 'qemu-system-common=1:7.2*' 'qemu-utils=1:7.2*' libaio1 liburing2 libfuse3-3 libnuma1 libglib2.0-0 \
  >log 2>&1 || { cat log; exit 2; }
for f in *.deb; do dpkg -x "$f" x; done
export PATH=$T/x/usr/bin:$PATH LD_LIBRARY_PATH=$T/x/usr/lib/x86_64-linux-gnu:$T/x/lib/x86_64-linux-gnu
for name in source target; do qemu-img create -q -f qcow2 $name 64M; done
mkfifo commands
qemu-storage-daemon --chardev stdio,id=qmp --monitor qmp \
  --blockdev driver=qcow2,node-name=source,file.driver=file,file.filename=source \
  --blockdev driver=qcow2,node-name=target,file.driver=file,file.filename=target \
  --nbd-server addr.type=unix,addr.path=socket --export type=nbd,id=guest,node-name=source,writable=on <commands >answers &
daemon=$!
exec 3>commands
await() { for _ in $(seq 300); do grep -q "$1" answers && return; sleep 0.1; done; cat answers; exit 2; }
echo '{"execute": "qmp_capabilities"}
  {"execute": "blockdev-mirror", "arguments":
    {"job-id": "move", "device": "source", "target": "target", "sync": "full", "copy-mode": "write-blocking"}}' >&3
await BLOCK_JOB_READY
qemu-io -f raw -c 'write -q -P 7 1M 64k' -c flush 'nbd+unix:///source?socket=socket'
sleep 1
echo '{"execute": "query-block-jobs"}' >&3
await auto-finalize
field() { grep auto-finalize answers | grep -o "\"$1\": \"\?[a-z0-9]*" | grep -o '[a-z0-9]*$'; }
{ kill -9 "$daemon"; wait "$daemon" || :; } 2>/dev/null
daemon=
seen=$(
  echo "job: $(field status), $(($(field len) - $(field offset))) bytes left"
  for name in source target; do
    if qemu-io -r -c 'read -q -P 7 1M 64k' $name >/dev/null; then echo "$name: has the write"; else echo "$name: lacks the write"; fi
  done
)
echo "$seen"
[ "$seen" = "$expected" ]
