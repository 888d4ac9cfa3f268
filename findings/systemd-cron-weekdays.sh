#!/usr/bin/env bash
# systemd-cron 1.15.19 (Debian 12, systemd-cron 1.15.19-5)
#
# Guess:  the package that replaces cron runs the lines of /etc/cron.d on the same days as cron does.
# Real:   "day 1 or Monday" becomes "day 1 if it is a Monday". "Friday to Sunday" written as 5-7 is called garbled in
#         the log, and the job is then run on every day.
# Consequence: a backup that ran five times a month runs one to three times a year, and a failover drill for weekends
#         starts on a working day.
#
# Seen:
#   0 4 1 * 1     OnCalendar=Mon *-*-1 4:0:00
#   30 4 * * 5-7  OnCalendar= *-*-* 4:30:00
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  systemd-cron=1.15.19-5 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
[ -d /etc/cron.d ] || { echo "Needs the folder /etc/cron.d."; exit 2; }
mkdir "$T/cron.d" "$T/units"
cat >"$T/cron.d/jobs" <<'JOBS'
0 4 1 * 1 root /bin/true
30 4 * * 5-7 root /bin/true
JOBS
# The generator reads fixed places: it gets its own view of them.
export T
unshare --mount bash -eu <<'RUN' || exit 2
mount --bind "$T/cron.d" /etc/cron.d
python3 "$T/lib/systemd/system-generators/systemd-crontab-generator" "$T/units" 2>"$T/log"
RUN
first=$(grep -h ^OnCalendar "$T/units/cron-jobs-root-0.timer")
second=$(grep -h ^OnCalendar "$T/units/cron-jobs-root-1.timer")
printf '%s\n' "0 4 1 * 1     $first" "30 4 * * 5-7  $second"
[ "$first" = 'OnCalendar=Mon *-*-1 4:0:00' ] && [ "$second" = 'OnCalendar= *-*-* 4:30:00' ] &&
  echo "Still so." && exit 0
echo "Changed: the days are other ones now." && exit 1
