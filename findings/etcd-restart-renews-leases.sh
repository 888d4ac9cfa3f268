#!/usr/bin/env bash
# etcd 3.4.23 (Debian 12, etcd-server and etcd-client 3.4.23-4+b4)
#
# Guess:  a lease of 20 seconds whose owner is dead is gone after 20 seconds.
# Real:   a restart of the server gives every lease its full time again.
# Consequence: while the server restarts in a loop, the lock of a dead node does not expire, and the failover waits for
#         as long as the restarts last.
#
# Seen:
#   before the restart: granted with TTL(20s), remaining(13s)
#   after the restart:  granted with TTL(20s), remaining(20s)
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  etcd-server=3.4.23-4+b4 etcd-client=3.4.23-4+b4 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export T ETCDCTL_API=3
unshare --net --pid --fork --kill-child bash -eu <<'TEST' | tee "$T/seen" || exit 2
ip link set lo up
PATH="$T/usr/bin:$PATH"
start() {
  etcd --data-dir "$T/data" >>"$T/log" 2>&1 & server=$!
  for _ in $(seq 60); do etcdctl endpoint health >/dev/null 2>&1 && break; sleep 0.25; done
}
start
lease=$(etcdctl lease grant 20 | cut -d' ' -f2)
sleep 6
echo "before the restart: $(etcdctl lease timetolive "$lease" | cut -d' ' -f3-)"
kill "$server"; wait "$server" || true
start
echo "after the restart:  $(etcdctl lease timetolive "$lease" | cut -d' ' -f3-)"
TEST
left() { sed -nE "s/^$1.*remaining\(([0-9]+)s\)/\1/p" "$T/seen"; }
[ "$(left before)" -le 14 ] && [ "$(left after)" -ge 18 ] && echo "Still so." && exit 0
echo "Changed." && exit 1
