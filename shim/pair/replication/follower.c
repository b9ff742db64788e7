/* SPDX-License-Identifier: Apache-2.0 */
/* follower.c - applies the leader's groups in order, one at a time. */
#include "shim/pair/replication/snapshot_receive.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/mistakes.h"

#include <malloc.h>
#include <stdlib.h>

/* --- groups for the store --------------------------------------------------------------------- */

static void free_arrival(struct incoming_group *arrival)
{
	if (!arrival)
		return;
	for (struct incoming_group *rest = arrival->rest, *next; rest; rest = next) {
		next = rest->next;
		free_arrival(rest);
	}
	group_in_free(&arrival->in);
	replica_state_fini(&arrival->own);
	record_filter_fini(&arrival->filter);
	free(arrival);
}

/* Whether the writer's group is exactly the leader's group.  The content cannot prove that, because
 * an empty local group looks like a flush, or like a compaction that changes nothing here.  The
 * replay op must have run, which sets its revision.  Only lease expiries can share its batch. */
bool follower_is_current(const struct replication *stream, const struct store_group *group)
{
	const struct op *replay = stream->current ? &stream->current->op : NULL;
	const struct store_group *other;

	if (!replay || !replay->revision || replay->err)
		return false;
	other = replay->in.replay;
	return group->before == other->before && group->head == other->head &&
	       group->row_count == other->row_count && group->lease_count == other->lease_count &&
	       group->state_count == other->state_count;
}

void follower_send_have(struct replication *stream)
{
	uint8_t bytes[BUFFER_HEADROOM + 32];
	struct buffer encoded = {.data = bytes, .capacity = 32, .bytes_max = 32};

	pair_assert(stream->stage == STAGE_STORED); /* only durable groups are confirmed */
	encode_number_field(&encoded, STREAM_FIELD_HAVE, stream->disk_head);
	if (stream->doing)
		encode_number_field(&encoded, STREAM_FIELD_NUMBER, (int64_t)stream->doing);
	replication_send(stream, stream->session, buffer_bytes(&encoded));
}

/* Under the lock: abandons the group whose remaining rows have not arrived. */
static void end_open(struct replication *stream)
{
	if (stream->open)
		stream->open->is_void = true;
	stream->open = NULL;
	pthread_cond_broadcast(&stream->changed);
}

/* Under the lock. */
static void submit_next(struct replication *stream)
{
	struct incoming_group *first;

	while ((first = stream->first) && first->is_void) {
		stream->first = first->next;
		free_arrival(first);
	}
	if (stream->current || stream->awaits_begin || stream->catching_up || !first ||
	    (first->waits_for_all && first->is_open))
		return;
	stream->current = first;
	stream->first = first->next;
	first->op.revision = 0; /* a retried op has run before; see follower_is_current() */
	if (store_submit(stream->store, &stream->current->op)) {
		end_open(stream);
		free_arrival(stream->current);
		stream->current = NULL;
	}
}

/* Under the lock. */
static void drop_waiting(struct replication *stream)
{
	end_open(stream);
	while (stream->first) {
		struct incoming_group *arrival = stream->first;

		stream->first = arrival->next;
		free_arrival(arrival);
	}
	free_arrival(stream->catching_up);
	stream->catching_up = NULL;
}

/* On the writer. */
static void on_done(struct op *op)
{
	struct incoming_group *arrival = container_of(op, struct incoming_group, op);
	struct replication *stream = arrival->stream;
	bool was_large;

	pthread_mutex_lock(&stream->lock);
	pair_assert(stream->current == arrival);
	stream->current = NULL;
	if (arrival->is_void || atomic_load(&op->is_forsaken)) {
		/* The leader has withdrawn the group, or its session has ended. */
	} else if (op->err == ERR_NOT_LEADER && replication_follows(stream)) {
		arrival->next = stream->first; /* it was batched with other ops; retry it */
		stream->first = arrival;
		arrival = NULL;
	} else if (op->err && replication_follows(stream) && op->err != ERR_STOPPED) {
		drop_waiting(stream);
		stream->must_send_position = true;
		if (op->err != ERR_COMPACTED && op->err != ERR_FUTURE_REVISION)
			stream->events.doubt = op->err;
	}
	if (arrival && arrival == stream->open)
		stream->open = NULL;
	submit_next(stream);
	if (!stream->current && stream->must_send_position) {
		stream->must_send_position = false;
		stream->events.must_send_position = true;
		replication_notify(stream);
	}
	pthread_mutex_unlock(&stream->lock);
	was_large = arrival && arrival->own.numbers.head;
	free_arrival(arrival);
	if (was_large)
		malloc_trim(0); /* catching up may use a hundred times the memory of a group */
}

