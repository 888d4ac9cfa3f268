#!/usr/bin/env bash
# The NFS server of Linux 6.1 (Debian 12, user-mode-linux 6.1um4) with nfs-kernel-server 2.6.2, on a LIO disk with XFS
#
# Guess:  an export with "pnfs" on a disk that a cluster manager has reserved finds the reservation, hands out no SCSI
#         layout, and leaves the reservation alone.
# Real:   at the first write of a client, the server registers its own fixed key over the key of the holder. Only then
#         does it try to reserve, which fails because the type differs, and it does not put the old key back. The write
#         succeeds through the server, so the client notices nothing.
# Consequence: pNFS SCSI layouts cannot share a disk with a fence by persistent reservations. The holder no longer finds
#         its key, and a node that takes over cannot preempt it by that key.
#
# Seen:
#   holder before: 0xaaaa Write Exclusive, registrants only
#   the write: succeeded
#   holder after: 0x100000000000000 Write Exclusive, registrants only
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T"
tools="nfs-kernel-server sg3-utils xfsprogs kmod"
needed=$(apt-get --simulate install --no-install-recommends $tools | awk '/^Inst/ { print $2 }')
apt-get -qq download $(printf '%s\n' user-mode-linux busybox-static $tools $needed | sort -u) >log 2>&1 || { cat log; exit 2; }
dpkg-deb --field user-mode-linux_*.deb Version | grep -q '^6\.1um4' || { echo "another kernel"; exit 2; }
dpkg-deb --field nfs-kernel-server_*.deb Version | grep -q '^1:2\.6\.2-' || { echo "other NFS tools"; exit 2; }
for f in *.deb; do dpkg -x "$f" x; done
truncate -s 400M disk
mkdir -p run modules/lib
ln -s "$T/x/usr/lib/uml/modules" modules/lib/modules
ln -sf "$T/x/bin/kmod" x/sbin/modprobe
cat >init <<'END'
#!/bin/sh
B=$T/x/bin/busybox
export PATH=$T/x/sbin:$T/x/usr/sbin:$T/x/usr/bin:/usr/sbin:/usr/bin
export LD_LIBRARY_PATH=$T/x/lib/x86_64-linux-gnu:$T/x/usr/lib/x86_64-linux-gnu
$B mount -t proc p /proc; $B mount -t sysfs s /sys; $B mount -t devtmpfs d /dev
for d in /run /mnt /var; do $B mount -t tmpfs t $d; done
mkdir -p /var/lib/nfs /var/target/pr /mnt/server /mnt/client; : >/var/lib/nfs/etab
modprobe -d $T/modules -a crc32c_generic configfs target_core_iblock tcm_loop sd_mod xfs nfsd nfsv4 blocklayoutdriver
$B ip link set lo up; $B mount -t configfs c /sys/kernel/config; $B mount -t nfsd n /proc/fs/nfsd
store=/sys/kernel/config/target/core/iblock_0/disk group=/sys/kernel/config/target/loopback/naa.5001405000000001/tpgt_1
mkdir -p $store; echo udev_path=/dev/ubdb >$store/control; echo 1 >$store/enable; echo 0123456789 >$store/wwn/vpd_unit_serial
mkdir -p $group/lun/lun_0; echo naa.5001405000000002 >$group/nexus; ln -s $store $group/lun/lun_0/disk
n=0; until [ -b /dev/sda ]; do sleep 0.2; [ $((n += 1)) -lt 100 ] || $B poweroff -f; done
mkfs.xfs -q -K /dev/sda
sg_persist -n --out --register-ignore --param-sark=aaaa /dev/sda
sg_persist -n --out --reserve --prout-type=5 --param-rk=aaaa /dev/sda
holder() { echo "= holder $1:" $(sg_persist -n --read-reservation /dev/sda | sed -n 's/.*Key=//p; s/.*type: //p'); }
holder before
$B mount -t xfs /dev/sda /mnt/server
exportfs -i -o rw,sync,no_root_squash,no_subtree_check,fsid=0,pnfs 127.0.0.1:/mnt/server
rpc.mountd -N 3 -u; rpc.nfsd -N 3 -G 10 2
$B mount -t nfs4 -o vers=4.2,addr=127.0.0.1,clientaddr=127.0.0.1 127.0.0.1:/ /mnt/client
dd if=/dev/zero of=/mnt/client/file bs=1M count=1 conv=fsync status=none && echo "= the write: succeeded"
holder after
sleep 1; $B poweroff -nf
END
chmod +x init
TMPDIR=/dev/shm timeout 180 setsid -w taskset -c 0 x/usr/bin/linux.uml mem=256M uml_dir="$T/run" root=/dev/root rootfstype=hostfs ro \
  init="$T/init" con=null con0=null,fd:1 ssl=null ubdb="$T/disk" T="$T" </dev/null 2>&1 | cat >log || true
seen=$(tr -d '\r' <log | sed -n 's/^= //p')
echo "$seen"
[ "$seen" = "holder before: 0xaaaa Write Exclusive, registrants only
the write: succeeded
holder after: 0x100000000000000 Write Exclusive, registrants only" ] || { tail -30 log; exit 1; }
