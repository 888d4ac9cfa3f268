#!/usr/bin/env bash
# lvm2 2.03.16-2 on Linux 6.1 (Debian 12, user-mode-linux 6.1um4)
#
# Guess:  pvmove(8) promises that an interrupted move continues or can be aborted, so a reboot only delays it.
# Real:   if the move includes a thin pool, that pool cannot be activated afterwards. LVM loads the mapping of the move, and
#         reads the pool's metadata through it before it has resumed it. "pvmove --abort" exits with 0 and skips the move,
#         because it is not active. Resuming the mapping by hand with dmsetup lets the activation succeed.
# Consequence: a power cut while a disk is being emptied keeps every thin volume offline, with an I/O error that suggests a
#         broken disk.
#
# Seen:
#   after pvmove --abort, moves left: 1
#   activation: read failed: Input/output error
#   after dmsetup resume, the volume has: kept
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download user-mode-linux busybox-static lvm2=2.03.16-2 dmsetup libdevmapper1.02.1 libdevmapper-event1.02.1 libaio1 \
  libedit2 thin-provisioning-tools >log 2>&1 || { cat log; exit 2; }
dpkg-deb --field user-mode-linux_*.deb Version | grep -q '^6\.1um4' || { echo "another kernel"; exit 2; }
for f in *.deb; do dpkg -x "$f" x; done
truncate -s 128M a b
mkdir run
cat >init <<'END'
#!/bin/sh
B=$T/x/bin/busybox
export PATH=$T/x/sbin:/usr/sbin:/usr/bin LD_LIBRARY_PATH=$T/x/lib/x86_64-linux-gnu:$T/x/usr/lib/x86_64-linux-gnu LVM_SYSTEM_DIR=/run DM_DISABLE_UDEV=1
$B mount -t proc p /proc; $B mount -t sysfs s /sys; $B mount -t devtmpfs d /dev
$B mount -t tmpfs t /run; $B mkdir /run/lock
for m in crc32c_generic libcrc32c dm-mod dm-bufio dm-bio-prison dm-persistent-data dm-thin-pool dm-log dm-region-hash dm-mirror; do
  for f in $($B find $T/x/usr/lib/uml/modules -name $m.ko); do $B insmod $f; done
done
cat >/run/lvm.conf <<CONF
activation { monitoring = 0 udev_sync = 0 udev_rules = 0 }
global { use_lvmpolld = 0 thin_check_executable = "$T/x/usr/sbin/thin_check" }
CONF
lvm vgcreate v /dev/ubdb; lvm lvcreate --type thin-pool -n pool -L 80M v; lvm lvcreate -V 32M -n data --thinpool v/pool
lvm vgextend v /dev/ubdc
echo kept | dd of=/dev/v/data conv=fsync status=none
# The reboot: the move stops, and the kernel forgets all mappings.
timeout -s KILL 3 lvm pvmove --interval 60 /dev/ubdb; dmsetup remove_all
lvm pvmove --abort && echo "= after pvmove --abort, moves left: $(lvm lvs -a --noheadings -o lv_name | grep -c pvmove)"
echo "= activation: $(lvm lvchange -ay --poll n v/pool 2>&1 | grep -om1 'read failed.*')"
dmsetup resume v-pvmove0; lvm lvchange -ay --poll n v/pool v/data
echo "= after dmsetup resume, the volume has: $(head -c 4 /dev/v/data)"
sleep 1; $B poweroff -f
END
chmod +x init
TMPDIR=/dev/shm timeout 180 setsid -w taskset -c 0 x/usr/bin/linux.uml mem=256M uml_dir="$T/run" root=/dev/root rootfstype=hostfs ro \
  init="$T/init" con=null con0=null,fd:1 ssl=null ubdb="$T/a" ubdc="$T/b" T="$T" </dev/null 2>&1 | cat >log || true
seen=$(tr -d '\r' <log | sed -n 's/^= //p')
[ -n "$seen" ] || { tail -30 log; exit 2; }
echo "$seen"
[ "$seen" = "after pvmove --abort, moves left: 1
activation: read failed: Input/output error
after dmsetup resume, the volume has: kept" ]
