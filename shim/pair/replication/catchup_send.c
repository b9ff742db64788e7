/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/joining.h"

#include "shim/base/log.h"
#include "shim/pair/mistakes.h"

#include <stdlib.h>

#define TRY_AGAIN_NS (10 * NS_PER_SECOND)

struct joining {
	struct stream *stream;
	uint64_t session;
	uint64_t cluster_id; /* of the other, like the next three */
	int64_t head;
	int64_t compacted;
	struct terms terms;
	struct store_reader *reader;
	pthread_t thread;
	bool has_thread;
	bool is_copy;
	int64_t before; /* the newest common revision */
	struct moment moment;
	struct buffer part;
	uint64_t number; /* of the part */

	/* Under the stream's lock. */
	bool is_over;
	bool wants_moment;
	bool has_moment;
	bool has_read; /* all that it needs */
	enum err failed;
	uint64_t taken;
};

/* --- the moment ------------------------------------------------------------------------------- */

void joining_offer(struct joining *joining)
{
	struct stream *stream = joining->stream;

	if (!joining->wants_moment || stream->role != PAIR_ALONE)
		return;
	joining->wants_moment = false;
	joining->failed = moment_hold(joining->reader);
	joining->has_moment = true;
	if (!joining->failed && !joining->is_copy)
		stream->session = joining->session;
	pthread_cond_broadcast(&stream->changed);
}

static enum err do_nothing(struct apply *apply, void *context)
{
	(void)apply;
	(void)context;
	return ERR_OK;
}

static void free_op(struct op *op)
{
	free(op);
}

/* A commit soon, where nobody writes. */
static enum err nudge(struct store *store)
{
	struct op *op = calloc(1, sizeof(*op));
	enum err e;

	if (!op)
		return fault(ERR_NOMEM, "an empty write");
	op->kind = OP_APPLY;
	op->in.apply.fn = do_nothing;
	op->on_done = free_op;
	e = store_submit(store, op);
	if (e)
		free(op);
	return e;
}

static enum err take_moment(struct joining *joining)
{
	struct stream *stream = joining->stream;
	enum err e;

	pthread_mutex_lock(&stream->lock);
	joining->wants_moment = true;
	pthread_mutex_unlock(&stream->lock);
	e = nudge(stream->store);
	pthread_mutex_lock(&stream->lock);
	while (!e && !joining->has_moment && !joining->is_over)
		pthread_cond_wait(&stream->changed, &stream->lock);
	joining->wants_moment = false;
	if (!e)
		e = joining->is_over ? ERR_STOPPED : joining->failed;
	pthread_mutex_unlock(&stream->lock);
	return e ? e : moment_read(joining->reader, &joining->moment);
}

/* --- what the other lacks --------------------------------------------------------------------- */

static enum err count_bytes(void *context, const struct log_row *row)
{
	int64_t *bytes = context;

	*bytes += (int64_t)(row->key.size + row->value.size + row->meta.size);
	return *bytes > STREAM_CATCH_UP_BYTES ? ERR_REQUEST_TOO_LARGE : ERR_OK;
}

/* Whether the rows after it are there, and not too many. */
static bool can_catch_up(struct joining *joining, int64_t from)
{
	struct store *store = joining->stream->store;
	struct log_op op = {.from = from,
			    .to = INT64_MAX,
			    .rows_max = 10000,
			    .bytes_max = SIZE_MAX,
			    .no_values = true};
	int64_t bytes = 0;

	while (op.from < store_head(store))
		if (store_log(joining->reader, &op, count_bytes, &bytes, &op.from))
			return false;
	return true;
}

/* One history, of which the other has the beginning and nothing else. */
static enum err compare(struct joining *joining)
{
	struct stream *stream = joining->stream;
	struct store *store = stream->store;
	struct terms terms = {0};
	struct arena arena;
	struct bytes record;
	bool found = false;
	int64_t head;
	enum err e;

