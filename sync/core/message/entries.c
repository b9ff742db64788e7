/* SPDX-License-Identifier: Apache-2.0 */
/* entries.c - encodes and decodes entries.  An entry refers to an actor by its index in the
 * window's actors. */
#include "sync/core/message/table.h"

#include <assert.h>
#include <stdlib.h>

bool put_vector(struct coding *coding, uint32_t number, const void *from, struct buffer *buffer)
{
	const struct vector *vector = from;
	size_t start;

	if (!vector->count)
		return true;
	return run_open(coding, number, buffer, &start) &&
	       run_close(coding, buffer, start,
			 vector_encode(vector, buffer) && buffer->size - start <= VECTOR_BYTES_MAX);
}

bool take_vector(struct coding *coding, uint32_t number, const struct runs *runs, void *into)
{
	struct bytes run = runs->last[number];
	struct wire wire = wire_of(run);
	enum err e = run.size ? vector_decode(&wire, into) : ERR_OK;

	if (e)
		return coding_failed(coding, e);
	return !wire_left(&wire) || coding_malformed(coding);
}

/* --- actors ----------------------------------------------------------------------------------- */

const struct message_field actor_parts[3] = {
	[1] = PART_TO(ARRAY, actor, site, SITE_BYTES),
	[2] = PART(U32, actor, incarnation),
};

static const struct message_field actor = TABLE(0, actor_parts);
static const struct message_field actors =
	LIST(coding, actors, actor_count, VECTOR_ACTORS_MAX, actor);

static int actor_order(const void *a, const void *b)
{
	return actor_compare(a, b);
}

/* Collects the actors of all touches.  Consecutive touches usually have the same actor, which is
 * collected once. */
static size_t gather_actors(const struct window *window, struct actor *gathered)
{
	const struct actor *last = NULL;
	size_t count = 0;

	for (size_t i = 0; i < window->entry_count; i++)
		for (size_t j = 0; j < window->entries[i].touch_count; j++) {
			const struct actor *one = &window->entries[i].touches[j].actor;

			if (last && !actor_compare(last, one))
				continue;
			last = one;
			if (gathered)
				gathered[count] = *one;
			count++;
		}
	return count;
}

bool put_actors(struct coding *coding, uint32_t number, const void *from, struct buffer *buffer)
{
	size_t count = gather_actors(from, NULL);

	if (!count)
		return true;
	coding->actors = arena_calloc(coding->arena, count, sizeof(*coding->actors));
	if (!coding->actors)
		return coding_failed(coding, fault(ERR_NOMEM, "%zu actors of a message", count));
	gather_actors(from, coding->actors);
	qsort(coding->actors, count, sizeof(*coding->actors), actor_order);
	for (size_t i = 0; i < count; i++)
		if (!i || actor_compare(&coding->actors[coding->actor_count - 1],
					&coding->actors[i]) != 0)
			coding->actors[coding->actor_count++] = coding->actors[i];
	return put_list(coding, number, &actors, coding, buffer);
}

bool take_actors(struct coding *coding, uint32_t number, const struct runs *runs, void *into)
{
	(void)into;
	return take_list(coding, number, &actors, runs->whole, coding);
}

/* --- touches ---------------------------------------------------------------------------------- */

static bool use_budget(struct coding *coding, size_t count)
{
	if (count > coding->touches_left)
		return false;
	coding->touches_left -= count;
	return true;
}

static size_t number_of(const struct coding *coding, const struct actor *one)
{
	const struct actor *found =
		bsearch(one, coding->actors, coding->actor_count, sizeof(*one), actor_order);

	assert(found);
	return (size_t)(found - coding->actors);
}

static bool put_touches(struct coding *coding, uint32_t number, const void *from,
			struct buffer *buffer)
{
	const struct entry *entry = from;
	int64_t last = entry->revision;
	bool fits = use_budget(coding, entry->touch_count);
	size_t start;

	if (!entry->touch_count)
		return true;
	if (!run_open(coding, number, buffer, &start))
		return false;
	for (size_t i = 0; fits && i < entry->touch_count; i++) {
		const struct dot *dot = &entry->touches[i];
		int64_t step = dot->revision - last;

		fits = wire_put_number(buffer, number_of(coding, &dot->actor)) &&
		       wire_put_number(buffer,
				       step < 0 ? ~((uint64_t)step << 1) : (uint64_t)step << 1);
		last = dot->revision;
	}
	return run_close(coding, buffer, start, fits);
}

