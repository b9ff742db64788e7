/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/backlog_age.h"

#include <assert.h>
#include <string.h>

static void remove_mark(struct backlog_age *age, size_t index)
{
	assert(index < age->count);
	age->count--;
	memmove(age->marks + index, age->marks + index + 1,
		(age->count - index) * sizeof(*age->marks));
}

static int64_t gap_without_ms(const struct backlog_age *age, size_t index)
{
	return age->marks[index + 1].seen_ms - age->marks[index - 1].seen_ms;
}

/* Keeps the oldest and the newest mark, and the others evenly spaced. */
static void make_room(struct backlog_age *age)
{
	size_t closest = 1;

	for (size_t i = 2; i + 1 < age->count; i++)
		if (gap_without_ms(age, i) < gap_without_ms(age, closest))
			closest = i;
	remove_mark(age, closest);
}

void backlog_age_extend(struct backlog_age *age, int64_t revision, int64_t now_ms)
{
	if (age->count && revision <= age->marks[age->count - 1].revision)
		return;
	if (age->count == BACKLOG_MARKS_MAX)
		make_room(age);
	assert(age->count < BACKLOG_MARKS_MAX);
	age->marks[age->count++] = (struct backlog_mark){revision, now_ms};
}

void backlog_age_acknowledge(struct backlog_age *age, int64_t revision)
{
	while (age->count && age->marks[0].revision <= revision)
		remove_mark(age, 0);
}

int64_t backlog_age_ms(const struct backlog_age *age, int64_t now_ms)
{
	return age->count ? now_ms - age->marks[0].seen_ms : 0;
}
