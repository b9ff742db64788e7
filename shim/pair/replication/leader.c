/* SPDX-License-Identifier: Apache-2.0 */
/* lead.c - what the leader says: each group to who follows, and terms. */
#include "shim/pair/joining.h"

#include "shim/base/log.h"

#include <openssl/rand.h>
#include <stdlib.h>

#define OUT_KEPT_BYTES (1024 * 1024)
#define KEPT_REVISIONS 65536 /* for a box that is away, as for a hub */

/* --- terms ------------------------------------------------------------------------------------ */

bool lead_has_term(const struct stream *stream, const struct store_group *group)
{
	(void)stream;
	for (size_t i = 0; i < group->state_count; i++)
		if (bytes_equal(group->states[i].name, TERMS_NAME))
			return true;
	return false;
}

struct term_order {
	struct op op;
	struct stream *stream;
};

/* All rows of the group in which this runs belong to the term. */
static enum err write_term(struct apply *apply, void *context)
{
	struct stream *stream = context;
	struct buffer record = BUFFER_INIT(64 * 1024);
	struct terms terms = {0};
	struct term term = {.box = stream->config.box, .began = store_head(stream->store) + 1};
	struct term strange = {
		.box = stream->config.box, .began = stream->strange, .is_after_restart = true};
	struct bytes value;
	bool found = false;
	enum err e = apply_get_state(apply, TERMS_NAME, &found, &value);

	if (!e && found && !terms_read(value, &terms))
		e = fault(ERR_DAMAGED, "cannot decode the leadership history");
	if (!e && (RAND_bytes((uint8_t *)&term.mark, sizeof(term.mark)) != 1 ||
		   RAND_bytes((uint8_t *)&strange.mark, sizeof(strange.mark)) != 1))
		e = fault(ERR_STORAGE, "cannot generate a random number");
	pthread_mutex_lock(&stream->lock);
	term.turn = stream->turn;
	term.is_after_restart = !stream->is_continuous;
	pthread_mutex_unlock(&stream->lock);
	if (terms_lack(&terms, strange.began))
		terms_add(&terms, &strange);
	terms_add(&terms, &term);
	if (!e && !terms_write(&terms, &record))
		e = fault(ERR_NOMEM, "the leadership history");
	if (!e)
		e = apply_set_state(apply, TERMS_NAME, buffer_bytes(&record));
	buffer_fini(&record);
	return e;
}

/* A disk that has no room would be asked again and again: there the next write begins it. */
static void on_term_written(struct op *op)
{
	struct term_order *order = container_of(op, struct term_order, op);
	struct stream *stream = order->stream;
	enum err e = op->err;

	free(order);
	pthread_mutex_lock(&stream->lock);
	stream->is_beginning = false;
	if (e == ERR_NOT_LEADER)
		lead_begin_term(stream);
	pthread_mutex_unlock(&stream->lock);
}