/* A varint ends with a byte below 0x80. */
static size_t count_varints(struct bytes run)
{
	size_t count = 0;

	for (size_t i = 0; i < run.size; i++)
		count += run.data[i] < 0x80;
	return count;
}

/* Allocates `count` dots, if the message's limit allows them. */
static bool make_room(struct coding *coding, size_t count, size_t size, void *ret_array)
{
	void *array;

	if (!use_budget(coding, count))
		return coding_malformed(coding);
	array = arena_calloc(coding->arena, count, size);
	memcpy(ret_array, &array, sizeof(array));
	return array || coding_failed(coding, fault(ERR_NOMEM, "%zu dots of a message", count));
}

static bool take_touch(struct coding *coding, struct wire *wire, int64_t *before,
		       struct dot *ret_dot)
{
	uint64_t at, step;

	if (!wire_take_number(wire, coding->actor_count - 1, &at) ||
	    !wire_take_number(wire, 2 * (uint64_t)REV_MAIN_MAX + 1, &step))
		return coding_malformed(coding);
	*before += (int64_t)(step >> 1) ^ -(int64_t)(step & 1);
	if (*before < 1 || *before > REV_MAIN_MAX)
		return coding_malformed(coding);
	*ret_dot = (struct dot){coding->actors[at], *before};
	return true;
}

static bool take_touches(struct coding *coding, uint32_t number, const struct runs *runs,
			 void *into)
{
	struct entry *entry = into;
	struct bytes run = runs->last[number];
	size_t numbers = count_varints(run);
	struct wire wire = wire_of(run);
	int64_t before = entry->revision;

	if (!run.size)
		return true;
	if (numbers % 2 || !coding->actor_count)
		return coding_malformed(coding);
	if (!make_room(coding, numbers / 2, sizeof(*entry->touches), &entry->touches))
		return false;
	while (entry->touch_count < numbers / 2)
		if (!take_touch(coding, &wire, &before, &entry->touches[entry->touch_count++]))
			return false;
	return !wire_left(&wire) || coding_malformed(coding);
}

/* --- the value: a live key has either a whole value or a delta -------------------------------- */

#define WHOLE_NUMBER 4
#define DELTA_NUMBER 5

static const struct message_field whole = PART(BYTES, entry, value);
static const struct message_field delta_parts[] = {
	[1] = PART(FIXED64, entry, base_digest),
	[2] = PART(BYTES, entry, value),
};
static const struct message_field delta = TABLE(0, delta_parts);

static bool put_value(struct coding *coding, uint32_t number, const void *from,
		      struct buffer *buffer)
{
	const struct entry *entry = from;

	(void)number;
	return !entry->live || put_part(coding, entry->is_delta ? DELTA_NUMBER : WHOLE_NUMBER,
					entry->is_delta ? &delta : &whole, entry, buffer);
}

static bool take_value(struct coding *coding, uint32_t number, const struct runs *runs, void *into)
{
	struct entry *entry = into;
	struct reader reader = reader_of(runs->whole);
	struct bytes run = {0};
	struct field field;
	unsigned forms = 0;

	(void)number;
	while (reader_next(&reader, &field)) {
		if ((field.number != WHOLE_NUMBER && field.number != DELTA_NUMBER) ||
		    field.type != FIELD_BYTES)
			continue;
		forms++;
		entry->is_delta = field.number == DELTA_NUMBER;
		run = field.bytes;
	}
	if (forms != entry->live)
		return coding_malformed(coding);
	if (entry->is_delta)
		return take_parts(coding, delta_parts, sizeof(delta_parts) / sizeof(*delta_parts),
				  run, entry);
	entry->value = run;
	return true;
}

static const struct message_field entry_parts[] = {
	[1] = PART(BYTES, entry, key),
	[2] = PART(BOOL, entry, live),
	[3] = PART(BYTES, entry, meta),
	[WHOLE_NUMBER] = CUSTOM(0, value),
	[6] = PART(FIXED64, entry, value_digest),
	[7] = PART(REVISION, entry, revision),
	[8] = PART(BOOL, entry, wildcard),
	[9] = CUSTOM(0, touches),
	[11] = PART(BOOL, entry, is_private),
	[12] = PART(BYTES, entry, unseen),
	[13] = PART(BOOL, entry, is_deferred),
	[14] = PART(BOOL, entry, is_mismatch),
	[15] = PART_TO(ENUM_OPEN, entry, admission, ADMISSION_UNKNOWN),
};
const struct message_field entry_part = TABLE(0, entry_parts);