static struct incoming_group *new_arrival(struct replication *stream)
{
	struct incoming_group *arrival = calloc(1, sizeof(*arrival));

	if (!arrival) {
		fault(ERR_NOMEM, "writes from the leader");
		return NULL;
	}
	group_in_init(&arrival->in);
	arrival->stream = stream;
	arrival->op.kind = OP_REPLAY;
	arrival->op.in.replay = &arrival->in.group;
	arrival->op.on_done = on_done;
	return arrival;
}

/* --- groups whose ops still run at the leader ------------------------------------------------- */

/* Under the lock: appends the rows that have arrived since the last call. */
static enum err join_rest(struct incoming_group *arrival)
{
	while (arrival->rest) {
		struct incoming_group *rest = arrival->rest;
		bool ok = rest->in.behind == arrival->in.group.row_count &&
			  group_in_join(&arrival->in, &rest->in);

		arrival->rest = rest->next;
		free_arrival(rest);
		if (!ok)
			return fault(ERR_NOMEM, "assembling writes from the leader");
	}
	if (!arrival->is_open)
		arrival->in.group.go_on = NULL;
	return ERR_OK;
}

/* On the writer: waits for more rows.  If they take too long, the group is rolled back and applied
 * when it is complete, because the store may have other work. */
static enum err go_on(const struct store_group *group)
{
	struct incoming_group *arrival = container_of(group->rows, struct incoming_group, in);
	struct replication *stream = arrival->stream;
	int64_t end_ns = clock_now_ns(&clock_system) + REPLICATION_WAIT_NS;
	const struct timespec end = {end_ns / NS_PER_SECOND, end_ns % NS_PER_SECOND};
	enum err e = ERR_NOT_LEADER;
	int late = 0;

	pthread_mutex_lock(&stream->lock);
	while (!arrival->rest && !arrival->is_void && !atomic_load(&arrival->op.is_forsaken) &&
	       !late)
		late = pthread_cond_timedwait(&stream->changed, &stream->lock, &end);
	if (arrival->rest && !arrival->is_void)
		e = join_rest(arrival);
	else
		arrival->waits_for_all = true;
	pthread_mutex_unlock(&stream->lock);
	return e;
}

/* Under the lock.  If the start of the group was dropped, so is the rest, and this member sends its
 * position again. */
static void add_rest(struct replication *stream, struct incoming_group *rest, bool is_last)
{
	struct incoming_group *open = stream->open;

	if (!open || open->in.number != rest->in.number) {
		free_arrival(rest);
		return;
	}
	if (open->rest)
		open->rest_last->next = rest;
	else
		open->rest = rest;
	open->rest_last = rest;
	if (!is_last)
		return;
	open->is_open = false;
	stream->open = NULL;
}

/* Under the lock. */
static void add_group(struct replication *stream, struct incoming_group *arrival, bool is_whole)
{
	end_open(stream);
	if (!is_whole) {
		arrival->is_open = true;
		arrival->in.group.go_on = go_on;
		stream->open = arrival;
	}
	if (arrival->in.group.before > stream->settled)
		stream->settled =
			arrival->in.group.before; /* the leader has finished the previous group */
	if (stream->first)
		stream->last->next = arrival;
	else
		stream->first = arrival;
	stream->last = arrival;
}

/* If the group is not whole, the leader either sends the rest next or withdraws the group. */
static void take_group(struct replication *stream, struct buffer *message, bool is_whole)
{
	struct incoming_group *arrival = new_arrival(stream);

	if (arrival && !group_in_add(&arrival->in, message)) {
		log_error("pair: cannot decode the writes that the leader sent");
		free_arrival(arrival);
		return;
	}
	if (!arrival)
		return;
	pthread_mutex_lock(&stream->lock);
	if (arrival->in.behind)
		add_rest(stream, arrival, is_whole);
	else
		add_group(stream, arrival, is_whole);
	submit_next(stream);
	pthread_mutex_unlock(&stream->lock);
	pthread_cond_broadcast(&stream->changed); /* outside the lock, which the writer needs */
}