	arena_init(&arena, SIZE_MAX);
	e = store_state_get(joining->reader, TERMS_NAME, &arena, &found, &record);
	if (!e && found && !terms_read(record, &terms))
		e = fault(ERR_DAMAGED, "cannot decode the leadership history");
	arena_fini(&arena);
	if (e)
		return e;
	/* Who has just begun to lead has the newest group of the other, and may not show it yet. */
	pthread_mutex_lock(&stream->lock);
	head = stream->disk_head;
	pthread_mutex_unlock(&stream->lock);
	joining->before = terms_common(&terms, head, &joining->terms, joining->head);
	if (errs(COMPARE_HEADS) && joining->head <= head)
		joining->before = joining->head;
	joining->is_copy = joining->cluster_id != store_identity(store).cluster_id ||
			   joining->before < joining->head ||
			   joining->compacted > store_compacted(store) ||
			   !can_catch_up(joining, joining->before);
	return ERR_OK;
}

/* --- parts ------------------------------------------------------------------------------------ */

static enum err begin(struct joining *joining)
{
	const struct schema_numbers *numbers = &joining->moment.numbers;
	Kedge__Stream__PairBegin begin = KEDGE__STREAM__PAIR_BEGIN__INIT;
	struct buffer words = BUFFER_INIT(1024);
	uint8_t bytes[256];
	enum err e = ERR_NOMEM;

	begin.is_copy = joining->is_copy;
	begin.before = joining->is_copy ? 0 : joining->before;
	begin.head = numbers->head;
	begin.compacted = numbers->compacted;
	begin.alarms = numbers->alarms;
	begin.cluster_id = numbers->identity.cluster_id;
	begin.swept = numbers->sweeping;
	begin.restored = numbers->restored;
	begin.rolls_back = numbers->rolls_back;
	begin.moved = numbers->moved;
	if (code_bytes(&words, SAYS_BEGIN,
		       bytes_of(bytes, kedge__stream__pair_begin__pack(&begin, bytes))))
		e = stream_send(joining->stream, joining->session, buffer_bytes(&words));
	buffer_fini(&words);
	return e;
}

/* Sends what has gathered, when the other has room for it. */
static enum err send_part(struct joining *joining, bool is_last)
{
	struct stream *stream = joining->stream;
	enum err e = ERR_OK;

	if (is_last && !code_number(&joining->part, SAYS_LAST, 1))
		return fault(ERR_NOMEM, "data for the other member");
	pthread_mutex_lock(&stream->lock);
	while (!joining->is_over && joining->number > joining->taken + JOINING_PARTS_MAX)
		pthread_cond_wait(&stream->changed, &stream->lock);
	if (joining->is_over)
		e = ERR_STOPPED;
	pthread_mutex_unlock(&stream->lock);
	if (!e)
		e = stream_send(stream, joining->session, buffer_bytes(&joining->part));
	joining->part.size = 0;
	joining->number++;
	if (!e && !is_last && !code_number(&joining->part, SAYS_PART, (int64_t)joining->number))
		e = fault(ERR_NOMEM, "data for the other member");
	return e;
}

static enum err send_full(struct joining *joining)
{
	return joining->part.size < JOINING_PART_BYTES ? ERR_OK : send_part(joining, false);
}

static enum err add_row(void *context, const struct row *row)
{
	struct joining *joining = context;

	return code_row(&joining->part, row) ? ERR_OK
					     : fault(ERR_NOMEM, "rows for the other member");
}

static enum err send_small(struct joining *joining)
{
	const struct moment *moment = &joining->moment;
	enum err e = ERR_OK;

	for (size_t i = 0; i < moment->lease_count && !e; i++)
		e = code_lease(&joining->part, &moment->leases[i]) ? send_full(joining) : ERR_NOMEM;
	for (size_t i = 0; i < moment->state_count && !e; i++)
		e = code_state(&joining->part, &moment->states[i]) ? send_full(joining) : ERR_NOMEM;
	return e;
}

/* A slice of rows is read into the part before it is sent: so nothing waits with the WAL held. */
static enum err send_all(struct joining *joining)
{
	int64_t next = joining->is_copy ? 0 : ROW_OF(joining->before + 1, 0);
	enum err e = begin(joining);

