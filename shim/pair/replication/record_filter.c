/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/replication/record_filter.h"

#include "shim/base/limits.h"
#include "shim/pair/replication/replication_internal.h"

struct part_scan {
	struct record_filter *filter;
	struct group_in in;
	size_t next; /* the first record of `in` that has not been compared */
	struct buffer *out;
	enum err e;
};

/* The local value counts too, which limits how much one part reads. */
static void keep(struct part_scan *scan, const struct group_state *state, size_t own_bytes)
{
	size_t value_bytes = state->value.size > own_bytes ? state->value.size : own_bytes;

	scan->filter->bytes += (int64_t)(sizeof(*state) + state->name.size + value_bytes);
	if (scan->filter->bytes > REPLICATION_CATCH_UP_BYTES)
		scan->e = ERR_REQUEST_TOO_LARGE;
	else if (!group_encode_state(scan->out, state))
		scan->e = ERR_NOMEM;
}

static bool visit_own(void *context, struct bytes name, struct bytes value)
{
	struct part_scan *scan = context;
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
	return !scan->e;
}

/* A part covers the names up to its last record.  The last part covers all that remain. */
static enum err compare_records(struct part_scan *scan, struct store_reader *reader)
{
	struct buffer end = BUFFER_INIT(STATE_NAME_BYTES_MAX + 1);
	size_t count = scan->in.group.state_count;
	enum err e = ERR_NOMEM;

	if (!count && !scan->in.is_last)
		return ERR_OK;
	if (scan->in.is_last || (buffer_append(&end, scan->in.states[count - 1].name) &&
				 buffer_append(&end, BYTES_LITERAL("\0"))))
		e = store_state_scan(reader, buffer_bytes(&scan->filter->next), buffer_bytes(&end),
				     visit_own, scan);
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

enum err record_filter_part(struct record_filter *filter, struct store_reader *reader,
			    struct buffer *part)
{
	struct part_scan scan = {.filter = filter, .out = part};
	enum err e = ERR_NOMEM;

	group_in_init(&scan.in);
	if (group_in_add(&scan.in, part)) {
		*part = BUFFER_INIT(TRANSPORT_MESSAGE_BYTES_MAX);
		e = compare_records(&scan, reader);
	}
	if (!e)
		e = copy_rest(&scan.in, part);
	group_in_free(&scan.in);
	return e;
}

void record_filter_fini(struct record_filter *filter)
{
	buffer_fini(&filter->next);
}
