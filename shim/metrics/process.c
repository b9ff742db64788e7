/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/metrics/process.h"

#include "shim/base/clock.h"
#include "shim/base/small_file.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

double process_resident_bytes(void)
{
	long total = 0, resident = 0;
	char text[256];

	small_file_read("/proc/self/statm", text, sizeof(text));
	if (sscanf(text, "%ld %ld", &total, &resident) != 2)
		return 0;
	return (double)resident * (double)sysconf(_SC_PAGESIZE);
}

double process_cpu_seconds(void)
{
	struct rusage usage;

	getrusage(RUSAGE_SELF, &usage);
	return (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
	       (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

double process_open_files(void)
{
	DIR *folder = opendir("/proc/self/fd");
	double count = 0;

	if (!folder)
		return 0;
	while (readdir(folder))
		count++;
	closedir(folder);
	return count > 3 ? count - 3 : 0; /* ".", ".." and this folder itself */
}

double process_written_bytes(void)
{
	return (double)small_file_number("/proc/self/io", "\nwrite_bytes:", 0);
}

static int64_t ms_of(clockid_t clock)
{
	struct timespec now = {0};

	clock_gettime(clock, &now);
	return now.tv_sec * MS_PER_SECOND + now.tv_nsec / NS_PER_MS;
}

/* By the date of now; /proc/stat, which tells it too, is not to be seen everywhere.  The same until
 * the date is set: who sees another start counts a restart. */
static double boot_seconds(void)
{
	static _Atomic int64_t known_ms;
	int64_t boot_ms = ms_of(CLOCK_REALTIME) - ms_of(CLOCK_BOOTTIME), known = known_ms;

	if (!known || boot_ms - known > MS_PER_SECOND || known - boot_ms > MS_PER_SECOND)
		known_ms = known = boot_ms;
	return (double)known / 1e3;
}

double process_start_seconds(void)
{
	unsigned long long ticks = 0; /* from boot to our start */
	char text[1024];

	if (small_file_read("/proc/self/stat", text, sizeof(text)) < 0)
		return 0;
	if (sscanf(text,
		   "%*d (%*[^)]) %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d "
		   "%*d %*d %*d %*d %llu",
		   &ticks) != 1)
		ticks = 0;
	return boot_seconds() + (double)ticks / (double)sysconf(_SC_CLK_TCK);
}
