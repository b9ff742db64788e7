/* SPDX-License-Identifier: Apache-2.0 */
/* replication.c - decides, by role, whether the store's writer may commit and publish a group. */
#include "shim/pair/replication/replication.h"

#include "shim/base/condition.h"
#include "shim/base/log.h"
#include "shim/pair/mistakes.h"
#include "shim/pair/replication/replication_internal.h"

#include <stdlib.h>
#include <sys/param.h>

/* The leader sends early rows in batches of this size.  Each message wakes two threads at the
 * follower, which costs more than a few dozen rows do. */
#define ROWS_MIN 256

/* --- events for the driver -------------------------------------------------------------------- */

static void on_notify(struct loop_task *task)
{
	struct replication *stream = container_of(task, struct replication, notify);
	const struct replication_config *config = &stream->config;
	struct replication_events events;
	bool is_over;
	int64_t head;

	pthread_mutex_lock(&stream->lock);
	is_over = stream->is_over;
	events = stream->events;
	head = stream->disk_head;
	stream->events = (struct replication_events){0};
	stream->is_notifying = false;
	pthread_mutex_unlock(&stream->lock);
	if (is_over) {
		replication_free(stream);
		return;
	}
	if (events.copy_error)
		catchup_retry_after_error(stream, events.copy_error);
	if (events.must_send_position)
		follower_send_position(stream);
	if (events.is_quiesced)
		config->on_quiesced(config->context, head);
	if (events.is_caught_up)
		config->on_caught_up(config->context);
	if (events.is_copied)
		config->on_copied(config->context);
	if (events.doubt)
		config->on_doubt(config->context, events.doubt);
}

/* Reports when no write is in progress any more.  During a handover, the follower must also have
 * the last group. */
static void note_quiesced(struct replication *stream)
{
	bool rests = stream->stage == STAGE_NONE || stream->stage == STAGE_ASKS ||
		     (stream->stage == STAGE_STORED && stream->role == PAIR_WAITING);

	if (!stream->owes_quiesced || !rests)
		return;
	stream->owes_quiesced = false;
	stream->events.is_quiesced = true;
	replication_notify(stream);
}

/* --- callbacks of the writer ------------------------------------------------------------------ */

/* Waits for a change or a short timeout.  The store then repeats its call. */
static enum err wait_for_change(struct replication *stream)
{
	int64_t end_ns = clock_now_ns(&clock_system) + REPLICATION_WAIT_NS;
	const struct timespec end = {end_ns / NS_PER_SECOND, end_ns % NS_PER_SECOND};

	pthread_cond_timedwait(&stream->changed, &stream->lock, &end);
	return ERR_AGAIN;
}

/* Whether all ops of the group were refused or were reads. */
static bool is_empty(const struct store_group *group)
{
	return group->before == group->head && !group->row_count && !group->lease_count &&
	       !group->state_count && group->compacted == NEVER_COMPACTED &&
	       !group->alarms_raised && !group->alarms_cleared;
}

static enum err may_commit(struct replication *stream, const struct store_group *group)
{
	switch (stream->role) {
	case PAIR_WAITING:
	case PAIR_HANDING_OVER:
		return ERR_AGAIN;
	case PAIR_CATCHING_UP:
	case PAIR_FOLLOWER:
		stream->is_taking = follower_is_current(stream, group) &&
				    !atomic_load(&stream->current->op.is_forsaken);
		if (stream->is_taking)
			stream->doing = stream->current->in.number;
		else if (!is_empty(group) || group->is_asked) /* this member may be behind */
			return ERR_NOT_LEADER;
		if (has_mistake(NOT_SYNCED)) {
			stream->disk_head = group->head;
			follower_send_have(stream);
		}
		return ERR_OK;
	case PAIR_DEGRADED:
	case PAIR_LEADER:
		break;
	}
	if (stream->has_doubt)
		return ERR_AGAIN;
	/* Refuses a group of the former leader, and ops that ran before the term could begin. */
	if (follower_is_current(stream, group))
		return ERR_NOT_LEADER;
	if (stream->owes_term && !leader_has_term(stream, group)) {
		leader_begin_term(stream);
		return ERR_NOT_LEADER;
	}
	return leader_ship(stream, group);
}

