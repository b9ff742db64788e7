/* SPDX-License-Identifier: Apache-2.0 */
/* leader.c - begins terms, sends each group to the follower, and handles the follower's replies. */
#include "shim/pair/replication/catchup_send.h"

#include "shim/base/log.h"
#include "shim/pair/mistakes.h"

#include <openssl/rand.h>
#include <stdlib.h>

#define OUT_KEPT_BYTES (1024 * 1024)
#define KEPT_REVISIONS 65536 /* kept for a disconnected peer, as for a hub */

/* --- terms ------------------------------------------------------------------------------------ */

bool leader_has_term(const struct replication *stream, const struct store_group *group)
{
	(void)stream;
	for (size_t i = 0; i < group->state_count; i++)
		if (bytes_equal(group->states[i].name, TERMS_NAME))
			return true;
	return false;
}

struct term_order {
	struct op op;
	struct replication *stream;
};

/* All rows of the group in which this op runs belong to the new term. */
static enum err write_term(struct apply *apply, void *context)
{
	struct replication *stream = context;
	struct buffer record = BUFFER_INIT(64 * 1024);
	struct terms terms = {0};
	struct term term = {.member = stream->config.member,
			    .began = store_head(stream->store) + 1};
	struct term foreign_from = {.member = stream->config.member,
				    .began = stream->foreign_from,
				    .is_after_restart = true};
	struct bytes value;
	bool found = false;
	enum err e = apply_get_state(apply, TERMS_NAME, &found, &value);

	if (!e && found && !terms_read(value, &terms))
		e = fault(ERR_DAMAGED, "cannot decode the leadership history");
	if (!e && (RAND_bytes((uint8_t *)&term.mark, sizeof(term.mark)) != 1 ||
		   RAND_bytes((uint8_t *)&foreign_from.mark, sizeof(foreign_from.mark)) != 1))
		e = fault(ERR_STORAGE, "cannot generate a random number");
	pthread_mutex_lock(&stream->lock);
	term.epoch = stream->epoch;
	term.is_after_restart = !stream->is_continuous;
	pthread_mutex_unlock(&stream->lock);
	if (terms_lack(&terms, foreign_from.began))
		terms_add(&terms, &foreign_from);
	terms_add(&terms, &term);
	if (!e && !terms_write(&terms, &record))
		e = fault(ERR_NOMEM, "the leadership history");
	if (!e)
		e = apply_set_state(apply, TERMS_NAME, buffer_bytes(&record));
	buffer_fini(&record);
	return e;
}

/* Retries only after ERR_NOT_LEADER. A full disk would fail again at once, so after other errors
 * the next client write begins the term. */
static void on_term_written(struct op *op)
{
	struct term_order *order = container_of(op, struct term_order, op);
	struct replication *stream = order->stream;
	enum err e = op->err;

	free(order);
	pthread_mutex_lock(&stream->lock);
	pair_assert(stream->is_beginning);
	stream->is_beginning = false;
	if (e == ERR_NOT_LEADER)
		leader_begin_term(stream);
	pthread_mutex_unlock(&stream->lock);
}

void leader_begin_term(struct replication *stream)
{
	struct term_order *order;

	if (!stream->owes_term || !replication_leads(stream) || stream->is_beginning)
		return;
	order = calloc(1, sizeof(*order));
	if (!order) {
		fault(ERR_NOMEM, "starting a leadership term");
		return;
	}
	order->stream = stream;
	order->op.kind = OP_APPLY;
	order->op.in.apply.fn = write_term;
	order->op.in.apply.context = stream;
	order->op.on_done = on_term_written;
	stream->is_beginning = !store_submit(stream->store, &order->op);
	if (!stream->is_beginning)
		free(order);
}

/* --- groups ----------------------------------------------------------------------------------- */

/* A follower defers only what the leader has deferred.  If a leader becomes degraded after this
 * answer, it refuses the group, because the record of its new term must come first.  The answer
 * also makes the store reserve revisions, so in both roles the peer must have the option. */
