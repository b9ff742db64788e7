/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/log_writer.h"

#include "shim/base/clock.h"
#include "shim/base/line_writer.h"
#include "shim/base/log.h"
#include "shim/base/stream.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static bool write_line(void *context, const char *line, size_t size)
{
	(void)context;
	return stream_write(STDERR_FILENO, bytes_of(line, size));
}

static struct line_writer writer;
static atomic_bool is_started;

void log_writer_put(const char *line, size_t size)
{
	if (atomic_load_explicit(&is_started, memory_order_acquire))
		line_writer_put(&writer, line, size);
	else if (!write_line(NULL, line, size))
		atomic_fetch_add(&writer.lost, 1);
}

uint64_t log_writer_lost(void)
{
	return atomic_load(&writer.lost);
}

/* An assertion, or systemd's watchdog: what was logged just before is what people will look for. */
static void on_abort(int number)
{
	const struct timespec pause = {.tv_nsec = NS_PER_MS};

	for (int ms = 0; ms < LOG_LAST_LINES_MS && atomic_load(&writer.waiting); ms++)
		nanosleep(&pause, NULL);
	raise(number); /* its action is the default again */
}

void log_writer_start(void)
{
	const struct sigaction action = {.sa_handler = on_abort,
					 .sa_flags = (int)(SA_RESETHAND | SA_NODEFER)};
	int result;

	writer.thread_name = "kedge-log";
	writer.gap = "log lines were dropped because the log reader did not keep up";
	writer.write = write_line;
	result = line_writer_start(&writer);
	if (result) {
		log_warn("cannot start the log thread; a blocked log reader will block the server",
			 LOG_STRING("error", strerror(result)));
		return;
	}
	sigaction(SIGABRT, &action, NULL);
	atomic_store_explicit(&is_started, true, memory_order_release);
}

/* One that hangs ends with the process. */
void log_writer_stop(void)
{
	if (atomic_load(&is_started) && line_writer_stop(&writer))
		atomic_store(&is_started, false);
}
