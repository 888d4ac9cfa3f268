#!/usr/bin/env bash
# systemd 252 (Debian 12, systemd 252.39-1~deb12u2)
#
# Guess:  a service whose control group is frozen executes nothing until it is thawed, so it can be frozen to keep
#         it from writing and be killed later.
# Real:   systemd thaws the unit's group before it stops the unit, also when the stop only follows from BindsTo=, and
#         also when systemd did not freeze it. The program runs again for as long as ExecStop= takes. A frozen group
#         below the unit's own stays frozen.
# Consequence: a cluster manager that freezes a service and then loses the process that the unit is bound to lets the
#         old copy run beside the new one.
#
# Seen:
#   frozen in the unit's group: runs again during the stop
#   frozen in a group below it: stays frozen
set -euo pipefail
VERSION=252.39-1~deb12u2
ROOT=$(awk '$3 == "cgroup2" { print $2; exit }' /proc/self/mounts)
[ -w "$ROOT" ] || { echo "Needs root and cgroup v2."; exit 2; }
T=$(mktemp -d) GROUP=$ROOT/finding-$$
trap 'rm -rf "$T"; [ ! -d "$GROUP" ] || find "$GROUP" -depth -type d -delete' EXIT
mkdir -p "$T/debs/partial" "$T/units" "$GROUP"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  systemd=$VERSION libsystemd-shared=$VERSION >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
printf '%s\n' '[Unit]' 'DefaultDependencies=no' >"$T/units/idle.target"
printf '%s\n' '[Unit]' 'DefaultDependencies=no' '[Service]' 'ExecStart=/bin/sleep infinity' >"$T/units/anchor.service"
cat >"$T/units/writer.service" <<UNIT
[Unit]
DefaultDependencies=no
BindsTo=anchor.service
After=anchor.service
[Service]
Slice=-.slice
ExecStart=/bin/sh -c 'while :; do echo >>$T/lines; sleep 0.05; done'
ExecStop=/bin/sleep 1
KillSignal=SIGKILL
UNIT
cat >"$T/inside" <<'INSIDE'
mount -t tmpfs none /run && mkdir -p /run/systemd/system /run/user
umount -R -l /sys/fs/cgroup && mount -t cgroup2 none /sys/fs/cgroup
LD_LIBRARY_PATH=$(echo "$T"/usr/lib/*/systemd)
export LD_LIBRARY_PATH XDG_RUNTIME_DIR=/run/user SYSTEMD_UNIT_PATH=$T/units
"$T/lib/systemd/systemd" --user --unit=idle.target >"$T/log" 2>&1 &
ctl() { "$T/bin/systemctl" --user "$@"; }
for _ in $(seq 100); do [ -S /run/user/systemd/private ] && break; sleep 0.1; done
try() {
  ctl start writer.service && sleep 0.3
  group=/sys/fs/cgroup/writer.service$2
  echo 1 >/sys/fs/cgroup/writer.service/cgroup.freeze
  mkdir -p "$group" && echo 1 >"$group/cgroup.freeze"
  for process in $(cat /sys/fs/cgroup/writer.service/cgroup.procs); do echo "$process" >"$group/cgroup.procs"; done
  sleep 0.3 && before=$(wc -l <"$T/lines")
  ctl kill anchor.service && sleep 2
  [ "$(wc -l <"$T/lines")" = "$before" ] && echo "$1: stays frozen" || echo "$1: runs again during the stop"
}
try "frozen in the unit's group" ""
try "frozen in a group below it" /below
INSIDE
export T GROUP
seen=$(sh -c 'echo 0 >"$GROUP/cgroup.procs"; exec unshare --mount --cgroup --pid --fork --mount-proc bash -eu "$T/inside"') ||
  { cat "$T/log"; exit 2; }
echo "$seen"
[ "$seen" = "frozen in the unit's group: runs again during the stop
frozen in a group below it: stays frozen" ] && echo "Still so." && exit 0
echo "Changed: systemd treats frozen units differently now." && exit 1
