/* Waits for a deadline on CLOCK_MONOTONIC in each way of the C library, and prints the ways that returned too early. */
#define _GNU_SOURCE
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

static struct timespec until;

static int64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000000LL + now.tv_nsec;
}

#define CHECK(wait)                                                             \
  do {                                                                          \
    int64_t until_ns = now_ns() + 100000000;                                    \
    until = (struct timespec){until_ns / 1000000000, until_ns % 1000000000};    \
    wait;                                                                       \
    if (now_ns() < until_ns) puts(#wait);                                       \
  } while (0)

int main(void) {
  pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_condattr_t monotonic;
  pthread_cond_t condition;
  sem_t semaphore;
  uint64_t count;
  int timer = timerfd_create(CLOCK_MONOTONIC, 0);
  pthread_condattr_init(&monotonic);
  pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
  pthread_cond_init(&condition, &monotonic);
  pthread_mutex_lock(&mutex);
  sem_init(&semaphore, 0, 0);
  CHECK(while (pthread_cond_timedwait(&condition, &mutex, &until) == 0));
  CHECK(sem_clockwait(&semaphore, CLOCK_MONOTONIC, &until));
  CHECK(clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, 0));
  CHECK(timerfd_settime(timer, TFD_TIMER_ABSTIME, &(struct itimerspec){.it_value = until}, 0); read(timer, &count, 8));
  puts("done");
}
