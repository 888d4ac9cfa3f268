#!/usr/bin/env bash
# etcd 3.4.23 (Debian 12, etcd-server and etcd-client 3.4.23-4+b4)
#
# Guess:  `etcdctl lock NAME -- PROGRAM` stops the program when the lock is lost.
# Real:   the program runs on. Another node gets the lock meanwhile and starts its own copy. In the end the first
#         etcdctl still reports success.
# Consequence: a program that must run on one node only runs on two after a network fault that is longer than the
#         lock's time to live.
#
# Seen (the lease of the first node is revoked, as it is when it expires):
#   first node starts
#   second node has the lock
#   first node still works
#   first node: exit code 0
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
etcd --data-dir "$T/data" >"$T/log" 2>&1 &
for _ in $(seq 60); do etcdctl endpoint health >/dev/null 2>&1 && break; sleep 0.25; done
{ etcdctl lock job -- sh -c 'echo first node starts; sleep 5; echo first node still works'
  echo "first node: exit code $?"; } &
first=$!
for _ in $(seq 20); do key=$(etcdctl get --prefix job/ --keys-only | head -1); [ -n "$key" ] && break; sleep 0.1; done
sleep 1
etcdctl lease revoke "${key#job/}" >/dev/null
etcdctl lock job -- echo second node has the lock
wait "$first"
TEST
[ "$(cat "$T/seen")" = 'first node starts
second node has the lock
first node still works
first node: exit code 0' ] && echo "Still so." && exit 0
echo "Changed." && exit 1
