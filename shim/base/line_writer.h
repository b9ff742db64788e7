/* SPDX-License-Identifier: Apache-2.0 */
/* line_writer.h - a thread that writes lines, so that who has something to say never waits for who
 * takes it: a pipe that nobody reads, a disk that hangs or is full.
 *
 * Ownership: the struct is the caller's, zeroed but for its first part; it stays while the process
 * runs where line_writer_stop() gave false.
 * Threads: put, lost and waiting from any; start and stop from one.
 * Errors: what has no room any more, or what write() refuses, is dropped and counted; once lines
 * are taken again one of them says how many are missing there.
 * Limits: LOG_QUEUE_BYTES wait at least. */
#ifndef SHIM_BASE_LINE_WRITER_H
#define SHIM_BASE_LINE_WRITER_H

#include "shim/base/limits.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct line_half {
	char text[LOG_QUEUE_BYTES];
	size_t size;
	uint64_t lost; /* what was lost came behind the last line */
};

struct line_writer {
	const char *thread_name;
	const char *gap; /* what the line says that stands where others are missing */
	bool is_audit;	 /* That line is JSON, whatever the form of the log. */
	/* On the writer's thread, for as long as it takes; false: the line is lost. */
	bool (*write)(void *context, const char *line, size_t size);
	void *context;

	/* One is filled while the other is written. */
	struct line_half halves[2];
	struct line_half *filling; /* guarded by lock, and what it points to, too */
	bool is_stopping;	   /* guarded by lock */
	pthread_mutex_t lock;
	pthread_cond_t filled;
	pthread_t thread;
	atomic_size_t waiting; /* bytes that are not written yet */
	_Atomic uint64_t lost;
};

/* 0, or the errno why there is no thread. */
int line_writer_start(struct line_writer *writer);
/* Writes what waits, for LOG_LAST_LINES_MS at most; false: it hangs, and ends with the process. */
bool line_writer_stop(struct line_writer *writer);
/* A whole line with its line feed. */
void line_writer_put(struct line_writer *writer, const char *line, size_t size);

#endif