/* Under the lock. */
static void send_settled(struct replication *stream)
{
	stream->owes_settled = false;
	if (stream->session)
		replication_send_number(stream, stream->session, STREAM_FIELD_SETTLED,
					stream->answered);
	else if (stream->must_request_position &&
		 !replication_send_number(stream, 0, STREAM_FIELD_AGAIN, 1))
		stream->must_request_position = false;
}

static enum err before_commit(void *context, const struct store_group *group)
{
	struct replication *stream = context;
	enum err e;

	pthread_mutex_lock(&stream->lock);
	pair_assert(stream->stage == STAGE_NONE || stream->stage == STAGE_ASKS);
	pair_assert(group->head >= stream->disk_head);
	stream->stage = STAGE_ASKS;
	stream->is_shipped = false;
	stream->doing = 0;
	stream->is_taking = false;
	stream->is_led = replication_leads(stream);
	stream->has_revisions = group->head > group->before;
	stream->is_deferred = group->is_deferred;
	note_quiesced(stream);
	e = may_commit(stream, group);
	if (stream->owes_settled && !stream->is_shipped)
		send_settled(stream);
	if (e == ERR_AGAIN) {
		wait_for_change(stream);
	} else if (e) {
		stream->stage = STAGE_NONE;
	} else {
		stream->stage = STAGE_COMMITS;
		stream->group_head = group->head;
	}
	pthread_mutex_unlock(&stream->lock);
	return e;
}

/* A group that changes no revision is confirmed by its number. */
static bool follower_has_group(const struct replication *stream)
{
	return stream->other_has >= stream->disk_head &&
	       (!stream->is_shipped || stream->shipped_in != stream->session ||
		stream->other_done >= stream->shipped || has_mistake(BY_REVISION));
}

/* If a former leader now follows, the new leader has its last group if it has that group's
 * revisions.  For a group without revisions the outcome is unknown, so the member restarts to find
 * out. */
static enum err may_publish(const struct replication *stream)
{
	bool may = true;

	switch (stream->role) {
	case PAIR_WAITING:
		return ERR_AGAIN;
	case PAIR_CATCHING_UP:
	case PAIR_FOLLOWER:
		if (stream->is_led && !stream->has_revisions)
			return ERR_STOPPED;
		may = stream->settled >= stream->disk_head || has_mistake(PUBLISH_EARLY);
		break;
	case PAIR_DEGRADED:
		may = !stream->waits || follower_has_group(stream);
		break;
	case PAIR_LEADER:
	case PAIR_HANDING_OVER:
		may = follower_has_group(stream);
		break;
	}
	return may ? ERR_OK : ERR_AGAIN;
}

/* Runs at the writer's first call after its COMMIT. */
static void end_commit(struct replication *stream, enum err committed)
{
	stream->stage = committed ? STAGE_NONE : STAGE_STORED;
	if (!committed) {
		stream->disk_head = stream->group_head;
		stream->is_continuous |= stream->is_led && stream->owes_term;
		if (!replication_follows(stream))
			stream->owes_term = false;
		else if (stream->is_taking) /* from now on, the leader waits for this member */
			follower_send_have(stream);
	} else if (stream->is_shipped || replication_follows(stream)) {
		stream->has_doubt = stream->is_shipped;
		stream->events.doubt = committed;
		replication_notify(stream);
	}
	note_quiesced(stream);
}

/* A group becomes visible only when both members have it, unless the leader is degraded. */
static void check_publishing(const struct replication *stream)
{
	pair_assert(stream->stage == STAGE_STORED && stream->role != PAIR_WAITING);
	if (replication_follows(stream))
		pair_assert(stream->settled >= stream->disk_head);
	else if (stream->role != PAIR_DEGRADED || stream->is_caught_up)
		pair_assert(stream->other_has >= stream->disk_head);
}

static enum err after_commit(void *context, enum err committed)
{
	struct replication *stream = context;
	enum err e = committed;
	bool is_first;

