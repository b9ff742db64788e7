/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/message/table.h"

#include <assert.h>

#define NUMBER_BYTES_MAX 10 /* the longest varint */

static_assert(sizeof(enum group) == sizeof(uint32_t), "enums are stored as 32 bits");

/* For each scalar type: its wire type, its size in memory, and its largest value. */
static const struct scalar_form {
	enum field_type type;
	size_t size;
	uint64_t most;
} forms[] = {
	[PART_U32] = {FIELD_VARINT, sizeof(uint32_t), UINT32_MAX},
	[PART_U64] = {FIELD_VARINT, sizeof(uint64_t), UINT64_MAX},
	[PART_I64] = {FIELD_VARINT, sizeof(int64_t), INT64_MAX},
	[PART_REVISION] = {FIELD_VARINT, sizeof(int64_t), REV_MAIN_MAX},
	[PART_BOOL] = {FIELD_VARINT, sizeof(bool), UINT64_MAX},
	[PART_ENUM] = {FIELD_VARINT, sizeof(uint32_t), UINT32_MAX},
	[PART_ENUM_OPEN] = {FIELD_VARINT, sizeof(uint32_t), UINT64_MAX},
	[PART_FIXED64] = {FIELD_FIXED64, sizeof(uint64_t), UINT64_MAX},
	[PART_BYTES] = {FIELD_BYTES, 0, 0},
	[PART_ARRAY] = {FIELD_BYTES, 0, 0},
};

bool coding_failed(struct coding *coding, enum err e)
{
	if (!coding->err)
		coding->err = e;
	return false;
}

bool coding_malformed(struct coding *coding)
{
	return coding_failed(coding, ERR_MALFORMED);
}

/* --- writing ---------------------------------------------------------------------------------- */

/* Records the error of a failed append of at most `size` bytes.  Returns `fits`. */
static bool check_append(struct coding *coding, const struct buffer *buffer, size_t size, bool fits)
{
	if (fits)
		return true;
	return coding_failed(coding, size > buffer->bytes_max - buffer->size
					     ? ERR_REQUEST_TOO_LARGE
					     : fault(ERR_NOMEM, "%zu bytes of a message", size));
}

static bool put_bytes(struct coding *coding, struct bytes bytes, struct buffer *buffer)
{
	return check_append(coding, buffer, bytes.size, buffer_append(buffer, bytes));
}

static bool put_varint(struct coding *coding, uint64_t value, struct buffer *buffer)
{
	return check_append(coding, buffer, NUMBER_BYTES_MAX, wire_put_number(buffer, value));
}

bool run_open(struct coding *coding, uint32_t number, struct buffer *buffer, size_t *ret_start)
{
	bool put = put_varint(coding, (uint64_t)number << 3 | FIELD_BYTES, buffer);

	*ret_start = buffer->size;
	return put;
}

/* The length precedes the contents but is known only afterwards, so the contents are moved. */
bool run_close(struct coding *coding, struct buffer *buffer, size_t start, bool fits)
{
	size_t size = buffer->size - start, more;
	uint8_t length[NUMBER_BYTES_MAX], *run;

	if (!fits)
		return coding_failed(coding, ERR_REQUEST_TOO_LARGE);
	if (!put_varint(coding, size, buffer))
		return false;
	more = buffer->size - start - size;
	run = buffer_end(buffer) - more - size;
	memcpy(length, run + size, more);
	memmove(run + more, run, size);
	memcpy(run, length, more);
	return true;
}

static uint64_t load_number(const struct message_field *part, const void *from)
{
	uint64_t value;
	uint32_t small;
	bool is_true;

	if (part->type == PART_BOOL) {
		memcpy(&is_true, from, sizeof(is_true));
		return is_true;
	}
	if (forms[part->type].size == sizeof(small)) {
		memcpy(&small, from, sizeof(small));
		assert(part->type != PART_ENUM_OPEN || small <= part->most);
		return small;
	}
	memcpy(&value, from, sizeof(value));
	return value;
}

static bool put_number(struct coding *coding, uint32_t number, const struct message_field *part,
		       const void *from, struct buffer *buffer)
{
	uint64_t value = load_number(part, from);
	uint8_t fixed[sizeof(value)];

	if (!value)
		return true;
	if (!put_varint(coding, (uint64_t)number << 3 | forms[part->type].type, buffer))
		return false;
	if (part->type != PART_FIXED64)
		return put_varint(coding, value, buffer);
	for (size_t i = 0; i < sizeof(fixed); i++)
		fixed[i] = (uint8_t)(value >> 8 * i);
	return put_bytes(coding, bytes_of(fixed, sizeof(fixed)), buffer);
}

bool put_part(struct coding *coding, uint32_t number, const struct message_field *part,
	      const void *from, struct buffer *buffer)
{
	const uint8_t *at = (const uint8_t *)from + part->offset;
	struct bytes run = bytes_of(at, part->most);
	size_t start;

	if (!run_open(coding, number, buffer, &start))
		return false;
	if (part->type == PART_BYTES)
		memcpy(&run, at, sizeof(run));
	return (part->type == PART_TABLE ? put_parts(coding, part->parts, part->count, at, buffer)
					 : put_bytes(coding, run, buffer)) &&
	       run_close(coding, buffer, start, true);
}

bool put_list(struct coding *coding, uint32_t number, const struct message_field *list,
	      const void *from, struct buffer *buffer)
{
	const uint8_t *array;
	size_t count;

	memcpy(&array, (const uint8_t *)from + list->offset, sizeof(array));
	memcpy(&count, (const uint8_t *)from + list->count, sizeof(count));
	if (count > list->most)
		return coding_failed(coding, ERR_REQUEST_TOO_LARGE);
	for (size_t i = 0; i < count; i++)
		if (!put_part(coding, number, list->parts, array + i * list->size, buffer))
			return false;
	return true;
}

