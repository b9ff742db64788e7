/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/seal.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <time.h>

#define SEAL_NS 465766
#define SEAL_DIGITS 1000000

static atomic_bool is_over;

bool seal_is_whole(const char *path)
{
	struct stat status;

	return !stat(path, &status) && status.st_mtim.tv_nsec % SEAL_DIGITS == SEAL_NS;
}

/* The time when the file was read last stays. */
static void set_time(const char *path, long last_digits)
{
	struct timespec times[2] = {{.tv_nsec = UTIME_OMIT}};

	clock_gettime(CLOCK_REALTIME, &times[1]);
	times[1].tv_nsec += last_digits - times[1].tv_nsec % SEAL_DIGITS;
	(void)utimensat(AT_FDCWD, path, times, 0);
}

void seal_set(const char *path)
{
	if (!atomic_load_explicit(&is_over, memory_order_relaxed))
		set_time(path, SEAL_NS);
}

void seal_no_more(const char *path)
{
	atomic_store(&is_over, true);
	set_time(path, 0);
}
