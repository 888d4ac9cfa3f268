#!/usr/bin/env bash
# Ceph 16.2.15 (Debian 12, ceph-common, ceph-mon and ceph-osd 16.2.15+ds-0+deb12u2)
#
# Guess:  an image that `rbd list` shows can be opened, so "list, snap purge, remove" can be repeated after an interruption.
# Real:   after an interrupted `rbd remove`, the image is listed but cannot be opened, and the trash does not show it.
#         `rbd list --long` then fails for the whole pool. Another `rbd remove` succeeds.
# Consequence: a script that purges the snapshots first never finishes the removal.
#
# Seen:
#   list: half
#   trash: empty
#   list --long: (2) No such file or directory
#   info half: (2) No such file or directory
#   snap purge half: (2) No such file or directory
#   remove --no-progress half: ok
set -euo pipefail
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T" && mkdir -p debs/partial osd
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" ceph-{common,mon,osd}=16.2.15+ds-0+deb12u2 >log 2>&1 || { cat log; exit 2; }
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
printf '%s\n' 'osd create' 'osd pool create rbd 1' | ceph
ceph-osd --mkfs -i 0; ceph-osd -i 0
rbd create half --size 40G --image-feature layering
rbd remove half 2>progress &
until [ -s progress ]; do sleep 0.02; done
kill -KILL $!
# The watch of a lost client lasts 30 s.
sleep 40
exec >seen
echo "list: $(rbd list)"
echo "trash: $(rbd trash list --all | grep . || echo empty)"
for command in "list --long" "info half" "snap purge half" "remove --no-progress half"; do
  result=$(rbd $command 2>&1 >/dev/null && echo ok) || :
  echo "$command: ${result##*: }"
done
END
export LC_ALL=C CEPH_CONF=$T/ceph.conf LD_LIBRARY_PATH=$T/x/lib/$(uname -m)-linux-gnu
timeout -s KILL 300 unshare --mount --net --pid --mount-proc --kill-child bash -e test.sh >log 2>&1 || { cat log; exit 2; }
cat seen
[ "$(cat seen)" = "$expected" ]
