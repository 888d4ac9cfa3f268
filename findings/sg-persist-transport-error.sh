#!/usr/bin/env bash
# sg_persist 0.67 (Debian 12, sg3-utils 1.46-3), on a LIO disk with two paths in Linux 6.1 (user-mode-linux 6.1um4)
#
# Guess:  a command that does not reach the disk exits with an error.
# Real:   sg_persist prints the transport error on standard error, and exits with 0. A read then prints an empty answer:
#         no reservation, and no keys. A preemption that has not happened exits with 0 too.
# Consequence: a fence that trusts the exit code takes a broken path for a free disk, or for a fenced node.
#
# The path is broken with the switch that LIO's loopback fabric has for that purpose, transport_status.
#
# Seen:
#   broken path, reservation: exit 0, DID_TRANSPORT_DISRUPTED NO reservation held
#   broken path, keys: exit 0, DID_TRANSPORT_DISRUPTED NO registered reservation keys
#   broken path, preemption: exit 0, DID_TRANSPORT_DISRUPTED
#   healthy path, reservation: exit 0, Key=0xaaaa
set -euo pipefail
expected=$(sed -n '/^# Seen:/,/^set/s/^#   //p' "$0")
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download sg3-utils=1.46-3 libsgutils2-1.46-2=1.46-3 user-mode-linux busybox-static kmod >log 2>&1 || { cat log; exit 2; }
dpkg-deb --field user-mode-linux_*.deb Version | grep -q '^6\.1um4' || { echo "another kernel"; exit 2; }
for f in *.deb; do dpkg -x "$f" x; done
truncate -s 16M disk
mkdir -p run modules/lib
ln -s "$T/x/usr/lib/uml/modules" modules/lib/modules
ln -sf "$T/x/bin/kmod" x/sbin/modprobe
cat >init <<'END'
#!/bin/sh
B=$T/x/bin/busybox
export PATH=$T/x/sbin:$T/x/usr/bin:/usr/sbin:/usr/bin
export LD_LIBRARY_PATH=$T/x/lib/x86_64-linux-gnu:$T/x/usr/lib/x86_64-linux-gnu
$B mount -t proc p /proc; $B mount -t sysfs s /sys; $B mount -t devtmpfs d /dev; $B mount -t tmpfs t /var
mkdir -p /var/target/pr
modprobe -d $T/modules -a configfs target_core_iblock tcm_loop sd_mod
$B mount -t configfs c /sys/kernel/config
store=/sys/kernel/config/target/core/iblock_0/disk
mkdir -p $store; echo udev_path=/dev/ubdb >$store/control; echo 1 >$store/enable; echo 0123456789 >$store/wwn/vpd_unit_serial
for p in a b; do
  group=/sys/kernel/config/target/loopback/naa.500140500000001$p/tpgt_1
  mkdir -p $group/lun/lun_0; echo naa.500140500000002$p >$group/nexus; ln -s $store $group/lun/lun_0/disk
  n=0; until [ -b /dev/sd$p ]; do sleep 0.2; [ $((n += 1)) -lt 100 ] || $B poweroff -f; done
  sg_persist -n --readonly --out --register-ignore --param-sark=$p$p$p$p /dev/sd$p
done
sg_persist -n --readonly --out --reserve --prout-type=5 --param-rk=aaaa /dev/sda
echo offline >$group/transport_status
show() {
  what=$1; shift
  text=$(sg_persist -n --readonly "$@" 2>&1); code=$?
  echo "$text"
  echo "= $what: exit $code," $(echo "$text" | grep -oE 'DID_[A-Z_]+|NO re[a-z ]+|Key=0x[0-9a-f]+')
}
show "broken path, reservation" --in --read-reservation /dev/sdb
show "broken path, keys" --in --read-keys /dev/sdb
show "broken path, preemption" --out --preempt-abort --prout-type=5 --param-rk=bbbb --param-sark=aaaa /dev/sdb
show "healthy path, reservation" --in --read-reservation /dev/sda
sleep 1; $B poweroff -nf
END
chmod +x init
TMPDIR=/dev/shm timeout 180 setsid -w taskset -c 0 x/usr/bin/linux.uml mem=128M uml_dir="$T/run" root=/dev/root rootfstype=hostfs ro \
  init="$T/init" con=null con0=null,fd:1 ssl=null ubdb="$T/disk" T="$T" </dev/null 2>&1 | cat >log || true
seen=$(tr -d '\r' <log | sed -n 's/^= //p')
echo "$seen"
[ -n "$seen" ] || { tail -30 log; exit 2; }
[ "$seen" = "$expected" ] || { tail -30 log; exit 1; }
