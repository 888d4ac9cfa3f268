#!/usr/bin/env bash
# DRBD 8.4.11 in Linux 6.1 (Debian 12, user-mode-linux 6.1um4), drbd-utils 9.22.0-1
#
# Guess:  with "fencing resource-and-stonith", a Primary that loses its peer holds its writes. If its disk is detached by
#         force before its I/O is resumed, no copy is left that could take them, so they all fail.
# Real:   only writes that were issued after the freeze fail. One that was issued between the cut and the moment DRBD
#         noticed it has reached the local disk, and is acknowledged by "resume-io" although the device is Diskless and
#         unconnected. The peer never got it.
# Consequence: a cluster manager that frees a fenced Primary in this way lets a program there report a commit that the new
#         Primary does not have. The program must be killed before the I/O is resumed.
#
# Seen (direct writes of 4 KiB, protocol C):
#   state at resume-io: Diskless/DUnknown
#   write from before the freeze: acknowledged
#   write from after the freeze: failed
#   the peer has: old
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && cd "$T"
apt-get -qq download user-mode-linux busybox-static drbd-utils=9.22.0-1 >log 2>&1 || { cat log; exit 2; }
dpkg-deb --field user-mode-linux_*.deb Version | grep -q '^6\.1um4' || { echo "another kernel"; exit 2; }
for f in *.deb; do dpkg -x "$f" x; done
truncate -s 32M a b
mkdir run
cat >handler <<'END'
#!/bin/sh
[ "$1" != fence-peer ]
END
cat >init <<'END'
#!/bin/sh
B=$T/x/bin/busybox
export PATH=$T/x/sbin:$T/x/lib/drbd:/usr/sbin:/usr/bin
$B mount -t proc p /proc; $B mount -t sysfs s /sys; $B mount -t devtmpfs d /dev
$B mount -t tmpfs t /run; $B mkdir /run/lock; $B mount -t tmpfs t /var/lib; $B mkdir /var/lib/drbd
for m in crc32c_generic libcrc32c lru_cache drbd; do
  for f in $($B find $T/x/usr/lib/uml/modules -name $m.ko); do $B insmod $f; done
done
printf %s $T/handler >/sys/module/drbd/parameters/usermode_helper
$B ip link set lo up
up() {
  drbdmeta --force $1 v08 $2 internal create-md
  drbdsetup-84 new-resource r$1; drbdsetup-84 new-minor r$1 $1 0
  drbdmeta $1 v08 $2 internal apply-al
  drbdsetup-84 attach $1 $2 $2 internal --fencing=resource-and-stonith
  drbdsetup-84 connect r$1 ipv4:127.0.0.$1:7800 ipv4:127.0.0.$3:7800 --protocol=C --ping-int=2 --ping-timeout=10 --timeout=15
}
await() { n=0; until grep -q "$1" /proc/drbd; do sleep 0.2; [ $((n += 1)) -lt 300 ] || $B poweroff -f; done; }
put() { echo $1 | dd of=/dev/drbd2 bs=4096 seek=$2 conv=sync oflag=direct status=none && echo acknowledged || echo failed; }
up 2 /dev/ubdb 3; up 3 /dev/ubdc 2
await '2: cs:Connected'
drbdsetup-84 new-current-uuid 2 --clear-bitmap; drbdsetup-84 primary 2
put old 0
ip rule add pref 100 lookup local; ip rule del pref 0
ip rule add pref 10 to 127.0.0.0/24 blackhole
put new 0 >/run/before & before=$!
await '2: cs:WFConnection.* s'
put new 1 >/run/after & after=$!
sleep 1
drbdsetup-84 detach 2 --force
echo "= state at resume-io: $(sed -n 's/^ *2: .*ds:\([^ ]*\).*/\1/p' /proc/drbd)"
drbdsetup-84 resume-io 2
wait $before $after
echo "= write from before the freeze: $(cat /run/before)"
echo "= write from after the freeze: $(cat /run/after)"
echo "= the peer has: $(dd if=/dev/ubdc bs=4096 count=1 iflag=direct status=none | head -1)"
sleep 1; $B poweroff -f
END
chmod +x init handler
TMPDIR=/dev/shm timeout 180 setsid -w taskset -c 0 x/usr/bin/linux.uml mem=256M uml_dir="$T/run" root=/dev/root rootfstype=hostfs ro \
  init="$T/init" con=null con0=null,fd:1 ssl=null ubdb="$T/a" ubdc="$T/b" T="$T" </dev/null 2>&1 | cat >log || true
seen=$(tr -d '\r' <log | sed -n 's/^= //p')
[ -n "$seen" ] || { tail -30 log; exit 2; }
echo "$seen"
[ "$seen" = "state at resume-io: Diskless/DUnknown
write from before the freeze: acknowledged
write from after the freeze: failed
the peer has: old" ]
