/* SPDX-License-Identifier: Apache-2.0 */
/* idle_clock.h - a monotonic clock that stands still while threads are waiting for a processor.
 *
 * It replaces clock_gettime() for the whole program, including libuv.  Each tick waits until every
 * other thread has been idle, so a busy machine does not make the product's timeouts expire.  The
 * main thread is exempt, because it only polls.  The kernel does not know this time. */
#ifndef TESTS_UNIT_PAIR_IDLE_CLOCK_H
#define TESTS_UNIT_PAIR_IDLE_CLOCK_H

#include "shim/base/clock.h"

#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define IDLE_TICK_MS 10

/* Accesses are relaxed, so that the clock hides no data race from the thread sanitizer. */
static _Atomic int64_t idle_now_ns = NS_PER_SECOND;

int clock_gettime(clockid_t id, struct timespec *ret_time)
{
	int64_t now_ns = atomic_load_explicit(&idle_now_ns, memory_order_relaxed);

	if (id != CLOCK_MONOTONIC && id != CLOCK_MONOTONIC_COARSE)
		return (int)syscall(SYS_clock_gettime, id, ret_time);
	*ret_time = (struct timespec){now_ns / NS_PER_SECOND, now_ns % NS_PER_SECOND};
	return 0;
}

/* The thread sanitizer does not see libuv close a descriptor, and would report its reuse by open()
 * as a race.  It does not see these system calls either. */
static bool thread_is_runnable(long id)
{
	char path[64], text[64] = "";
	ssize_t size;
	int fd;

	snprintf(path, sizeof(path), "/proc/self/task/%ld/stat", id);
	fd = (int)syscall(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	size = syscall(SYS_read, fd, text, sizeof(text) - 1);
	syscall(SYS_close, fd);
	return size > 0 && strstr(text, ") R ");
}

static void *idle_clock_main(void *threads)
{
	const long self = gettid(), main_thread = getpid();

	for (;;) {
		usleep(IDLE_TICK_MS * 1000);
		rewinddir(threads);
		for (const struct dirent *entry; (entry = readdir(threads));) {
			long id = strtol(entry->d_name, NULL, 10);

			while (id && id != self && id != main_thread && thread_is_runnable(id))
				usleep(1000);
		}
		atomic_fetch_add_explicit(&idle_now_ns, IDLE_TICK_MS * NS_PER_MS,
					  memory_order_relaxed);
	}
	return NULL;
}

/* The clock runs until the program ends. */
static void idle_clock_start(void)
{
	DIR *threads = opendir("/proc/self/task");
	pthread_t thread;

	if (!threads || pthread_create(&thread, NULL, idle_clock_main, threads))
		abort();
	pthread_detach(thread);
}

#endif
