#!/usr/bin/env bash
# restic 0.14.0 (Debian 12, restic 0.14.0-1+b5)
#
# Guess:  with --json, a file that is deleted during a backup is always reported with ENOENT.
# Real:   that depends on the moment. Most have "Err":2 and an absolute path. Others have an empty object as their error,
#         and a relative path.
# Consequence: the output does not show whether such a file was deleted or is unreadable.
#
# Seen:
#   {"message_type":"error","error":{},"during":"archival","item":"files/N"}
set -euo pipefail
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
T=$(mktemp -d) && trap 'touch "$T/stop"; wait; rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download restic=0.14.0-1+b5 >log 2>&1 || { cat log; exit 2; }
dpkg -x restic*.deb x
export PATH=$T/x/usr/bin:$PATH RESTIC_REPOSITORY=$T/repository RESTIC_PASSWORD=example RESTIC_CACHE_DIR=$T/cache
restic init >log 2>&1 || { cat log; exit 2; }
mkdir files
while [ ! -e stop ]; do for n in {1..60}; do echo text >"files/$n"; done; rm files/*; done &
for _ in {1..100}; do
  restic backup --json files >log 2>&1 || :
  seen=$(sed -n '/"error":{}/{s|files/[0-9]*|files/N|p;q}' log)
  [ -z "$seen" ] || break
done
echo "$seen"
[ "$seen" = "$expected" ]
