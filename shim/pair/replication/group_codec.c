/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/replication/group_codec.h"

#include "api/reader.h"
#include "api/writer.h"

#include <stdlib.h>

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
	GROUP_BEHIND = 18,
	GROUP_IS_DEFERRED = 19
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

/* --- encoding --------------------------------------------------------------------------------- */

/* Appends the tag and size of a nested message, and returns the space for it; NULL: no memory. */
static uint8_t *begin_part(struct buffer *out, unsigned field, size_t size)
{
	uint8_t *at;

	if (!buffer_reserve(out, 1 + PB_VARINT_BYTES_MAX + size))
		return NULL;
	at = pb_put_message(buffer_end(out), field, size);
	out->size += (size_t)(at - buffer_end(out)) + size;
	return at;
}

bool encode_number_field(struct buffer *out, uint32_t field, int64_t number)
{
	uint8_t bytes[2 * PB_VARINT_BYTES_MAX];
	uint8_t *end =
		pb_put_varint(pb_put_varint(bytes, pb_tag(field, FIELD_VARINT)), (uint64_t)number);
	size_t size = (size_t)(end - bytes);

	return buffer_append(out, bytes_of(bytes, size));
}

bool encode_bytes_field(struct buffer *out, uint32_t field, struct bytes bytes)
{
	uint8_t head[2 * PB_VARINT_BYTES_MAX];
	size_t size = (size_t)(pb_put_message(head, field, bytes.size) - head);

	return buffer_append(out, bytes_of(head, size)) && buffer_append(out, bytes);
}

bool group_encode_lease(struct buffer *out, const struct group_lease *lease)
{
	uint8_t *at = begin_part(out, GROUP_LEASES,
				 pb_int_size(LEASE_ID, lease->id) +
					 pb_int_size(LEASE_TTL, lease->ttl_seconds));

	if (at)
		pb_put_int(pb_put_int(at, LEASE_ID, lease->id), LEASE_TTL, lease->ttl_seconds);
	return at;
}

bool group_encode_state(struct buffer *out, const struct group_state *state)
{
	uint8_t *at = begin_part(out, GROUP_STATES,
				 pb_bytes_size(STATE_NAME, state->name) +
					 pb_bytes_size(STATE_VALUE, state->value) +
					 pb_int_size(STATE_IS_DELETED, state->is_deleted));

	if (!at)
		return false;
	at = pb_put_bytes(pb_put_bytes(at, STATE_NAME, state->name), STATE_VALUE, state->value);
	pb_put_int(at, STATE_IS_DELETED, state->is_deleted);
	return true;
}

/* create_revision and version are zero, and thus omitted, if the follower derives them itself. */
bool group_encode_row(struct buffer *out, const struct row *row)
{
	int64_t revision = row->rev >> REV_SUB_BITS, sub = row->rev & REV_SUB_MAX;
	size_t size = pb_int_size(ROW_REVISION, revision) + pb_bytes_size(ROW_KEY, row->key) +
		      pb_bytes_size(ROW_VALUE, row->value) + pb_bytes_size(ROW_META, row->meta) +
		      pb_int_size(ROW_LEASE, row->lease) + pb_int_size(ROW_FLAGS, row->flags) +
		      pb_int_size(ROW_SUB, sub) + pb_int_size(ROW_CREATED, row->create_revision) +
		      pb_int_size(ROW_VERSION, row->version);
	uint8_t *at = begin_part(out, GROUP_ROWS, size);

	if (!at)
		return false;
	at = pb_put_int(at, ROW_REVISION, revision);
	at = pb_put_bytes(at, ROW_KEY, row->key);
	at = pb_put_bytes(at, ROW_VALUE, row->value);
	at = pb_put_bytes(at, ROW_META, row->meta);
	at = pb_put_int(at, ROW_LEASE, row->lease);
	at = pb_put_int(at, ROW_FLAGS, row->flags);
	at = pb_put_int(at, ROW_SUB, sub);
	at = pb_put_int(at, ROW_CREATED, row->create_revision);
	pb_put_int(at, ROW_VERSION, row->version);
	return true;
}

bool group_encode_rows(struct buffer *out, const struct store_group *group, size_t from)
{
	struct log_row row;

	for (size_t i = from; i < group->row_count; i++) {
		group->row(group, i, &row);
		if (!group_encode_row(out,
				      &(struct row){.rev = ROW_OF(row.revision, 0),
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

bool group_encode(struct buffer *out, const struct store_group *group, size_t from)
{
	bool ok = encode_number_field(out, GROUP_BEFORE, group->before) &&
		  encode_number_field(out, GROUP_HEAD, group->head);

	if (ok && group->compacted != NEVER_COMPACTED)
		ok = encode_number_field(out, GROUP_COMPACTED, group->compacted);
	if (ok && group->is_deferred)
		ok = encode_number_field(out, GROUP_IS_DEFERRED, 1);
	if (ok && group->alarms_raised)
		ok = encode_number_field(out, GROUP_RAISED, group->alarms_raised);
	if (ok && group->alarms_cleared)
		ok = encode_number_field(out, GROUP_CLEARED, group->alarms_cleared);
	for (size_t i = 0; i < group->lease_count && ok; i++)
		ok = group_encode_lease(out, &group->leases[i]);
	for (size_t i = 0; i < group->state_count && ok; i++)
		ok = group_encode_state(out, &group->states[i]);
	return ok && group_encode_rows(out, group, from);
}

/* --- decoding --------------------------------------------------------------------------------- */

/* Finds the next row, and advances `rest` past it.  False: there is none. */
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
	if (reader.malformed || !row.key.size || revision <= 0 || revision > REV_MAIN_MAX ||
	    sub < 0 || sub > REV_SUB_MAX)
		return false;
	row.rev = ROW_OF(revision, sub);
	*ret_row = row;
	return true;
}

enum err group_decode_rows(struct bytes message, group_row_fn *fn, void *context)
{
	struct bytes part;
	struct row row;
	enum err e = ERR_OK;

	while (!e && next_row(&message, &part))
		e = read_row(part, &row) ? fn(context, &row) : ERR_MALFORMED;
	return e;
}

/* group_in_add() has validated every row, so decoding cannot fail here. */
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

/* Makes room for one more element.  The capacity starts at 8 and doubles. */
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

static bool handle(struct group_in *in, const struct field *field)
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
	case GROUP_IS_DEFERRED:
		in->group.is_deferred = field->value;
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
		ok = handle(in, &field);
	return ok && !reader.malformed;
}

/* The earlier messages may have only rows.  The last one has the group's numbers, leases and
 * records. */
bool group_in_join(struct group_in *in, struct group_in *next)
{
	struct store_group *group = &in->group;
	size_t rows = group->row_count + next->group.row_count;

	if (in->leases || in->states)
		return false;
	for (size_t i = 0; i < next->message_count; i++) {
		struct buffer *list = more(in->messages, in->message_count, sizeof(*list));

		if (!list)
			return false;
		in->messages = list;
		list[in->message_count++] = next->messages[i];
		next->messages[i] = BUFFER_INIT(0);
	}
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