bool leader_may_defer(void *context)
{
	struct replication *stream = context;
	bool may;

	pthread_mutex_lock(&stream->lock);
	may = (replication_follows(stream) || stream->role == PAIR_LEADER) && stream->session &&
	      stream->defers_in == stream->session;
	pthread_mutex_unlock(&stream->lock);
	return may;
}

static struct buffer *empty_out(struct replication *stream)
{
	if (stream->out.capacity > OUT_KEPT_BYTES)
		buffer_fini(&stream->out);
	stream->out.size = 0;
	return &stream->out;
}

/* Whether the follower has received early rows of the group. */
static bool has_begun(const struct replication *stream, const struct store_group *group)
{
	return group->told && stream->begun && stream->begun_in == stream->session;
}

static bool encode(struct replication *stream, const struct store_group *group)
{
	struct buffer *out = empty_out(stream);

	if (!has_begun(stream, group))
		return group_encode(out, group, 0) &&
		       encode_number_field(out, STREAM_FIELD_NUMBER, (int64_t)++stream->shipped);
	return group_encode(out, group, group->told) &&
	       encode_number_field(out, STREAM_FIELD_ROWS_BEFORE, (int64_t)group->told) &&
	       encode_number_field(out, STREAM_FIELD_NUMBER, (int64_t)stream->begun);
}

static bool encode_rows(struct replication *stream, const struct store_group *group)
{
	struct buffer *out = empty_out(stream);

	return encode_number_field(out, STREAM_FIELD_ROWS_BEFORE, (int64_t)group->told) &&
	       encode_number_field(out, STREAM_FIELD_GROUP, group->before) &&
	       encode_number_field(out, STREAM_FIELD_NUMBER, (int64_t)stream->begun) &&
	       group_encode_rows(out, group, group->told);
}

/* Rows that cannot be sent early are sent with the whole group. */
void leader_ship_rows(struct replication *stream, const struct store_group *group)
{
	if (!group->told) {
		bool may = replication_leads(stream) && stream->session && stream->waits &&
			   stream->begins_early && !stream->has_doubt && !stream->owes_term;

		stream->begun = may ? ++stream->shipped : 0;
		stream->begun_in = stream->session;
	} else if (!has_begun(stream, group)) {
		stream->begun = 0;
	}
	if (!stream->begun)
		return;
	if (!encode_rows(stream, group) ||
	    replication_send(stream, stream->session, buffer_bytes(&stream->out))) {
		stream->begun = 0;
		return;
	}
	stream->owes_settled = false; /* the message's `before` implies it */
}

/* A peer for which commits do not wait yet may miss a group.  It is asked to send its position
 * again. */
static enum err not_shipped(struct replication *stream, enum err e)
{
	if (stream->waits)
		return e == ERR_REQUEST_TOO_LARGE ? e : ERR_AGAIN;
	stream->session = 0;
	stream->must_request_position = true;
	return ERR_OK;
}

enum err leader_ship(struct replication *stream, const struct store_group *group)
{
	enum err e;

	pair_assert(replication_leads(stream) && !stream->has_doubt);
	/* A single member's memory is never enough. */
	pair_assert(!group->is_deferred || stream->role == PAIR_LEADER);
	/* Every write belongs to a term. */
	pair_assert(!stream->owes_term || leader_has_term(stream, group));
	if (!stream->session)
		return stream->role == PAIR_DEGRADED && !stream->waits ? ERR_OK : ERR_AGAIN;
	if (!encode(stream, group))
		return not_shipped(stream, ERR_REQUEST_TOO_LARGE);
	e = replication_send(stream, stream->session, buffer_bytes(&stream->out));
	if (e)
		return not_shipped(stream, e);
	stream->is_shipped = true;
	stream->shipped_in = stream->session;
	stream->owes_settled = false;
	return ERR_OK;
}

void leader_keep_rows(struct replication *stream)
{
	/* A full copy for an absent peer costs less than a store that refuses writes. */
	int64_t kept_revisions = store_is_short_of_quota(stream->store) ? 0 : KEPT_REVISIONS;
	int64_t least = stream->answered - kept_revisions;

	pair_assert(stream->waits || !stream->is_caught_up);
	if (stream->catchup && catchup_reads(stream->catchup))
		return;
	if (stream->is_caught_up)
		stream->kept = stream->other_has;
	else if (stream->kept < least)
		stream->kept = least;
	store_hold_prefer(stream->hold, stream->kept);
}