/* --- catching up ------------------------------------------------------------------------------ */

/* This member cannot apply the leader's data, so it restarts. */
static void give_up(struct replication *stream, enum err e)
{
	pthread_mutex_lock(&stream->lock);
	stream->events.doubt = e;
	replication_notify(stream);
	pthread_mutex_unlock(&stream->lock);
}

static void begin(struct replication *stream, struct bytes bytes)
{
	Kedge__Stream__PairBegin *begin =
		kedge__stream__pair_begin__unpack(NULL, bytes.size, bytes.data);
	struct incoming_group *arrival;

	if (begin && !catchup_retry_accepts(stream, begin)) {
		kedge__stream__pair_begin__free_unpacked(begin, NULL);
		return;
	}
	arrival = begin && !begin->is_copy ? new_arrival(stream) : NULL;
	if (begin && begin->is_copy) {
		snapshot_receive_stop(stream->snapshot);
		stream->snapshot = snapshot_receive_start(stream, begin);
	}
	if (begin ? !arrival && !stream->snapshot : true)
		give_up(stream, ERR_NOMEM);
	if (arrival) {
		struct store_group *group = &arrival->in.group;

		group->before = begin->before;
		group->head = begin->head;
		group->compacted = begin->compacted;
		group->alarms_raised = begin->alarms & ~store_stored_alarms(stream->store);
		group->alarms_cleared = store_stored_alarms(stream->store) & ~begin->alarms;
		pthread_mutex_lock(&stream->lock);
		if (begin->head > stream->settled)
			stream->settled = begin->head;
		stream->awaits_begin = false;
		end_open(stream);
		free_arrival(stream->catching_up); /* only if the leader repeats BEGIN */
		stream->catching_up = arrival;
		pthread_cond_broadcast(&stream->changed);
		pthread_mutex_unlock(&stream->lock);
	}
	kedge__stream__pair_begin__free_unpacked(begin, NULL);
}

/* The group has all of the leader's leases.  Reduces them to those that differ here. */
static bool differ(struct group_in *in, const struct replica_state *own)
{
	size_t leases_max = 2 * in->group.lease_count + own->lease_count + 1;
	struct group_lease *leases = calloc(leases_max, sizeof(*leases));
	size_t i, j, lease_count = 0;

	if (!leases)
		return false;
	for (i = j = 0; i < own->lease_count || j < in->group.lease_count;) {
		const struct group_lease *here = i < own->lease_count ? &own->leases[i] : NULL;
		const struct group_lease *there = j < in->group.lease_count ? &in->leases[j] : NULL;
		bool is_here = here && (!there || here->id <= there->id);
		bool is_there = there && (!here || there->id <= here->id);

		if (is_here && (!is_there || here->ttl_seconds != there->ttl_seconds))
			leases[lease_count++] = (struct group_lease){.id = here->id};
		if (is_there && (!is_here || here->ttl_seconds != there->ttl_seconds))
			leases[lease_count++] = *there;
		i += is_here;
		j += is_there;
	}
	free(in->leases);
	in->group.leases = in->leases = leases;
	in->group.lease_count = lease_count;
	return true;
}

void follower_take_compared(struct replication *stream, enum err e, uint64_t number,
			    struct buffer *message)
{
	struct incoming_group *arrival = stream->catching_up;

	if (e == ERR_REQUEST_TOO_LARGE) {
		stream->needs_copy = true;
		follower_send_position(stream);
		return;
	}
	if (e || !group_in_add(&arrival->in, message)) {
		follower_stop(stream); /* the later parts are useless without this one */
		give_up(stream, e ? e : ERR_NOMEM);
		return;
	}
	replication_send_number(stream, stream->session, STREAM_FIELD_TAKEN, (int64_t)number);
	if (!arrival->in.is_last)
		return;
	e = replica_state_read(stream->reader, &arrival->own);
	if (!e && !differ(&arrival->in, &arrival->own))
		e = ERR_NOMEM;
	if (e) {
		give_up(stream, e);
		return;
	}
	pthread_mutex_lock(&stream->lock);
	arrival->next = stream->first;
	if (!stream->first)
		stream->last = arrival;
	stream->first = arrival;
	stream->catching_up = NULL;
	submit_next(stream);
	pthread_mutex_unlock(&stream->lock);
}

/* --- messages --------------------------------------------------------------------------------- */

