#!/usr/bin/env bash
# DRBD 8.4.11 in Linux 6.1 (Debian 12, user-mode-linux 6.1um4), drbd-utils 9.22.0-1
#
# Guess:  two empty devices that get the same generation with "drbdmeta set-gi" connect as equal, with nothing out of sync.
# Real:   they connect as UpToDate, but both bitmaps mark the whole device as out of sync, and nothing clears them. The
#         metadata have no size yet, so the first attach takes the device for new space.
# Consequence: monitoring reports differences that do not exist, and "verify" cannot show real ones by that counter.
#
# Seen (two devices of 128 MiB):
#   Connected UpToDate/UpToDate
#   out of sync: 127 MiB
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download user-mode-linux busybox-static drbd-utils=9.22.0-1 >log 2>&1 || { cat log; exit 2; }
dpkg-deb --field user-mode-linux_*.deb Version | grep -q '^6\.1um4' || { echo "another kernel"; exit 2; }
for f in *.deb; do dpkg -x "$f" x; done
truncate -s 128M a b
mkdir run
cat >init <<'END'
#!/bin/sh
B=$T/x/bin/busybox
export PATH=$T/x/sbin:$T/x/lib/drbd:/usr/sbin:/usr/bin
$B mount -t proc p /proc; $B mount -t sysfs s /sys; $B mount -t devtmpfs d /dev
$B mount -t tmpfs t /run; $B mkdir /run/lock; $B mount -t tmpfs t /var/lib; $B mkdir /var/lib/drbd
for m in crc32c_generic libcrc32c lru_cache drbd; do
  for f in $($B find $T/x/usr/lib/uml/modules -name $m.ko); do $B insmod $f; done
done
printf /bin/true >/sys/module/drbd/parameters/usermode_helper
$B ip link set lo up
await() { n=0; until grep -q "$1" /proc/drbd; do sleep 0.2; [ $((n += 1)) -lt 300 ] || $B poweroff -f; done; }
up() {
  drbdmeta --force $1 v08 $2 internal create-md
  drbdmeta --force $1 v08 $2 internal set-gi 00c0ffee00000010:0:0:0:1:1
  drbdsetup-84 new-resource r$1; drbdsetup-84 new-minor r$1 $1 0; drbdmeta $1 v08 $2 internal apply-al
  drbdsetup-84 attach $1 $2 $2 internal
  drbdsetup-84 connect r$1 ipv4:127.0.0.$1:7800 ipv4:127.0.0.$3:7800 --protocol=C
}
up 2 /dev/ubdb 3; up 3 /dev/ubdc 2
await '2: cs:Connected'; sleep 2
echo "= $(sed -n 's/^ *2: cs:\([^ ]*\) .*ds:\([^ ]*\).*/\1 \2/p' /proc/drbd)"
echo "= out of sync: $(($(sed -n 's/.* oos://p' /proc/drbd | head -1) / 1024)) MiB"
sleep 1; $B poweroff -f
END
chmod +x init
TMPDIR=/dev/shm timeout 180 setsid -w taskset -c 0 x/usr/bin/linux.uml mem=256M uml_dir="$T/run" root=/dev/root rootfstype=hostfs ro \
  init="$T/init" con=null con0=null,fd:1 ssl=null ubdb="$T/a" ubdc="$T/b" T="$T" </dev/null 2>&1 | cat >log || true
seen=$(tr -d '\r' <log | sed -n 's/^= //p')
[ -n "$seen" ] || { tail -30 log; exit 2; }
echo "$seen"
[ "$seen" = "Connected UpToDate/UpToDate
out of sync: 127 MiB" ]
