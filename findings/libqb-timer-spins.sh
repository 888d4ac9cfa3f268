#!/usr/bin/env bash
# libqb 2.0.6 (Debian 12, libqb100 2.0.6-2), the main loop of corosync
#
# Guess:  a loop that waits for a timer sleeps until it is due: one call of epoll_wait for each timer, or two.
# Real:   it sleeps for the whole milliseconds that are left, rounded down, and then asks the kernel without a pause
#         until the timer is due. That is hundreds of calls, and most of a millisecond, for each timer.
# Consequence: an idle corosync with a short token spends a good part of its processor time in this spin, at real-time
#         priority. It grows with the number of timers that run out, and not with traffic or encryption.
#
# Seen (40 timers of 20 ms, one after the other):
#   calls that sleep, for each timer: 1
#   calls that do not sleep, for each timer: more than 20
set -euo pipefail
T=$(mktemp -d) && trap 'rm -rf "$T"' EXIT && mkdir -p "$T/debs/partial"
apt-get install -qqy --reinstall --no-install-recommends --download-only -o Debug::NoLocking=1 \
  -o Dir::Cache::archives="$T/debs" libqb100=2.0.6-2 libqb-dev=2.0.6-2 >"$T/log" 2>&1 || { cat "$T/log"; exit 2; }
for f in "$T"/debs/*.deb; do dpkg -x "$f" "$T"; done
export LD_LIBRARY_PATH="$T/usr/lib/$(uname -m)-linux-gnu"
cat >"$T/test.c" <<'TEST'
#include <qb/qbloop.h>
#include <stdio.h>
#include <sys/epoll.h>

enum { TIMERS = 40, PERIOD_NS = 20000000 };
static int fired, sleeping, spinning;

/* The library finds this one first. */
int epoll_wait(int set, struct epoll_event *events, int count, int timeout) {
  if (timeout == 0) spinning++;
  else sleeping++;
  return epoll_pwait(set, events, count, timeout, NULL);
}

static void next(void *loop) {
  if (fired++ == TIMERS) qb_loop_stop(loop);
  else qb_loop_timer_add(loop, QB_LOOP_HIGH, PERIOD_NS, loop, next, NULL);
}

int main(void) {
  qb_loop_t *loop = qb_loop_create();
  next(loop);
  qb_loop_run(loop);
  fprintf(stderr, "(%d calls that sleep, %d that do not)\n", sleeping, spinning);
  printf("calls that sleep, for each timer: %d\n", (sleeping + TIMERS / 2) / TIMERS);
  printf("calls that do not sleep, for each timer: %s 20\n", spinning > 20 * TIMERS ? "more than" : "at most");
}
TEST
cc -rdynamic -I"$T/usr/include" -o "$T/test" "$T/test.c" -L"$LD_LIBRARY_PATH" -lqb || exit 2
timeout 20 "$T/test" | tee "$T/seen" || exit 2
[ "$(cat "$T/seen")" = 'calls that sleep, for each timer: 1
calls that do not sleep, for each timer: more than 20' ] && echo "Still so." && exit 0
echo "Changed." && exit 1
