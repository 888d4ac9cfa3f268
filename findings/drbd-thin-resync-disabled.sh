#!/usr/bin/env bash
# DRBD 8.4.11 in Linux 6.1 (Debian 12, user-mode-linux 6.1um4), drbd-utils 9.22.0-1
#
# Guess:  rs-discard-granularity exists to keep a thin volume thin during a resynchronization, so it does that on dm-thin.
# Real:   the attach succeeds, but the kernel sets the option to 0, and reports that only in its log. The resynchronization of an
#         empty volume then allocates all of it. With csums-alg instead, it allocates nothing.
# Consequence: a rebuild onto an overcommitted thin pool can fill it, although the disk holds almost no data.
#
# Seen (two empty thin volumes of 64 MiB, with chunks of 64 KiB):
#   rs-discard-granularity changed to 0
#   without checksums, the target has allocated 64 MiB
#   with checksums, the target has allocated 0 MiB
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download user-mode-linux busybox-static drbd-utils=9.22.0-1 dmsetup libdevmapper1.02.1 >log 2>&1 || { cat log; exit 2; }
dpkg-deb --field user-mode-linux_*.deb Version | grep -q '^6\.1um4' || { echo "another kernel"; exit 2; }
for f in *.deb; do dpkg -x "$f" x; done
truncate -s 128M a b
mkdir run
cat >init <<'END'
#!/bin/sh
B=$T/x/bin/busybox
export PATH=$T/x/sbin:$T/x/lib/drbd:/usr/sbin:/usr/bin LD_LIBRARY_PATH=$T/x/lib/x86_64-linux-gnu DM_DISABLE_UDEV=1
$B mount -t proc p /proc; $B mount -t sysfs s /sys; $B mount -t devtmpfs d /dev
$B mount -t tmpfs t /run; $B mkdir /run/lock; $B mount -t tmpfs t /var/lib; $B mkdir /var/lib/drbd
for m in crc32c_generic libcrc32c sha256_generic lru_cache drbd dm-mod dm-bufio dm-bio-prison dm-persistent-data dm-thin-pool; do
  for f in $($B find $T/x/usr/lib/uml/modules -name $m.ko); do $B insmod $f; done
done
printf /bin/true >/sys/module/drbd/parameters/usermode_helper
$B ip link set lo up
await() { n=0; until grep -q "$1" /proc/drbd; do sleep 0.2; [ $((n += 1)) -lt 300 ] || $B poweroff -f; done; }
for side in 2:b 3:c; do
  n=${side%:*} disk=/dev/ubd${side#*:}
  dmsetup create tmeta$n --table "0 8192 linear $disk 0"; dmsetup create meta$n --table "0 8192 linear $disk 8192"
  dmsetup create tdata$n --table "0 196608 linear $disk 16384"
  dmsetup create pool$n --table "0 196608 thin-pool /dev/mapper/tmeta$n /dev/mapper/tdata$n 128 0"
done
up() {
  dmsetup message pool$1 0 "create_thin $round"; dmsetup create thin$1-$round --table "0 131072 thin /dev/mapper/pool$1 $round"
  drbdmeta --force $1 v08 /dev/mapper/meta$1 flex-external create-md
  drbdsetup-84 new-resource r$1; drbdsetup-84 new-minor r$1 $1 0; drbdmeta $1 v08 /dev/mapper/meta$1 flex-external apply-al
  drbdsetup-84 attach $1 /dev/mapper/thin$1-$round /dev/mapper/meta$1 flexible --c-min-rate=0 --c-fill-target=2M \
    --rs-discard-granularity=65536 --discard-zeroes-if-aligned=yes
  drbdsetup-84 connect r$1 ipv4:127.0.0.$1:7800 ipv4:127.0.0.$2:7800 --protocol=C $checksums
}
round=0
for checksums in "" --csums-alg=sha256; do
  round=$((round + 1)); up 2 3; up 3 2
  [ $round = 2 ] || echo "= $($B dmesg | grep -om1 'rs_discard_granularity changed to .*' | tr _ -)"
  await '2: cs:Connected'; drbdsetup-84 primary 2 --force; await '2: cs:Connected.*UpToDate/UpToDate'
  set -- $(dmsetup status thin3-$round)
  echo "= $([ -n "$checksums" ] && echo with || echo without) checksums, the target has allocated $(($4 / 2048)) MiB"
  drbdsetup-84 down r2; drbdsetup-84 down r3
done
sleep 1; $B poweroff -f
END
chmod +x init
TMPDIR=/dev/shm timeout 180 setsid -w taskset -c 0 x/usr/bin/linux.uml mem=256M uml_dir="$T/run" root=/dev/root rootfstype=hostfs ro \
  init="$T/init" con=null con0=null,fd:1 ssl=null ubdb="$T/a" ubdc="$T/b" T="$T" </dev/null 2>&1 | cat >log || true
seen=$(tr -d '\r' <log | sed -n 's/^= //p')
[ -n "$seen" ] || { tail -30 log; exit 2; }
echo "$seen"
[ "$seen" = "rs-discard-granularity changed to 0
without checksums, the target has allocated 64 MiB
with checksums, the target has allocated 0 MiB" ]
