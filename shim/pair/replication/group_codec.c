/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/group_code.h"

#include "api/reader.h"

#include <assert.h>
#include <stdlib.h>

#define VARINT_BYTES_MAX 10

/* Numbers of PairStream's fields, and of those of its parts. */
enum {
	GROUP_BEFORE = 4,
	GROUP_HEAD,
	GROUP_COMPACTED,
	GROUP_RAISED,
	GROUP_CLEARED,
	GROUP_LEASES,
	GROUP_STATES,
	GROUP_ROWS,
	GROUP_LAST = 15,
	GROUP_NUMBER = 17,
	GROUP_BEHIND = 18
};
enum { LEASE_ID = 1, LEASE_TTL };
enum { STATE_NAME = 1, STATE_VALUE, STATE_IS_DELETED };
enum {
	ROW_REVISION = 1,
	ROW_KEY,
	ROW_VALUE,
	ROW_META,
	ROW_LEASE,
	ROW_FLAGS,
	ROW_SUB,
	ROW_CREATED,
	ROW_VERSION
};

/* --- out -------------------------------------------------------------------------------------- */

static size_t put_varint(uint8_t *at, uint64_t number)
{
	size_t size = 0;

	for (; number >= 0x80; number >>= 7)
		at[size++] = (uint8_t)(number | 0x80);
	at[size++] = (uint8_t)number;
	return size;
}

static size_t varint_size(uint64_t number)
{
	size_t size = 1;

	for (; number >= 0x80; number >>= 7)
		size++;
	return size;
}

/* Fields of a part: all have numbers below 16, so their tags have one byte; zeros are left out. */
static size_t number_size(int64_t number)
{
	return number ? 1 + varint_size((uint64_t)number) : 0;
}

static size_t bytes_size(struct bytes bytes)
{
	return bytes.size ? 1 + varint_size(bytes.size) + bytes.size : 0;
}

static uint8_t *put_number(uint8_t *at, unsigned field, int64_t number)
{
	if (!number)
		return at;
	*at++ = (uint8_t)(field << 3 | FIELD_VARINT);
	return at + put_varint(at, (uint64_t)number);
}

static uint8_t *put_bytes(uint8_t *at, unsigned field, struct bytes bytes)
{
	if (!bytes.size)
		return at;
	*at++ = (uint8_t)(field << 3 | FIELD_BYTES);
	at += put_varint(at, bytes.size);
	memcpy(at, bytes.data, bytes.size);
	return at + bytes.size;
}

/* Room for a part of so many bytes, behind its tag; NULL: none. */
static uint8_t *begin_part(struct buffer *out, unsigned field, size_t size)
{
	uint8_t *at;

	if (!buffer_reserve(out, 1 + VARINT_BYTES_MAX + size))
		return NULL;
	at = buffer_end(out);
	*at++ = (uint8_t)(field << 3 | FIELD_BYTES);
	at += put_varint(at, size);
	out->size += (size_t)(at - buffer_end(out)) + size;
	return at;
}

bool code_number(struct buffer *out, uint32_t field, int64_t number)
{
	uint8_t bytes[2 * VARINT_BYTES_MAX];
	size_t size = put_varint(bytes, field << 3 | FIELD_VARINT);

	size += put_varint(bytes + size, (uint64_t)number);
	return buffer_append(out, bytes_of(bytes, size));
}

bool code_bytes(struct buffer *out, uint32_t field, struct bytes bytes)
{
	uint8_t head[2 * VARINT_BYTES_MAX];
	size_t size = put_varint(head, field << 3 | FIELD_BYTES);

	size += put_varint(head + size, bytes.size);
	return buffer_append(out, bytes_of(head, size)) && buffer_append(out, bytes);
}

bool code_lease(struct buffer *out, const struct group_lease *lease)
{
	uint8_t *at = begin_part(out, GROUP_LEASES,
				 number_size(lease->id) + number_size(lease->ttl_seconds));

	if (at)
		put_number(put_number(at, LEASE_ID, lease->id), LEASE_TTL, lease->ttl_seconds);
	return at;
}

bool code_state(struct buffer *out, const struct group_state *state)
{
	uint8_t *at = begin_part(out, GROUP_STATES,
				 bytes_size(state->name) + bytes_size(state->value) +
					 number_size(state->is_deleted));

	if (!at)
		return false;
	at = put_bytes(put_bytes(at, STATE_NAME, state->name), STATE_VALUE, state->value);
	put_number(at, STATE_IS_DELETED, state->is_deleted);
	return true;
}

