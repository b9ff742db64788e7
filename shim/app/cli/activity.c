/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/cli/activity.h"

#include "shim/base/clock.h"

#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define REDRAW_MS 200
#define ERASE_LINE "\033[K"

static struct {
	const char *title;
	pthread_t thread;
	int stop_fd;
	bool is_running;
} activity;

/* "rchar:" or "wchar:" of this process, in MB. */
static double transferred_mb(const char *label)
{
	FILE *file = fopen("/proc/self/io", "re");
	char line[64];
	double mb = 0;

	if (!file)
		return 0;
	while (fgets(line, sizeof(line), file))
		if (!strncmp(line, label, strlen(label)))
			mb = strtod(line + strlen(label), NULL) / 1e6;
	fclose(file);
	return mb;
}

/* The cursor returns to the first column, so that a log line overwrites this one. */
static void *redraw(void *unused)
{
	struct pollfd stop = {.fd = activity.stop_fd, .events = POLLIN};
	int64_t begun_ns = clock_now_ns(&clock_system);

	do
		fprintf(stderr, "%s: %.0f MB read, %.0f MB written, %lld s" ERASE_LINE "\r",
			activity.title, transferred_mb("rchar:"), transferred_mb("wchar:"),
			(long long)((clock_now_ns(&clock_system) - begun_ns) / NS_PER_SECOND));
	while (poll(&stop, 1, REDRAW_MS) <= 0);
	fputs(ERASE_LINE, stderr);
	return unused;
}

void activity_start(const char *title)
{
	const char *terminal = getenv("TERM");
	sigset_t all, before;

	if (!isatty(STDERR_FILENO) || (terminal && !strcmp(terminal, "dumb")))
		return;
	activity.title = title;
	activity.stop_fd = eventfd(0, EFD_CLOEXEC);
	if (activity.stop_fd < 0)
		return;
	/* Signal handlers that remove scratch files must run on the main thread. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	activity.is_running = !pthread_create(&activity.thread, NULL, redraw, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!activity.is_running)
		close(activity.stop_fd);
}

void activity_stop(void)
{
	if (!activity.is_running)
		return;
	eventfd_write(activity.stop_fd, 1);
	pthread_join(activity.thread, NULL);
	close(activity.stop_fd);
	activity.is_running = false;
}
