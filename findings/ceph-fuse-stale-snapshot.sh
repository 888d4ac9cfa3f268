#!/usr/bin/env bash
# Ceph 16.2.15 (Debian 12, ceph-fuse, ceph-mds, ceph-mon and ceph-osd 16.2.15+ds-0+deb12u2)
#
# Guess:  CephFS keeps the caches of its clients coherent, so a snapshot that one client removes is gone for all.
# Real:   a client that has once listed it keeps its name. A new listing does not show it, but it can be found by name and
#         cannot be created. Only an rmdir, which fails, makes the client forget it.
# Consequence: a backup script that reuses the name of its snapshot fails the first time that it runs on another host.
#
# Seen:
#   listed: no
#   test -e: ok
#   mkdir: File exists
#   rmdir: No such file or directory
#   mkdir: ok
set -euo pipefail
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T" && mkdir -p debs/partial osd a b
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" ceph-{fuse,mds,mon,osd}=16.2.15+ds-0+deb12u2 >log 2>&1 || { cat log; exit 2; }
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
ceph-osd --mkfs -i 0; ceph-osd -i 0; ceph-mds -i a
until ceph mds stat | grep -q active; do sleep 2; done
ceph-fuse a; ceph-fuse b
mkdir a/.snap/nightly; ls b/.snap; rmdir a/.snap/nightly; sleep 5
exec >seen
echo "listed: $(ls b/.snap | grep . || echo no)"
for command in "test -e" mkdir rmdir mkdir; do
  result=$($command b/.snap/nightly 2>&1 && echo ok) || :
  echo "$command: ${result##*: }"
done
umount a b
END
export LC_ALL=C CEPH_CONF=$T/ceph.conf LD_LIBRARY_PATH=$T/x/lib/$(uname -m)-linux-gnu
timeout -s KILL 300 unshare --mount --net --pid --mount-proc --kill-child bash -e test.sh >log 2>&1 || { cat log; exit 2; }
cat seen
[ "$(cat seen)" = "$expected" ]