/* create_revision and version are left out where the other store finds them itself. */
bool code_row(struct buffer *out, const struct row *row)
{
	int64_t revision = row->rev >> REV_SUB_BITS, sub = row->rev & REV_SUB_MAX;
	size_t size = number_size(revision) + bytes_size(row->key) + bytes_size(row->value) +
		      bytes_size(row->meta) + number_size(row->lease) + number_size(row->flags) +
		      number_size(sub) + number_size(row->create_revision) +
		      number_size(row->version);
	uint8_t *at = begin_part(out, GROUP_ROWS, size);

	if (!at)
		return false;
	at = put_number(at, ROW_REVISION, revision);
	at = put_bytes(at, ROW_KEY, row->key);
	at = put_bytes(at, ROW_VALUE, row->value);
	at = put_bytes(at, ROW_META, row->meta);
	at = put_number(at, ROW_LEASE, row->lease);
	at = put_number(at, ROW_FLAGS, row->flags);
	at = put_number(at, ROW_SUB, sub);
	at = put_number(at, ROW_CREATED, row->create_revision);
	put_number(at, ROW_VERSION, row->version);
	return true;
}

bool code_group_rows(struct buffer *out, const struct store_group *group, size_t from)
{
	struct log_row row;

	for (size_t i = from; i < group->row_count; i++) {
		group->row(group, i, &row);
		if (!code_row(out, &(struct row){.rev = ROW_OF(row.revision, 0),
						 .key = row.key,
						 .lease = row.lease,
						 .flags = (row.tombstone ? ROW_TOMBSTONE : 0) |
							  (row.invisible ? ROW_INVISIBLE : 0) |
							  (row.merged ? ROW_MERGED : 0),
						 .meta = row.meta,
						 .value = row.value}))
			return false;
	}
	return true;
}

bool code_group(struct buffer *out, const struct store_group *group, size_t from)
{
	bool ok = code_number(out, GROUP_BEFORE, group->before) &&
		  code_number(out, GROUP_HEAD, group->head);

	if (ok && group->compacted != NEVER_COMPACTED)
		ok = code_number(out, GROUP_COMPACTED, group->compacted);
	if (ok && group->alarms_raised)
		ok = code_number(out, GROUP_RAISED, group->alarms_raised);
	if (ok && group->alarms_cleared)
		ok = code_number(out, GROUP_CLEARED, group->alarms_cleared);
	for (size_t i = 0; i < group->lease_count && ok; i++)
		ok = code_lease(out, &group->leases[i]);
	for (size_t i = 0; i < group->state_count && ok; i++)
		ok = code_state(out, &group->states[i]);
	return ok && code_group_rows(out, group, from);
}

/* --- in --------------------------------------------------------------------------------------- */

/* The next row of a message, and what is behind it; false at the end. */
static bool next_row(struct bytes *rest, struct bytes *ret_part)
{
	struct reader reader = reader_of(*rest);
	struct field field;

	while (reader_next(&reader, &field)) {
		if (field.number != GROUP_ROWS || field.type != FIELD_BYTES)
			continue;
		*ret_part = field.bytes;
		*rest = bytes_of(reader.at, (size_t)(reader.end - reader.at));
		return true;
	}
	return false;
}

static bool read_row(struct bytes part, struct row *ret_row)
{
	struct reader reader = reader_of(part);
	struct row row = {0};
	int64_t revision = 0, sub = 0;
	struct field field;

	while (reader_next(&reader, &field)) {
		switch (field.number) {
		case ROW_REVISION:
			revision = (int64_t)field.value;
			break;
		case ROW_KEY:
			row.key = field.bytes;
			break;
		case ROW_VALUE:
			row.value = field.bytes;
			break;
		case ROW_META:
			row.meta = field.bytes;
			break;
		case ROW_LEASE:
			row.lease = (int64_t)field.value;
			break;
		case ROW_FLAGS:
			row.flags = (unsigned)field.value;
			break;
		case ROW_SUB:
			sub = (int64_t)field.value;
			break;
		case ROW_CREATED:
			row.create_revision = (int64_t)field.value;
			break;
		case ROW_VERSION:
			row.version = (int64_t)field.value;
			break;
		default:
			break;
		}
	}
	row.rev = ROW_OF(revision, sub);
	*ret_row = row;
	return !reader.malformed && row.key.size && revision > 0 && revision <= REV_MAIN_MAX &&
	       sub >= 0 && sub <= REV_SUB_MAX;
}

enum err code_rows(struct bytes message, code_row_fn *fn, void *context)
{
	struct bytes part;
	struct row row;
	enum err e = ERR_OK;

	while (!e && next_row(&message, &part))
		e = read_row(part, &row) ? fn(context, &row) : ERR_MALFORMED;
	return e;
}

/* All parts were read once when they came, so nothing can be wrong with them. */
static void row_at(const struct store_group *group, size_t index, struct log_row *ret_row)
{
	struct group_in *in = (struct group_in *)(uintptr_t)group->rows;
	struct row row = {0};
	struct bytes part = {0};

	if (!index || index != in->next_row) {
		in->at_message = in->next_row = 0;
		in->rest = buffer_bytes(&in->messages[0]);
	}
	for (; in->next_row <= index; in->next_row++)
		while (!next_row(&in->rest, &part))
			in->rest = buffer_bytes(&in->messages[++in->at_message]);
	read_row(part, &row);
	*ret_row = (struct log_row){
		.revision = row.rev >> REV_SUB_BITS,
		.sub = row.rev & REV_SUB_MAX,
		.key = row.key,
		.value = row.value,
		.meta = row.meta,
		.create_revision = row.create_revision,
		.version = row.version,
		.lease = row.lease,
		.tombstone = row.flags & ROW_TOMBSTONE,
		.invisible = row.flags & ROW_INVISIBLE,
		.merged = row.flags & ROW_MERGED,
	};
}

