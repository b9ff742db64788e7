/* SPDX-License-Identifier: Apache-2.0 */
/* san_calls.c - two calls that the thread sanitizer does not see by itself.  It would report races
 * for everything that they order.  Only kedge with SAN=thread contains this file. */
#include "shim/base/clock.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SYSCALL_ARGUMENTS 6

/* libuv closes its descriptors with this function. */
__attribute__((visibility("default"))) long syscall(long number, ...)
{
	long values[SYSCALL_ARGUMENTS], (*next)(long, ...);
	va_list arguments;

	va_start(arguments, number);
	for (int i = 0; i < SYSCALL_ARGUMENTS; i++)
		values[i] = va_arg(arguments, long);
	va_end(arguments);
	if (number == SYS_close)
		return close((int)values[0]);
	*(void **)&next = dlsym(RTLD_NEXT, "syscall");
	return next(number, values[0], values[1], values[2], values[3], values[4], values[5]);
}

int pthread_clockjoin_np(pthread_t thread, void **result, clockid_t clock,
			 const struct timespec *end)
{
	struct timespec now;
	int error;

	while ((error = pthread_tryjoin_np(thread, result)) == EBUSY) {
		clock_gettime(clock, &now);
		if ((now.tv_sec - end->tv_sec) * NS_PER_SECOND + now.tv_nsec >= end->tv_nsec)
			return ETIMEDOUT;
		usleep(1000);
	}
	return error;
}