void lead_begin_term(struct stream *stream)
{
	struct term_order *order;

	if (!stream->owes_term || !stream_leads(stream) || stream->is_beginning)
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

static struct buffer *empty_out(struct stream *stream)
{
	if (stream->out.capacity > OUT_KEPT_BYTES)
		buffer_fini(&stream->out);
	stream->out.size = 0;
	return &stream->out;
}

/* Whether the other has begun with the group. */
static bool has_begun(const struct stream *stream, const struct store_group *group)
{
	return group->told && stream->begun && stream->begun_in == stream->session;
}

static bool encode(struct stream *stream, const struct store_group *group)
{
	struct buffer *out = empty_out(stream);

	if (!has_begun(stream, group))
		return code_group(out, group, 0) &&
		       code_number(out, SAYS_NUMBER, (int64_t)++stream->shipped);
	return code_group(out, group, group->told) &&
	       code_number(out, SAYS_BEHIND, (int64_t)group->told) &&
	       code_number(out, SAYS_NUMBER, (int64_t)stream->begun);
}

static bool encode_rows(struct stream *stream, const struct store_group *group)
{
	struct buffer *out = empty_out(stream);

	return code_number(out, SAYS_BEHIND, (int64_t)group->told) &&
	       code_number(out, SAYS_GROUP, group->before) &&
	       code_number(out, SAYS_NUMBER, (int64_t)stream->begun) &&
	       code_group_rows(out, group, group->told);
}

/* What it cannot have early it gets with the rest. */
void lead_ship_rows(struct stream *stream, const struct store_group *group)
{
	if (!group->told) {
		bool may = stream_leads(stream) && stream->session && stream->waits &&
			   stream->begins_early && !stream->has_doubt && !stream->owes_term;

		stream->begun = may ? ++stream->shipped : 0;
		stream->begun_in = stream->session;
		stream->begun_bytes = 0;
	} else if (!has_begun(stream, group)) {
		stream->begun = 0;
	}
	if (!stream->begun)
		return;
	if (!encode_rows(stream, group) ||
	    stream_send(stream, stream->session, buffer_bytes(&stream->out))) {
		stream->begun = 0;
		return;
	}
	stream->begun_bytes += stream->out.size;
	stream->owes_settled = false; /* it has `before` */
}

/* Who was never promised anything may miss a group, and is told to look where it stands. */
static enum err not_shipped(struct stream *stream, enum err e)
{
	if (stream->waits)
		return e == ERR_REQUEST_TOO_LARGE ? e : ERR_AGAIN;
	stream->session = 0;
	stream->must_say_again = true;
	return ERR_OK;
}

enum err lead_ship(struct stream *stream, const struct store_group *group)
{
	enum err e;

	if (!stream->session)
		return stream->role == PAIR_ALONE && !stream->waits ? ERR_OK : ERR_AGAIN;
	if (!encode(stream, group))
		return not_shipped(stream, ERR_REQUEST_TOO_LARGE);
	e = stream_send(stream, stream->session, buffer_bytes(&stream->out));
	if (e)
		return not_shipped(stream, e);
	stream->is_shipped = true;
	stream->shipped_in = stream->session;
	stream->owes_settled = false;
	stream->group_bytes =
		stream->out.size + (has_begun(stream, group) ? stream->begun_bytes : 0);
	return ERR_OK;
}

void lead_keep_rows(struct stream *stream)
{
	int64_t least = stream->answered - KEPT_REVISIONS;

	if (stream->joining && joining_reads(stream->joining))
		return;
	if (stream->is_in_step)
		stream->kept = stream->other_has;
	else if (stream->kept < least)
		stream->kept = least;
	store_hold_move(stream->hold, stream->kept);
}

void lead_stored(struct stream *stream)
{
	stream->settled_groups += stream->is_shipped;
	if (stream->is_shipped && stream->shipped_in == stream->session)
		stream->must_do = stream->shipped;
	lead_keep_rows(stream);
	if (stream->joining)
		joining_offer(stream->joining);
}

/* --- what the other says ---------------------------------------------------------------------- */

/* Its first word comes when it has taken all that it lacked.  From then on it is waited for, and
 * once it has what was answered before, too, it is in step. */
static void heed_have(struct stream *stream, uint64_t session, int64_t head, struct reader *rest)
{
	struct field field;

	pthread_mutex_lock(&stream->lock);
	if (session == stream->session) {
		if (head > stream->other_has)
			stream->other_has = head;
		if (reader_next(rest, &field) && field.number == SAYS_NUMBER)
			stream->other_done = field.value;
		stream->waits = true;
		if (!stream->is_in_step && stream->other_has >= stream->answered &&
		    stream->other_done >= stream->must_do) {
			stream->is_in_step = true;
			stream->news.is_in_step = true;
			stream_tell(stream);
		}
	}
	pthread_mutex_unlock(&stream->lock);
	pthread_cond_broadcast(&stream->changed); /* under the lock the writer would wait again */
}

static void heed_place(struct stream *stream, uint64_t session, struct bytes bytes)
{
	Kedge__Stream__PairPlace *place =
		kedge__stream__pair_place__unpack(NULL, bytes.size, bytes.data);

	if (!place)
		return;
	lead_stop(stream);
	pthread_mutex_lock(&stream->lock);
	stream->begins_early = place->begins_early;
	pthread_mutex_unlock(&stream->lock);
	joining_start(stream, session, place);
	kedge__stream__pair_place__free_unpacked(place, NULL);
}

void lead_heed(struct stream *stream, uint64_t session, const struct field *field,
	       struct reader *rest)
{
	if (field->number == SAYS_HAVE)
		heed_have(stream, session, (int64_t)field->value, rest);
	else if (field->number == SAYS_TAKEN && stream->joining)
		joining_taken(stream->joining, field->value);
	else if (field->number == SAYS_PLACE)
		heed_place(stream, session, field->bytes);
}

void lead_stop(struct stream *stream)
{
	struct joining *joining;

	pthread_mutex_lock(&stream->lock);
	joining = stream->joining;
	stream->joining = NULL;
	stream->session = 0;
	stream->waits = false;
	stream->is_in_step = false;
	stream->must_say_again = false;
	stream->owes_settled = false;
	stream->other_has = -1;
	stream->other_done = stream->must_do = 0;
	pthread_cond_broadcast(&stream->changed);
	pthread_mutex_unlock(&stream->lock);
	joining_stop(joining);
}