	pthread_mutex_lock(&stream->lock);
	is_first = stream->stage == STAGE_COMMITS;
	pair_assert(is_first || stream->stage == STAGE_STORED);
	if (is_first)
		end_commit(stream, committed);
	if (!committed) {
		int64_t from_ns = clock_now_ns(&clock_system);

		e = may_publish(stream);
		if (e == ERR_AGAIN && !is_first) {
			wait_for_change(stream);
			e = may_publish(stream);
		}
		if (stream->is_shipped)
			stream->settle_ns += clock_now_ns(&clock_system) - from_ns;
	} else if (stream->is_shipped) {
		e = ERR_TIMEOUT; /* the write may still take effect, because the peer has it */
	}
	if (!e) {
		check_publishing(stream);
		stream->stage = STAGE_NONE;
		stream->answered = stream->common = stream->disk_head;
		if (replication_leads(stream))
			leader_stored(stream);
		else
			leader_keep_rows(stream);
		note_quiesced(stream);
	}
	pthread_mutex_unlock(&stream->lock);
	return e;
}

/* The follower may publish only after the leader has, so that no client sees a write at the
 * follower that a read at the leader would miss.  The next group implies this message
 * (PairStream.before). */
static void after_publish(void *context, bool more_follows)
{
	struct replication *stream = context;

	pthread_mutex_lock(&stream->lock);
	stream->shown = stream->answered;
	pthread_cond_broadcast(&stream->changed);
	stream->owes_settled = replication_leads(stream);
	if (stream->owes_settled && !more_follows)
		send_settled(stream);
	pthread_mutex_unlock(&stream->lock);
}

static void on_rows(void *context, const struct store_group *group)
{
	struct replication *stream = context;

	pthread_mutex_lock(&stream->lock);
	leader_ship_rows(stream, group);
	pthread_mutex_unlock(&stream->lock);
}

struct store_consent replication_consent(struct replication *stream)
{
	return (struct store_consent){before_commit, after_commit, after_publish,   stream,
				      on_rows,	     ROWS_MIN,	   leader_may_defer};
}

/* --- messages --------------------------------------------------------------------------------- */

static void on_message(void *context, uint64_t session, struct buffer *message)
{
	struct replication *stream = context;
	struct reader reader = reader_of(buffer_bytes(message));
	struct field field;
	enum pair_role role;

	pthread_mutex_lock(&stream->lock);
	role = stream->role;
	pthread_mutex_unlock(&stream->lock);
	if (!reader_next(&reader, &field))
		return;
	if (role == PAIR_CATCHING_UP || role == PAIR_FOLLOWER)
		follower_handle(stream, session, &field, message);
	else if (role == PAIR_DEGRADED || role == PAIR_LEADER || role == PAIR_HANDING_OVER)
		leader_handle(stream, session, &field, &reader);
}

struct transport_receiver replication_receiver(struct replication *stream)
{
	return (struct transport_receiver){on_message, stream};
}

/* --- roles ------------------------------------------------------------------------------------ */

/* Under the lock. */
static void change_role(struct replication *stream, enum pair_role role, uint64_t epoch)
{
	bool is_new_term =
		role == PAIR_DEGRADED && (stream->role != role || stream->epoch != epoch);

	stream->role = role;
	stream->epoch = epoch;
	stream->is_continuous |= role == PAIR_FOLLOWER;
	if (role == PAIR_FOLLOWER || role == PAIR_LEADER)
		stream->retry.failures = stream->failed_sends = 0;
	stream->owes_quiesced = role == PAIR_WAITING || role == PAIR_HANDING_OVER;
	stream->owes_term = is_new_term || (stream->owes_term && replication_leads(stream));
	if (role == PAIR_WAITING || replication_follows(stream))
		stream->has_doubt = false;
	note_quiesced(stream);
	pthread_cond_broadcast(&stream->changed);
}

/* The former leader may have acknowledged a group that is stored here but not published.  Waits
 * until it is published, so that every later read finds it.  The writer needs no disk access for
 * that. */
static void wait_until_published(struct replication *stream)
{
	pthread_mutex_lock(&stream->lock);
	while ((stream->stage == STAGE_STORED || stream->shown < stream->answered) &&
	       !has_mistake(TOLD_EARLY))
		pthread_cond_wait(&stream->changed, &stream->lock);
	pthread_mutex_unlock(&stream->lock);
}

