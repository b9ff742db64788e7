/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/line_writer.h"

#include "shim/base/clock.h"
#include "shim/base/log.h"

#include <signal.h>
#include <string.h>
#include <time.h>

/* --- out -------------------------------------------------------------------------------------- */

/* Whatever the log level: what is missing was asked for. */
static void tell_lost(struct line_writer *writer, uint64_t *lost)
{
	const struct log_field fields[] = {LOG_INT("lines", (int64_t)*lost), {0}};
	char line[LOG_LINE_BYTES_MAX];
	size_t size;

	if (!*lost)
		return;
	size = writer->is_audit
		       ? log_format_json(line, LOG_WARN, "audit", writer->gap, fields)
		       : log_format(line, LOG_WARN, __FILE__, __LINE__, writer->gap, fields);
	if (writer->write(writer->context, line, size))
		*lost = 0;
}

/* lost: what was not told yet. */
static void write_half(struct line_writer *writer, const struct line_half *half, uint64_t *lost)
{
	const char *line = half->text, *end = half->text + half->size;

	while (line < end) {
		const char *next = (const char *)memchr(line, '\n', (size_t)(end - line)) + 1;

		tell_lost(writer, lost);
		if (!writer->write(writer->context, line, (size_t)(next - line))) {
			(*lost)++;
			atomic_fetch_add(&writer->lost, 1);
		}
		atomic_fetch_sub(&writer->waiting, (size_t)(next - line));
		line = next;
	}
	*lost += half->lost;
	tell_lost(writer, lost);
}

static void *writer_main(void *context)
{
	struct line_writer *writer = context;
	uint64_t lost = 0;

	pthread_setname_np(pthread_self(), writer->thread_name);
	pthread_mutex_lock(&writer->lock);
	while (writer->filling->size || !writer->is_stopping) {
		struct line_half *full = writer->filling;

		if (!full->size) {
			pthread_cond_wait(&writer->filled, &writer->lock);
			continue;
		}
		writer->filling = &writer->halves[full == &writer->halves[0]];
		pthread_mutex_unlock(&writer->lock);
		write_half(writer, full, &lost);
		full->size = 0;
		full->lost = 0;
		pthread_mutex_lock(&writer->lock);
	}
	pthread_mutex_unlock(&writer->lock);
	return NULL;
}

/* --- in --------------------------------------------------------------------------------------- */

void line_writer_put(struct line_writer *writer, const char *line, size_t size)
{
	struct line_half *filling;

	pthread_mutex_lock(&writer->lock);
	filling = writer->filling;
	if (filling->lost || size > sizeof(filling->text) - filling->size) {
		filling->lost++;
		atomic_fetch_add(&writer->lost, 1);
	} else {
		memcpy(filling->text + filling->size, line, size);
		filling->size += size;
		atomic_fetch_add(&writer->waiting, size);
		pthread_cond_signal(&writer->filled);
	}
	pthread_mutex_unlock(&writer->lock);
}

/* --- life ------------------------------------------------------------------------------------- */

int line_writer_start(struct line_writer *writer)
{
	sigset_t all, before;
	int result;

	writer->is_stopping = false;
	writer->filling = &writer->halves[0];
	pthread_mutex_init(&writer->lock, NULL);
	pthread_cond_init(&writer->filled, NULL);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	result = pthread_create(&writer->thread, NULL, writer_main, writer);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return result;
}

bool line_writer_stop(struct line_writer *writer)
{
	struct timespec until;

	pthread_mutex_lock(&writer->lock);
	writer->is_stopping = true;
	pthread_cond_signal(&writer->filled);
	pthread_mutex_unlock(&writer->lock);
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += LOG_LAST_LINES_MS / MS_PER_SECOND;
	return !pthread_timedjoin_np(writer->thread, NULL, &until);
}
