#!/usr/bin/env bash
# Ceph 16.2.15 (Debian 12, ceph-common, ceph-mon, ceph-osd and ceph-mds 16.2.15+ds-0+deb12u2)
#
# Guess:  while a standby waits, `ceph mds fail NAME` moves the rank to that standby.
# Real:   not always. The failed daemon restarts itself, and can get its own rank back.
#         It is a race, which can take dozens of rounds of 5 s.
# Consequence: before a host is shut down, check who has the rank, or stop its daemon instead.
#
# Seen:
#   the failed daemon got its rank back
#   the standby took over
set -euo pipefail
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T" && mkdir -p debs/partial osd
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" ceph-{common,mon,osd,mds}=16.2.15+ds-0+deb12u2 >log 2>&1 || { cat log; exit 2; }
for f in debs/*.deb; do dpkg -x "$f" x; done
cat >ceph.conf <<END
[global]
fsid = $(cat /proc/sys/kernel/random/uuid)
mon_host = v2:127.0.0.1:3300
public_addr = 127.0.0.1
auth_cluster_required = none
auth_service_required = none
auth_client_required = none
run_dir = $T
log_to_file = false
mon_cluster_log_to_file = false
mon_data = $T/mon
osd_data = $T/osd
osd_objectstore = memstore
osd_pool_default_size = 1
END
cat >test.sh <<'END'
# Ceph finds its plug-ins only below /usr.
mount -t overlay -o lowerdir=x/usr:/usr packages /usr
ip link set lo up
ceph-mon --mkfs -i a; ceph-mon -i a
printf '%s\n' 'osd create' 'osd pool create meta 1' 'osd pool create data 1' 'fs new tank meta data' | ceph
ceph-osd --mkfs -i 0; ceph-osd -i 0
ceph-mds -i a; ceph-mds -i b
active() { until ceph mds stat | grep -oP '(?<=0=).(?==up:active} 1 up:standby)'; do sleep 0.1; done; }
instance() { ceph fs get tank | grep '^up'; }
for round in $(seq 400); do
  before=$(active) old=$(instance)
  sleep 0.$((round % 10))
  printf '%s\n' "config set global mds_beacon_grace $((600 + round))" "mds fail $before" | ceph
  # The same name must not just mean that the command has had no effect yet.
  while [ "$(instance)" = "$old" ]; do sleep 0.1; done
  if [ "$(active)" = "$before" ]; then echo "the failed daemon got its rank back"; else echo "the standby took over"; fi >>rounds
  sort -u rounds >seen
  [ "$(wc -l <seen)" = 1 ] || break
done
END
export LC_ALL=C CEPH_CONF=$T/ceph.conf LD_LIBRARY_PATH=$T/x/lib/$(uname -m)-linux-gnu
timeout -s KILL 2400 unshare --mount --net --pid --mount-proc --kill-child bash -e test.sh >log 2>&1 || { cat log; exit 2; }
cat seen
[ "$(cat seen)" = "$expected" ]