static bool put_field(struct coding *coding, uint32_t number, const struct message_field *part,
		      const void *from, struct buffer *buffer)
{
	const uint8_t *at = (const uint8_t *)from + part->offset;
	struct bytes run;

	if (part->type == PART_CUSTOM)
		return part->put(coding, number, at, buffer);
	if (part->type == PART_LIST)
		return put_list(coding, number, part, from, buffer);
	if (part->type == PART_BYTES) {
		memcpy(&run, at, sizeof(run));
		return !run.size || put_part(coding, number, part, from, buffer);
	}
	return part->type == PART_ARRAY || part->type == PART_TABLE
		       ? put_part(coding, number, part, from, buffer)
		       : put_number(coding, number, part, at, buffer);
}

bool put_parts(struct coding *coding, const struct message_field *parts, size_t count,
	       const void *from, struct buffer *buffer)
{
	for (uint32_t number = 1; number < count; number++)
		if (parts[number].type != PART_NONE &&
		    !put_field(coding, number, &parts[number], from, buffer))
			return false;
	return true;
}

/* --- reading ---------------------------------------------------------------------------------- */

bool next_run(struct reader *reader, uint32_t number, struct bytes *ret_run)
{
	struct field field;

	while (reader_next(reader, &field)) {
		if (field.number != number || field.type != FIELD_BYTES)
			continue;
		*ret_run = field.bytes;
		return true;
	}
	return false;
}

static bool store_number(const struct message_field *part, uint64_t value, void *to)
{
	bool is_true = value;
	uint32_t small;

	if (part->type == PART_ENUM_OPEN && value > part->most)
		value = part->most;
	if (value > forms[part->type].most || (part->most && value > part->most))
		return false;
	small = (uint32_t)value;
	if (part->type == PART_BOOL)
		memcpy(to, &is_true, sizeof(is_true));
	else if (forms[part->type].size == sizeof(small))
		memcpy(to, &small, sizeof(small));
	else
		memcpy(to, &value, sizeof(value));
	return true;
}

static bool store_run(const struct message_field *part, struct bytes run, void *to)
{
	if (part->type == PART_BYTES)
		memcpy(to, &run, sizeof(run));
	else if (run.size != part->most)
		return false;
	else if (run.size)
		memcpy(to, run.data, run.size);
	return true;
}

/* Decodes an element of a list, or an embedded message. */
static bool take_part(struct coding *coding, const struct message_field *part, struct bytes run,
		      void *into)
{
	uint8_t *to = (uint8_t *)into + part->offset;

	if (part->type == PART_TABLE)
		return take_parts(coding, part->parts, part->count, run, to);
	return store_run(part, run, to) || coding_malformed(coding);
}

bool take_list(struct coding *coding, uint32_t number, const struct message_field *list,
	       struct bytes message, void *into)
{
	struct reader reader = reader_of(message);
	size_t count = 0, at = 0;
	struct bytes run;
	uint8_t *array;

	while (next_run(&reader, number, &run) && count <= list->most)
		count++;
	if (reader.malformed || count > list->most)
		return coding_malformed(coding);
	if (!count)
		return true;
	array = arena_calloc(coding->arena, count, list->size);
	if (!array)
		return coding_failed(coding, fault(ERR_NOMEM, "%zu parts of a message", count));
	/* Store the list before decoding it, so that an error halfway can free what the elements
	 * own. */
	memcpy((uint8_t *)into + list->offset, &array, sizeof(array));
	memcpy((uint8_t *)into + list->count, &count, sizeof(count));
	for (reader = reader_of(message); next_run(&reader, number, &run); at++)
		if (!take_part(coding, list->parts, run, array + at * list->size))
			return false;
	return true;
}

/* Decodes the scalar fields, and records where the other fields are. */
static bool take_plain(struct coding *coding, const struct message_field *parts, size_t count,
		       struct runs *runs, void *into)
{
	struct reader reader = reader_of(runs->whole);
	struct field field;

	while (reader_next(&reader, &field)) {
		const struct message_field *part =
			field.number < count ? &parts[field.number] : NULL;
		uint8_t *to = (uint8_t *)into + (part ? part->offset : 0);

		if (!part || part->type == PART_NONE)
			continue;
		if (part->type > PART_ARRAY) {
			if (field.type == FIELD_BYTES)
				runs->last[field.number] = field.bytes;
			continue;
		}
		if (forms[part->type].type != field.type)
			continue;
		if (!(field.type == FIELD_BYTES ? store_run(part, field.bytes, to)
						: store_number(part, field.value, to)))
			return coding_malformed(coding);
	}
	return !reader.malformed || coding_malformed(coding);
}

static bool take_field(struct coding *coding, uint32_t number, const struct message_field *part,
		       const struct runs *runs, void *into)
{
	if (part->type == PART_LIST)
		return take_list(coding, number, part, runs->whole, into);
	if (part->type == PART_CUSTOM)
		return part->take(coding, number, runs, (uint8_t *)into + part->offset);
	return take_part(coding, part, runs->last[number], into);
}

bool take_parts(struct coding *coding, const struct message_field *parts, size_t count,
		struct bytes message, void *into)
{
	struct runs runs = {.whole = message};

	assert(count <= NUMBERS_MAX);
	if (!take_plain(coding, parts, count, &runs, into))
		return false;
	for (int own = 0; own < 2; own++)
		for (uint32_t number = 1; number < count; number++)
			if (parts[number].type > PART_ARRAY &&
			    (parts[number].type == PART_CUSTOM) == own &&
			    !take_field(coding, number, &parts[number], &runs, into))
				return false;
	return true;
}
