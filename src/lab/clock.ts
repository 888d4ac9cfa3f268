import { readFileSync, writeFileSync } from "node:fs";
import { SYSTEM_PATH, findExecutable } from "../platform/executables.ts";
import { command } from "./commands.ts";
import { LabError } from "./errors.ts";

/**
 * A monotonic clock for each host, which a pause can stop. The offset of a time namespace is fixed once a process is in
 * it. So every program of the host loads a library that subtracts the time in which the host was paused.
 */

/** In the host. The file `stopped` has the nanoseconds to subtract, as one 64-bit number. */
const FILES = { library: "/etc/muster-lab-clock.so", stopped: "/etc/muster-lab-clock" } as const;

/** A program that has this variable reads the machine's clock, so that it can compare times between hosts. */
export const HOST_CLOCK_VARIABLE = "MUSTER_LAB_MACHINE_CLOCK";

/** Part of HOST_SCRIPT, once /etc is the host's own. The files outlast a power-off. */
export const INSTALL_CLOCK_SCRIPT = `
if [ -n "$CLOCK" ] && [ ! -e ${FILES.library} ]; then
  install -m 644 "$stage/clock.so" ${FILES.library}
  head -c 8 /dev/zero | install -m 644 /dev/stdin ${FILES.stopped}
  echo ${FILES.library} >> /etc/ld.so.preload
  chmod 644 /etc/ld.so.preload
fi`;

const SOURCE = `
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000
/* The function of the C library. Other libraries may call it before the constructor has run. */
#define REAL(name) ({ static __typeof__(name) *real; real ? real : (real = dlsym(RTLD_NEXT, #name)); })

static const int64_t never;
static const volatile int64_t *stopped;

__attribute__((constructor)) static void map(void) {
  if (stopped) return;
  int saved = errno;
  int file = getenv("${HOST_CLOCK_VARIABLE}") ? -1 : open("${FILES.stopped}", O_RDONLY | O_CLOEXEC);
  void *mapped = file < 0 ? MAP_FAILED : mmap(0, sizeof never, PROT_READ, MAP_SHARED, file, 0);
  if (file >= 0) close(file);
  stopped = mapped == MAP_FAILED ? &never : mapped;
  errno = saved;
}

static int64_t behind(clockid_t clock) {
  map();
  return clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE || clock == CLOCK_MONOTONIC_RAW ? *stopped : 0;
}

static struct timespec plus(struct timespec time, int64_t ns) {
  /* A deadline that means "never" must not overflow. */
  if (ns == 0 || time.tv_sec > INT32_MAX) return time;
  ns += (int64_t)time.tv_sec * SECOND + time.tv_nsec;
  return (struct timespec){ns / SECOND, ns % SECOND};
}

/* For calls that do not name their clock: a time of day is later than 2001, and no machine has run for 31 years. */
static clockid_t clock_of(const struct timespec *time) {
  return time->tv_sec < 1000000000 ? CLOCK_MONOTONIC : CLOCK_REALTIME;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  int64_t ns;
  /* A pause between the two readings would make the clock run backwards. */
  do {
    ns = behind(clock);
    if (REAL(clock_gettime)(clock, time) != 0) return -1;
  } while (ns != behind(clock));
  *time = plus(*time, -ns);
  return 0;
}

int pthread_cond_clockwait(pthread_cond_t *condition, pthread_mutex_t *mutex, clockid_t clock,
                           const struct timespec *until) {
  int64_t ns = behind(clock);
  struct timespec real_until = plus(*until, ns);
  int result = REAL(pthread_cond_clockwait)(condition, mutex, clock, &real_until);
  /* After a pause the deadline has not passed. Callers expect spurious wake-ups. */
  return result == ETIMEDOUT && ns != behind(clock) ? 0 : result;
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *until) {
  return pthread_cond_clockwait(condition, mutex, clock_of(until), until);
}

int sem_clockwait(sem_t *semaphore, clockid_t clock, const struct timespec *until) {
  for (;;) {
    int64_t ns = behind(clock);
    struct timespec real_until = plus(*until, ns);
    int result = REAL(sem_clockwait)(semaphore, clock, &real_until);
    if (result == 0 || errno != ETIMEDOUT || ns == behind(clock)) return result;
  }
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *until, struct timespec *left) {
  if (!(flags & TIMER_ABSTIME)) return REAL(clock_nanosleep)(clock, flags, until, left);
  for (;;) {
    int64_t ns = behind(clock);
    struct timespec real_until = plus(*until, ns);
    int result = REAL(clock_nanosleep)(clock, flags, &real_until, left);
    if (result != 0 || ns == behind(clock)) return result;
  }
}

int timerfd_settime(int file, int flags, const struct itimerspec *wanted, struct itimerspec *old) {
  struct itimerspec setting = *wanted;
  /* Zero disarms the timer. */
  if ((flags & TFD_TIMER_ABSTIME) && (setting.it_value.tv_sec || setting.it_value.tv_nsec))
    setting.it_value = plus(setting.it_value, behind(clock_of(&setting.it_value)));
  return REAL(timerfd_settime)(file, flags, &setting, old);
}
`;

/** Compiles the library. @throws LabError when there is no compiler, or it fails */
export async function buildClockLibrary(file: string): Promise<void> {
  if (findExecutable("cc", "/", `${SYSTEM_PATH}:${process.env["PATH"] ?? ""}`) === null)
    throw new LabError(
      "MUSTER_COMMAND_NOT_FOUND",
      "--own-clocks: the C compiler 'cc' was not found.",
      "On Debian: apt install gcc libc6-dev",
      { command: "cc" },
    );
  await command(["cc", "-O2", "-shared", "-fPIC", "-o", file, "-x", "c", "-", "-ldl"], SOURCE);
}

/** Takes a pause off the clock of a host. All its processes must have been stopped for at least that long. */
export function setClockBack(initProcessId: number, pausedMs: number): void {
  const file = `/proc/${initProcessId}/root${FILES.stopped}`;
  const stoppedNs = new BigInt64Array(Uint8Array.from(readFileSync(file)).buffer);
  stoppedNs[0]! += BigInt(Math.floor(pausedMs * 1e6));
  // In place: the processes have mapped it.
  writeFileSync(file, stoppedNs, { flag: "r+" });
}
