#!/usr/bin/env bash
# systemd 252 (Debian 12, systemd 252.39-1~deb12u2)
#
# Guess:  a timer with `OnCalendar=*:0/5` runs every five minutes, also in the night when the clocks change.
# Real:   in autumn the hour that comes twice is served once: the timer pauses for 65 minutes. In spring, a daily timer
#         whose time falls into the hour that does not exist leaves out that day.
# Consequence: leases, heartbeats and log shipping that a timer renews every few minutes run out once a year, on all
#         nodes at the same moment. Write `UTC` at the end of the expression to avoid it.
#
# Seen (UTC; the clocks in Berlin go back on 25 October 2026 at 01:00 UTC):
#   Sun 2026-10-25 00:55:00 UTC
#   Sun 2026-10-25 02:00:00 UTC
# Seen for "daily at 02:30", asked on 28 March 2026 (29 March is missing):
#   Mon 2026-03-30 00:30:00 UTC
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  systemd=252.39-1~deb12u2 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
[ -e /usr/share/zoneinfo/Europe/Berlin ] || { echo "Needs tzdata."; exit 2; }
export TZ=UTC LC_ALL=C LD_LIBRARY_PATH="$T/lib/$(uname -m)-linux-gnu/systemd:$T/usr/lib/$(uname -m)-linux-gnu/systemd"

runs() { "$T/usr/bin/systemd-analyze" calendar --base-time="$1" --iterations="$2" "$3 Europe/Berlin" |
  sed -nE 's/^ *(Next elapse|Iter\. #[0-9]+): //p'; }
autumn=$(runs '2026-10-25 00:50:00' 2 '*:0/5') || exit 2
spring=$(runs '2026-03-28 12:00:00' 1 '*-*-* 02:30') || exit 2
printf '%s\n' "$autumn" "$spring"
[ "$autumn" = $'Sun 2026-10-25 00:55:00 UTC\nSun 2026-10-25 02:00:00 UTC' ] &&
  [ "$spring" = 'Mon 2026-03-30 00:30:00 UTC' ] && echo "Still so." && exit 0
echo "Changed: timers run through the change of the clocks." && exit 1
