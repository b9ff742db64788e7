/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/replication/record_filter.h"

#include "shim/base/limits.h"
#include "shim/pair/replication/replication_internal.h"

#include <stdlib.h>

struct filtered_part {
	struct filtered_part *later;
	struct record_filter *filter;
	uint64_t number;
	struct group_in in;
	size_t next; /* the first record of `in` that has not been compared */
	struct buffer out;
	int64_t until_ns;     /* the end of the current slice */
	struct buffer resume; /* the name at which the next slice begins */
	enum err e;
};

static bool set_after(struct buffer *buffer, struct bytes name)
{
	*buffer = BUFFER_INIT(STATE_NAME_BYTES_MAX + 1);
	return buffer_append(buffer, name) && buffer_append(buffer, BYTES_LITERAL("\0"));
}

/* The local value counts too, which limits how much one part reads. */
static void keep(struct filtered_part *scan, const struct group_state *state, size_t own_bytes)
{
	size_t value_bytes = state->value.size > own_bytes ? state->value.size : own_bytes;

	scan->filter->bytes += (int64_t)(sizeof(*state) + state->name.size + value_bytes);
	if (scan->filter->bytes > REPLICATION_CATCH_UP_BYTES)
		scan->e = ERR_REQUEST_TOO_LARGE;
	else if (!group_encode_state(&scan->out, state))
		scan->e = ERR_NOMEM;
}

static bool visit_own(void *context, struct bytes name, struct bytes value)
{
	struct filtered_part *scan = context;
	const struct group_state *states = scan->in.states;
	size_t count = scan->in.group.state_count;

	while (scan->next < count && bytes_compare(states[scan->next].name, name) < 0)
		keep(scan, &states[scan->next++], 0);
	if (scan->next == count || !bytes_equal(states[scan->next].name, name))
		keep(scan, &(struct group_state){.name = name, .is_deleted = true}, value.size);
	else if (bytes_equal(states[scan->next].value, value))
		scan->next++;
	else
		keep(scan, &states[scan->next++], value.size);
	if (!scan->e && clock_now_ns(&clock_system) >= scan->until_ns)
		scan->e = set_after(&scan->resume, name) ? ERR_AGAIN : ERR_NOMEM;
	return !scan->e;
}

/* A part covers the names up to its last record.  The last part covers all that remain. */
static enum err compare_records(struct filtered_part *scan, struct store_reader *reader)
{
	struct buffer end = BUFFER_INIT(STATE_NAME_BYTES_MAX + 1);
	size_t count = scan->in.group.state_count;
	enum err e = ERR_NOMEM;

	if (!count && !scan->in.is_last)
		return ERR_OK;
	if (scan->in.is_last || set_after(&end, scan->in.states[count - 1].name))
		e = store_state_scan(reader, buffer_bytes(&scan->filter->next), buffer_bytes(&end),
				     visit_own, scan);
	if (scan->e == ERR_AGAIN) {
		buffer_fini(&end);
		end = scan->resume;
	} else {
		buffer_fini(&scan->resume);
	}
	scan->resume = BUFFER_INIT(0);
	buffer_fini(&scan->filter->next);
	scan->filter->next = end;
	while (!e && !scan->e && scan->next < count)
		keep(scan, &scan->in.states[scan->next++], 0);
	return e ? e : scan->e;
}

static enum err copy_row(void *context, const struct row *row)
{
	return group_encode_row(context, row) ? ERR_OK : ERR_NOMEM;
}

static enum err copy_rest(const struct group_in *in, struct buffer *out)
{
	bool ok = !in->is_last || encode_number_field(out, STREAM_FIELD_LAST, 1);

	for (size_t i = 0; i < in->group.lease_count && ok; i++)
		ok = group_encode_lease(out, &in->leases[i]);
	return ok ? group_decode_rows(buffer_bytes(&in->messages[0]), copy_row, out) : ERR_NOMEM;
}

static void drop_first(struct record_filter *filter)
{
	struct filtered_part *part = filter->first;

	filter->first = part->later;
	group_in_free(&part->in);
	buffer_fini(&part->out);
	free(part);
}

enum err record_filter_add(struct record_filter *filter, uint64_t number, struct buffer *message)
{
	struct filtered_part *part = calloc(1, sizeof(*part));

	if (!part)
		return fault(ERR_NOMEM, "a part of the leader's data");
	part->filter = filter;
	part->number = number;
	part->out = BUFFER_INIT(TRANSPORT_MESSAGE_BYTES_MAX);
	group_in_init(&part->in);
	if (filter->first)
		filter->last->later = part;
	else
		filter->first = part;
	filter->last = part;
	return group_in_add(&part->in, message) ? ERR_OK : ERR_NOMEM;
}

enum err record_filter_next(struct record_filter *filter, struct store_reader *reader,
			    int64_t until_ns, uint64_t *ret_number, struct buffer *ret_part)
{
	struct filtered_part *part = filter->first;
	enum err e;

	part->until_ns = until_ns;
	part->e = ERR_OK;
	e = compare_records(part, reader);
	if (!e)
		e = copy_rest(&part->in, &part->out);
	if (e)
		return e;
	*ret_number = part->number;
	*ret_part = part->out;
	part->out = BUFFER_INIT(0);
	drop_first(filter);
	return ERR_OK;
}

void record_filter_fini(struct record_filter *filter)
{
	while (filter->first)
		drop_first(filter);
	buffer_fini(&filter->next);
}