static void settle(struct replication *stream, int64_t head)
{
	pthread_mutex_lock(&stream->lock);
	if (head > stream->settled)
		stream->settled = head;
	pthread_cond_broadcast(&stream->changed);
	pthread_mutex_unlock(&stream->lock);
}

/* Sends the position again as soon as the store has finished its current group. */
static void resend_position(struct replication *stream)
{
	bool is_idle;

	pthread_mutex_lock(&stream->lock);
	is_idle = !stream->current;
	stream->must_send_position = !is_idle;
	pthread_mutex_unlock(&stream->lock);
	if (is_idle)
		follower_send_position(stream);
}

void follower_handle(struct replication *stream, uint64_t session, const struct field *field,
		     struct buffer *message)
{
	if (session != stream->session)
		return;
	switch (field->number) {
	case STREAM_FIELD_GROUP:
	case STREAM_FIELD_ROWS_BEFORE:
		take_group(stream, message, field->number == STREAM_FIELD_GROUP);
		break;
	case STREAM_FIELD_SETTLED:
		settle(stream, (int64_t)field->value);
		break;
	case STREAM_FIELD_BEGIN:
		begin(stream, field->bytes);
		break;
	case STREAM_FIELD_PART:
		if (stream->snapshot)
			snapshot_receive_add(stream->snapshot, field->value, message);
		else if (stream->catching_up)
			catchup_receive_part(stream, field->value, message);
		break;
	case STREAM_FIELD_AGAIN:
		resend_position(stream);
		break;
	case STREAM_FIELD_DEFERS:
		replication_handle_defers(stream, session);
		break;
	default:
		break;
	}
}

static enum err send_position(struct replication *stream, struct bytes terms)
{
	Kedge__Stream__PairPosition position = KEDGE__STREAM__PAIR_POSITION__INIT;
	struct buffer encoded = BUFFER_INIT(64 * 1024), bytes = BUFFER_INIT(64 * 1024);
	Kedge__Stream__PairTerms *list =
		kedge__stream__pair_terms__unpack(NULL, terms.size, terms.data);
	struct terms known;
	enum err e = ERR_NOMEM;

	terms_take(list, &known);
	position.cluster_id = stream->needs_copy ? 0 : store_identity(stream->store).cluster_id;
	stream->needs_copy = false;
	pthread_mutex_lock(&stream->lock);
	position.head = stream->disk_head;
	pthread_mutex_unlock(&stream->lock);
	position.compacted = store_compacted(stream->store);
	position.terms = terms_lack(&known, stream->foreign_from) ? NULL : list;
	position.begins_early = true;
	if (buffer_reserve(&bytes, kedge__stream__pair_position__get_packed_size(&position))) {
		bytes.size = kedge__stream__pair_position__pack(&position, buffer_end(&bytes));
		if (encode_bytes_field(&encoded, STREAM_FIELD_POSITION, buffer_bytes(&bytes)))
			e = replication_send(stream, stream->session, buffer_bytes(&encoded));
	}
	if (list)
		kedge__stream__pair_terms__free_unpacked(list, NULL);
	buffer_fini(&bytes);
	buffer_fini(&encoded);
	return e;
}

void follower_send_position(struct replication *stream)
{
	struct bytes record = {0};
	struct arena arena;
	bool found = false;

	if (!replication_follows(stream) || !stream->transport)
		return;
	follower_stop(stream);
	if (catchup_retry_postpones(stream))
		return;
	pthread_mutex_lock(&stream->lock);
	stream->session = transport_session(stream->transport);
	stream->settled = 0;
	stream->awaits_begin = true;
	pthread_mutex_unlock(&stream->lock);
	arena_init(&arena, SIZE_MAX);
	if (!store_state_get(stream->reader, TERMS_NAME, &arena, &found, &record))
		send_position(stream, record);
	arena_fini(&arena);
}

void follower_stop(struct replication *stream)
{
	pthread_mutex_lock(&stream->lock);
	drop_waiting(stream);
	if (stream->current)
		atomic_store(&stream->current->op.is_forsaken, true);
	stream->session = 0;
	pthread_cond_broadcast(&stream->changed);
	pthread_mutex_unlock(&stream->lock);
	snapshot_receive_stop(stream->snapshot);
	stream->snapshot = NULL;
	loop_timer_stop(&stream->compare_timer);
	catchup_retry_stop(stream);
}