	joining->number = 1;
	if (!e && !code_number(&joining->part, SAYS_PART, 1))
		e = ERR_NOMEM;
	if (!e)
		e = send_small(joining);
	while (!e && next < INT64_MAX) {
		e = twin_rows(joining->reader, &next, joining->moment.numbers.head, add_row,
			      joining);
		if (!e)
			e = send_full(joining);
	}
	return e ? e : send_part(joining, true);
}

/* After a while the other says anew where it stands. */
static void try_again(struct joining *joining)
{
	struct stream *stream = joining->stream;
	int64_t end_ns = clock_now_ns(&clock_system) + TRY_AGAIN_NS;
	const struct timespec end = {end_ns / NS_PER_SECOND, end_ns % NS_PER_SECOND};
	int late = 0;

	pthread_mutex_lock(&stream->lock);
	while (!joining->is_over && !late)
		late = pthread_cond_timedwait(&stream->changed, &stream->lock, &end);
	if (!joining->is_over)
		stream_say(stream, joining->session, SAYS_AGAIN, 1);
	pthread_mutex_unlock(&stream->lock);
}

static void *joining_main(void *context)
{
	struct joining *joining = context;
	struct stream *stream = joining->stream;
	enum err e;

	pthread_setname_np(pthread_self(), "kedge-joining");
	e = compare(joining);
	if (!e)
		e = take_moment(joining);
	if (!e)
		log_info(joining->is_copy ? "pair: sending a full copy to the other member"
					  : "pair: the other member is catching up",
			 LOG_INT("from", joining->is_copy ? 0 : joining->before),
			 LOG_INT("to", joining->moment.numbers.head));
	if (!e)
		e = send_all(joining);
	pthread_mutex_lock(&stream->lock);
	joining->has_read = true;
	if (!e && joining->is_copy)
		stream->kept = joining->moment.numbers.head; /* it goes on from there */
	pthread_mutex_unlock(&stream->lock);
	if (e && e != ERR_STOPPED) {
		log_warn("pair: cannot send the missing data to the other member, which will retry",
			 LOG_STRING("error", err_text(e)));
		try_again(joining);
	}
	return NULL;
}

/* --- life ------------------------------------------------------------------------------------- */

void joining_start(struct stream *stream, uint64_t session, const Kedge__Stream__PairPlace *place)
{
	struct joining *joining = calloc(1, sizeof(*joining));

	if (!joining || store_reader_new(stream->store, &joining->reader)) {
		free(joining);
		return;
	}
	joining->stream = stream;
	joining->session = session;
	joining->cluster_id = place->cluster_id;
	joining->head = place->head;
	joining->compacted = place->compacted;
	joining->part = BUFFER_INIT(LINE_MESSAGE_BYTES_MAX);
	terms_take(place->terms, &joining->terms);
	pthread_mutex_lock(&stream->lock);
	stream->joining = joining;
	if (stream->kept > store_swept(stream->store))
		stream->kept = store_swept(stream->store); /* nothing goes while it is read */
	store_hold_move(stream->hold, stream->kept);
	pthread_mutex_unlock(&stream->lock);
	joining->has_thread = !pthread_create(&joining->thread, NULL, joining_main, joining);
}

bool joining_reads(const struct joining *joining)
{
	return !joining->has_read;
}

void joining_taken(struct joining *joining, uint64_t part)
{
	struct stream *stream = joining->stream;

	pthread_mutex_lock(&stream->lock);
	joining->taken = part;
	pthread_cond_broadcast(&stream->changed);
	pthread_mutex_unlock(&stream->lock);
}

void joining_stop(struct joining *joining)
{
	if (!joining)
		return;
	pthread_mutex_lock(&joining->stream->lock);
	joining->is_over = true;
	pthread_cond_broadcast(&joining->stream->changed);
	pthread_mutex_unlock(&joining->stream->lock);
	if (joining->has_thread)
		pthread_join(joining->thread, NULL);
	moment_fini(&joining->moment);
	store_reader_free(joining->reader);
	buffer_fini(&joining->part);
	free(joining);
}
