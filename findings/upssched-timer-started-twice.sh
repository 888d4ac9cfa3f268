#!/usr/bin/env bash
# upssched 2.8.0 of Network UPS Tools (Debian 12, nut-client 2.8.0-7)
#
# Guess:  a START-TIMER for a timer that runs already restarts it, and one CANCEL-TIMER cancels it.
# Real:   there are two timers of this name then, and one CANCEL-TIMER cancels one of them. The other one runs out, and its
#         command is carried out.
# Consequence: upsmon repeats NOCOMM every five minutes while a UPS is not reached. "Shut down after ten minutes without
#         contact, unless it comes back" shuts machines down whose UPS is back and which were never without power.
#
# Seen, a timer of 3 s that is started, and cancelled 2 s later:
#   contact lost, reported once:   nothing is carried out
#   contact lost, reported twice:  shut-down
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  nut-client=2.8.0-7 libupsclient6=2.8.0-7 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export PATH="$T/sbin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu" NUT_CONFPATH="$T" UPSNAME=rack@localhost

cat >"$T/upssched.conf" <<CONF
CMDSCRIPT $T/command
PIPEFN $T/pipe
LOCKFN $T/lock
AT NOCOMM * START-TIMER shut-down 3
AT COMMOK * CANCEL-TIMER shut-down
CONF
printf '#!/bin/sh\necho "$1" >>%s/done\n' "$T" >"$T/command" && chmod +x "$T/command"

# As upsmon calls it. The first call leaves a process that counts the time; its group can be killed.
outage() {
  for report in "$@"; do NOTIFYTYPE=$report upssched 2>/dev/null; sleep 1; done
  sleep 3
}
try() {
  rm -f "$T/done" "$T/pipe" "$T/lock"
  set -m
  outage "$@" &
  local group=$!
  set +m
  wait "$group"
  kill -- "-$group" 2>/dev/null || true
  cat "$T/done" 2>/dev/null || echo nothing
}
once=$(try NOCOMM WAITED COMMOK) twice=$(try NOCOMM NOCOMM COMMOK)
echo "reported once:  $once"
echo "reported twice: $twice"
[ "$once" = nothing ] && [ "$twice" = shut-down ] && echo "Still so." && exit 0
echo "Changed." && exit 1
