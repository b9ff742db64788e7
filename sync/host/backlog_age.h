/* SPDX-License-Identifier: Apache-2.0 */
/* backlog_age.h - the age of the oldest revision that a peer has not acknowledged.
 *
 * The age is exact until the peer acknowledges a part of a long backlog.  After that it may be too
 * low, by about the time between two marks.
 *
 * Ownership: zeroed memory is an empty backlog.  Pure. */
#ifndef SYNC_HOST_BACKLOG_AGE_H
#define SYNC_HOST_BACKLOG_AGE_H

#include <stddef.h>
#include <stdint.h>

#define BACKLOG_MARKS_MAX 16

struct backlog_age {
	struct backlog_mark {
		int64_t revision;
		int64_t seen_ms;
	} marks[BACKLOG_MARKS_MAX]; /* ascending */
	size_t count;
};

/* Records that the backlog reaches up to this revision. */
void backlog_age_extend(struct backlog_age *age, int64_t revision, int64_t now_ms);
void backlog_age_acknowledge(struct backlog_age *age, int64_t revision);
int64_t backlog_age_ms(const struct backlog_age *age, int64_t now_ms);

#endif
