#!/usr/bin/env bash
# RRDtool 1.7.2 (Debian 12, rrdtool 1.7.2-4+b8)
#
# Guess:  a database of "1 = up, 0 = down" shows an outage as 0, and a time without reports as unknown.
# Real:   the first value after a silence is taken for the whole silence, up to the heartbeat. And a value that does not
#         arrive on the full minute is spread over two minutes, so even the minimum shows 0.5 and never 0.
# Consequence: a node that was dead for nine minutes counts as up all the time in the availability report, and an alarm
#         on "= 0" never comes.
#
# Seen:
#   silent for 9 minutes: 10 values, all 1
#   reported down once, at half past the minute: minimum 0.5
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" \
  rrdtool=1.7.2-4+b8 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export T PATH="$T/usr/sbin:$T/usr/bin:$PATH" LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"
values() { rrdtool fetch "$@" | awk '/^[0-9]+: [0-9]/ { print $2 + 0 }'; }

# Full minutes: up, then nothing for nine minutes, then up again.
rrdtool create "$T/silent" --start 1700000040 --step 60 DS:up:GAUGE:600:0:1 RRA:AVERAGE:0.5:1:100
rrdtool update "$T/silent" 1700000100:1 1700000640:1 1700000700:1
silent=$(values "$T/silent" AVERAGE --start 1700000100 --end 1700000640)
echo "silent for 9 minutes: $(wc -w <<<"$silent") values, all $(sort -u <<<"$silent" | tr '\n' ' ')"

# Half past each minute: up, down once, up again.
rrdtool create "$T/down" --start 1700000010 --step 60 DS:up:GAUGE:120:0:1 RRA:MIN:0.5:1:100
rrdtool update "$T/down" 1700000070:1 1700000130:1 1700000190:0 1700000250:1 1700000310:1
lowest=$(values "$T/down" MIN --start 1700000040 --end 1700000280 | sort -n | head -1)
echo "reported down once, at half past the minute: minimum $lowest"
[ "$(sort -u <<<"$silent")" = 1 ] && [ "$lowest" = 0.5 ] && echo "Still so." && exit 0
echo "Changed." && exit 1