void leader_stored(struct replication *stream)
{
	pair_assert(replication_leads(stream) && stream->answered == stream->disk_head);
	stream->settled_groups += stream->is_shipped;
	if (stream->is_shipped && stream->shipped_in == stream->session)
		stream->must_do = stream->shipped;
	leader_keep_rows(stream);
	if (stream->catchup && !stream->is_deferred)
		catchup_offer(stream->catchup);
}

/* --- messages from the follower --------------------------------------------------------------- */

/* The follower's first confirmation means that it has applied the catch-up data.  From then on,
 * each commit waits for it.  It has caught up when it also has all groups that were acknowledged in
 * between. */
static void handle_have(struct replication *stream, uint64_t session, int64_t head,
			struct reader *rest)
{
	struct field field;

	pthread_mutex_lock(&stream->lock);
	if (session == stream->session) {
		if (head > stream->other_has)
			stream->other_has = head;
		if (reader_next(rest, &field) && field.number == STREAM_FIELD_NUMBER)
			stream->other_done = field.value;
		stream->waits = true;
		if (!stream->is_caught_up && stream->other_has >= stream->answered &&
		    stream->other_done >= stream->must_do) {
			stream->is_caught_up = true;
			stream->events.is_caught_up = true;
			replication_notify(stream);
		}
	}
	pthread_mutex_unlock(&stream->lock);
	pthread_cond_broadcast(&stream->changed); /* outside the lock, which the writer needs */
}

static void handle_position(struct replication *stream, uint64_t session, struct bytes bytes)
{
	Kedge__Stream__PairPosition *position =
		kedge__stream__pair_position__unpack(NULL, bytes.size, bytes.data);

	if (!position)
		return;
	leader_stop(stream);
	pthread_mutex_lock(&stream->lock);
	stream->begins_early = position->begins_early;
	pthread_mutex_unlock(&stream->lock);
	catchup_start(stream, session, position);
	kedge__stream__pair_position__free_unpacked(position, NULL);
}

/* Ends the transfer, which would keep old rows from being swept for as long as the peer waits. */
static void handle_declined(struct replication *stream)
{
	leader_stop(stream);
	pthread_mutex_lock(&stream->lock);
	stream->is_declined = true;
	pthread_mutex_unlock(&stream->lock);
}

void replication_handle_defers(struct replication *stream, uint64_t session)
{
	pthread_mutex_lock(&stream->lock);
	stream->defers_in = session;
	if (replication_leads(stream) && store_defers(stream->store))
		replication_send_number(stream, session, STREAM_FIELD_DEFERS, 1);
	pthread_mutex_unlock(&stream->lock);
}

void leader_handle(struct replication *stream, uint64_t session, const struct field *field,
		   struct reader *rest)
{
	if (field->number == STREAM_FIELD_HAVE)
		handle_have(stream, session, (int64_t)field->value, rest);
	else if (field->number == STREAM_FIELD_TAKEN && stream->catchup)
		catchup_taken(stream->catchup, field->value);
	else if (field->number == STREAM_FIELD_POSITION)
		handle_position(stream, session, field->bytes);
	else if (field->number == STREAM_FIELD_DECLINED && stream->role == PAIR_DEGRADED)
		handle_declined(stream);
	else if (field->number == STREAM_FIELD_DEFERS)
		replication_handle_defers(stream, session);
}

void leader_stop(struct replication *stream)
{
	struct catchup *catchup;

	pthread_mutex_lock(&stream->lock);
	catchup = stream->catchup;
	stream->catchup = NULL;
	stream->session = 0;
	stream->waits = false;
	stream->is_caught_up = false;
	stream->is_declined = false;
	stream->must_request_position = false;
	stream->owes_settled = false;
	stream->other_has = -1;
	stream->other_done = stream->must_do = 0;
	pthread_cond_broadcast(&stream->changed);
	pthread_mutex_unlock(&stream->lock);
	catchup_stop(catchup);
}