void group_in_init(struct group_in *in)
{
	*in = (struct group_in){.group = {.compacted = NEVER_COMPACTED, .row = row_at}};
	in->group.rows = in;
}

void group_in_free(struct group_in *in)
{
	for (size_t i = 0; i < in->message_count; i++)
		buffer_fini(&in->messages[i]);
	free(in->messages);
	free(in->leases);
	free(in->states);
}

/* Room for one more; lists double from 8 on. */
static void *more(void *list, size_t count, size_t size)
{
	if (count && (count < 8 || count & (count - 1)))
		return list;
	return reallocarray(list, count ? 2 * count : 8, size);
}

static bool add_lease(struct group_in *in, struct bytes part)
{
	struct group_lease *list = more(in->leases, in->group.lease_count, sizeof(*list));
	struct reader reader = reader_of(part);
	struct group_lease lease = {0};
	struct field field;

	if (!list)
		return false;
	in->group.leases = in->leases = list;
	while (reader_next(&reader, &field)) {
		if (field.number == LEASE_ID)
			lease.id = (int64_t)field.value;
		else if (field.number == LEASE_TTL)
			lease.ttl_seconds = (int64_t)field.value;
	}
	list[in->group.lease_count++] = lease;
	return !reader.malformed;
}

static bool add_state(struct group_in *in, struct bytes part)
{
	struct group_state *list = more(in->states, in->group.state_count, sizeof(*list));
	struct reader reader = reader_of(part);
	struct group_state state = {0};
	struct field field;

	if (!list)
		return false;
	in->group.states = in->states = list;
	while (reader_next(&reader, &field)) {
		if (field.number == STATE_NAME)
			state.name = field.bytes;
		else if (field.number == STATE_VALUE)
			state.value = field.bytes;
		else if (field.number == STATE_IS_DELETED)
			state.is_deleted = field.value;
	}
	list[in->group.state_count++] = state;
	return !reader.malformed;
}

static bool add_row(struct group_in *in, struct bytes part)
{
	struct row row;

	in->group.row_count++;
	return read_row(part, &row);
}

static bool heed(struct group_in *in, const struct field *field)
{
	switch (field->number) {
	case GROUP_BEFORE:
		in->group.before = (int64_t)field->value;
		return true;
	case GROUP_HEAD:
		in->group.head = (int64_t)field->value;
		return true;
	case GROUP_COMPACTED:
		in->group.compacted = (int64_t)field->value;
		return true;
	case GROUP_RAISED:
		in->group.alarms_raised = (unsigned)field->value;
		return true;
	case GROUP_CLEARED:
		in->group.alarms_cleared = (unsigned)field->value;
		return true;
	case GROUP_LEASES:
		return add_lease(in, field->bytes);
	case GROUP_STATES:
		return add_state(in, field->bytes);
	case GROUP_ROWS:
		return add_row(in, field->bytes);
	case GROUP_LAST:
		in->is_last = true;
		return true;
	case GROUP_NUMBER:
		in->number = field->value;
		return true;
	case GROUP_BEHIND:
		in->behind = field->value;
		return true;
	default:
		return true;
	}
}

bool group_in_add(struct group_in *in, struct buffer *message)
{
	struct buffer *list = more(in->messages, in->message_count, sizeof(*list));
	struct reader reader = reader_of(buffer_bytes(message));
	struct field field;
	bool ok = list;

	if (!list) {
		buffer_fini(message);
		return false;
	}
	in->messages = list;
	list[in->message_count++] = *message;
	*message = BUFFER_INIT(0);
	while (ok && reader_next(&reader, &field))
		ok = heed(in, &field);
	return ok && !reader.malformed;
}

/* The first has rows alone, before the numbers, leases and records of the whole. */
bool group_in_join(struct group_in *in, struct group_in *next)
{
	struct store_group *group = &in->group;
	size_t rows = group->row_count + next->group.row_count;

	for (size_t i = 0; i < next->message_count; i++) {
		struct buffer *list = more(in->messages, in->message_count, sizeof(*list));

		if (!list)
			return false;
		in->messages = list;
		list[in->message_count++] = next->messages[i];
		next->messages[i] = BUFFER_INIT(0);
	}
	assert(!in->leases && !in->states);
	next->group.rows = group->rows;
	next->group.go_on = group->go_on;
	*group = next->group;
	group->row_count = rows;
	in->leases = next->leases;
	in->states = next->states;
	next->leases = NULL;
	next->states = NULL;
	return true;
}