void replication_set_role(struct replication *stream, enum pair_role role, uint64_t epoch)
{
	bool led = replication_leads(stream), followed = replication_follows(stream);

	pthread_mutex_lock(&stream->lock);
	change_role(stream, role, epoch);
	pthread_mutex_unlock(&stream->lock);
	if (led && !replication_leads(stream)) {
		leader_stop(stream);
		store_follow(stream->store);
	}
	if (followed && !replication_follows(stream))
		follower_stop(stream);
	if (!led && replication_leads(stream)) {
		wait_until_published(stream);
		store_lead(stream->store);
	}
	pthread_mutex_lock(&stream->lock);
	leader_begin_term(stream);
	if (!followed && replication_follows(stream) && store_defers(stream->store))
		replication_send_number(stream, 0, STREAM_FIELD_DEFERS, 1);
	pthread_mutex_unlock(&stream->lock);
	if (!followed && replication_follows(stream))
		follower_send_position(stream);
}

void replication_session_ended(struct replication *stream)
{
	if (replication_leads(stream))
		leader_stop(stream);
}

void replication_detach(struct replication *stream)
{
	leader_stop(stream);
	follower_stop(stream);
	pthread_mutex_lock(&stream->lock);
	stream->transport = NULL;
	pthread_mutex_unlock(&stream->lock);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

enum err replication_new(const struct replication_config *config, struct replication **ret_stream)
{
	struct replication *stream = calloc(1, sizeof(*stream));

	if (!stream)
		return fault(ERR_NOMEM, "the replication stream");
	stream->config = *config;
	stream->notify.fn = on_notify;
	stream->out = BUFFER_INIT(TRANSPORT_MESSAGE_BYTES_MAX);
	stream->other_has = -1;
	stream->role = PAIR_WAITING;
	pthread_mutex_init(&stream->lock, NULL);
	condition_init(&stream->changed);
	*ret_stream = stream;
	return ERR_OK;
}

enum err replication_open(struct replication *stream, struct store *store,
			  struct transport *transport, struct loop *loop)
{
	enum err e = store_reader_new(store, &stream->reader);

	if (!e)
		e = store_reader_new(store, &stream->catchup_reader);
	if (!e)
		e = store_hold_open(store, &stream->hold);
	if (!e)
		e = replica_before_newest(stream->reader, &stream->common);
	if (e)
		return e;
	stream->store = store;
	stream->transport = transport;
	stream->loop = loop;
	stream->disk_head = stream->answered = stream->shown = store_head(store);
	stream->kept = stream->common;
	store_hold_prefer(stream->hold, store_swept(store));
	store_follow(store);
	return ERR_OK;
}

void replication_set_foreign_from(struct replication *stream, int64_t from)
{
	stream->foreign_from = from;
}

void replication_free(struct replication *stream)
{
	if (!stream)
		return;
	if (stream->store) {
		leader_stop(stream);
		follower_stop(stream);
	}
	store_hold_close(stream->hold);
	store_reader_free(stream->reader);
	store_reader_free(stream->catchup_reader);
	stream->store = NULL;
	stream->hold = NULL;
	stream->reader = stream->catchup_reader = NULL;
	stream->is_over = true;
	if (stream->is_notifying)
		return; /* the pending task frees the stream */
	buffer_fini(&stream->out);
	pthread_cond_destroy(&stream->changed);
	pthread_mutex_destroy(&stream->lock);
	free(stream);
}

struct store_reader *replication_reader(struct replication *stream)
{
	return stream->reader;
}

static int64_t required_revision(const struct replication *stream)
{
	bool defers = stream->store && store_defers(stream->store);

	return defers ? MIN(stream->common, store_required(stream->store)) : stream->common;
}

void replication_status(struct replication *stream, struct replication_status *ret_state)
{
	pthread_mutex_lock(&stream->lock);
	*ret_state = (struct replication_status){
		.head = stream->disk_head,
		.common = stream->common,
		.required = required_revision(stream),
		.other = stream->is_caught_up ? stream->other_has : -1,
		.is_transferring =
			stream->retry.is_copying ||
			(stream->catchup && stream->role == PAIR_DEGRADED && !stream->waits),
		.is_declined = stream->is_declined,
		.delay = stream->retry.delay,
		.copied_rows = stream->copied_rows,
		.copied_bytes = stream->copied_bytes,
		.settle_seconds = (double)stream->settle_ns / NS_PER_SECOND,
		.settled = stream->settled_groups,
		.is_continuous = stream->is_continuous,
		.writes_newest_term = replication_leads(stream) && !stream->owes_term,
	};
	pthread_mutex_unlock(&stream->lock);
}
