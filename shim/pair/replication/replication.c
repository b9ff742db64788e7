/* SPDX-License-Identifier: Apache-2.0 */
/* stream.c - what the store may do in each role: the two questions of its writer. */
#include "shim/pair/stream_internal.h"

#include "shim/base/log.h"
#include "shim/pair/mistakes.h"

#include <assert.h>
#include <stdlib.h>

#define ALLOWED_BYTES_MS (16 * 1024) /* a long COMMIT of many bytes is no disk that hangs */
/* The other begins with so many rows of a group whose ops still run.  Each message wakes two
 * threads there, which costs more than a few dozen rows do. */
#define ROWS_MIN 256

/* --- news for the conductor ------------------------------------------------------------------- */

void stream_tell(struct stream *stream)
{
	if (stream->is_telling)
		return;
	stream->is_telling = true;
	loop_post(stream->loop, &stream->tell);
}

static void on_tell(struct loop_task *task)
{
	struct stream *stream = container_of(task, struct stream, tell);
	const struct stream_config *config = &stream->config;
	struct news news;
	bool is_over;
	int64_t head;

	pthread_mutex_lock(&stream->lock);
	is_over = stream->is_over;
	news = stream->news;
	head = stream->disk_head;
	stream->news = (struct news){0};
	stream->is_telling = false;
	pthread_mutex_unlock(&stream->lock);
	if (is_over) {
		stream_free(stream);
		return;
	}
	if (news.must_place)
		follow_place(stream);
	if (news.is_at_rest)
		config->on_rest(config->context, head);
	if (news.is_in_step)
		config->on_in_step(config->context);
	if (news.is_copied)
		config->on_copied(config->context);
	if (news.doubt)
		config->on_doubt(config->context, news.doubt);
}

/* Nothing goes to the disk any more; for who hands over, the other has everything, too. */
static void note_rest(struct stream *stream)
{
	bool rests = stream->stage == STAGE_NONE || stream->stage == STAGE_ASKS ||
		     (stream->stage == STAGE_STORED && stream->role == PAIR_WAITS);

	if (!stream->owes_rest || !rests)
		return;
	stream->owes_rest = false;
	stream->news.is_at_rest = true;
	stream_tell(stream);
}

/* --- the writer's questions ------------------------------------------------------------------- */

/* Until something changes; the store asks again. */
static enum err wait_a_while(struct stream *stream)
{
	int64_t end_ns = clock_now_ns(&clock_system) + STREAM_WAIT_NS;
	const struct timespec end = {end_ns / NS_PER_SECOND, end_ns % NS_PER_SECOND};

	pthread_cond_timedwait(&stream->changed, &stream->lock, &end);
	return ERR_AGAIN;
}

/* Its ops were refused, or only read. */
static bool is_empty(const struct store_group *group)
{
	return group->before == group->head && !group->row_count && !group->lease_count &&
	       !group->state_count && group->compacted == NEVER_COMPACTED &&
	       !group->alarms_raised && !group->alarms_cleared;
}

static enum err may_commit(struct stream *stream, const struct store_group *group)
{
	switch (stream->role) {
	case PAIR_WAITS:
	case PAIR_RESTS:
		return ERR_AGAIN;
	case PAIR_JOINS:
	case PAIR_FOLLOWS:
		stream->is_taking = follow_is_current(stream, group) &&
				    !atomic_load(&stream->current->op.is_forsaken);
		if (stream->is_taking)
			stream->doing = stream->current->in.number;
		else if (!is_empty(group) || group->is_asked) /* this box may be behind */
			return ERR_NOT_LEADER;
		if (errs(NOT_SYNCED)) {
			stream->disk_head = group->head;
			follow_say_have(stream);
		}
		return ERR_OK;
	case PAIR_ALONE:
	case PAIR_LEADS:
		break;
	}
	if (stream->has_doubt)
		return ERR_AGAIN;
	/* Of one that leads no more; and what ran before the term could begin. */
	if (follow_is_current(stream, group))
		return ERR_NOT_LEADER;
	if (stream->owes_term && !lead_has_term(stream, group)) {
		lead_begin_term(stream);
		return ERR_NOT_LEADER;
	}
	return lead_ship(stream, group);
}

/* Under the lock. */
static void say_settled(struct stream *stream)
{
	stream->owes_settled = false;
	if (stream->session)
		stream_say(stream, stream->session, SAYS_SETTLED, stream->answered);
	else if (stream->must_say_again && !stream_say(stream, 0, SAYS_AGAIN, 1))
		stream->must_say_again = false;
}

static enum err before_commit(void *context, const struct store_group *group)
{
	struct stream *stream = context;
	enum err e;

	pthread_mutex_lock(&stream->lock);
	stream->stage = STAGE_ASKS;
	stream->is_shipped = false;
	stream->doing = 0;
	stream->is_taking = false;
	stream->is_led = stream_leads(stream);
	stream->has_revisions = group->head > group->before;
	note_rest(stream);
	e = may_commit(stream, group);
	if (stream->owes_settled && !stream->is_shipped)
		say_settled(stream);
	if (e == ERR_AGAIN) {
		wait_a_while(stream);
	} else if (e) {
		stream->stage = STAGE_NONE;
	} else {
		stream->stage = STAGE_COMMITS;
		stream->group_head = group->head;
		atomic_store(&stream->commit_from_ns,
			     clock_now_ns(&clock_system) +
				     (int64_t)(stream->group_bytes / ALLOWED_BYTES_MS) * NS_PER_MS);
	}
	pthread_mutex_unlock(&stream->lock);
	return e;
}

/* A group that changes no revision is seen by its number alone. */
static bool other_has_it(const struct stream *stream)
{
	return stream->other_has >= stream->disk_head &&
	       (!stream->is_shipped || stream->shipped_in != stream->session ||
		stream->other_done >= stream->shipped || errs(BY_REVISION));
}

/* A group of one that led, and follows now, is in the other's history if its revisions are.  Where
 * it has none nobody knows, and a start finds out. */
static enum err may_publish(const struct stream *stream)
{
	bool may = true;

	switch (stream->role) {
	case PAIR_WAITS:
		return ERR_AGAIN;
	case PAIR_JOINS:
	case PAIR_FOLLOWS:
		if (stream->is_led && !stream->has_revisions)
			return ERR_STOPPED;
		may = stream->settled >= stream->disk_head || errs(PUBLISH_EARLY);
		break;
	case PAIR_ALONE:
		may = !stream->waits || other_has_it(stream);
		break;
	case PAIR_LEADS:
	case PAIR_RESTS:
		may = other_has_it(stream);
		break;
	}
	return may ? ERR_OK : ERR_AGAIN;
}

/* The first time that the writer asks after its COMMIT. */
static void end_commit(struct stream *stream, enum err committed)
{
	atomic_store(&stream->commit_from_ns, 0);
	stream->stage = committed ? STAGE_NONE : STAGE_STORED;
	if (!committed) {
		stream->disk_head = stream->group_head;
		stream->is_continuous |= stream->is_led && stream->owes_term;
		if (!stream_follows(stream))
			stream->owes_term = false;
		else if (stream->is_taking) /* from this word on the leader waits for this box */
			follow_say_have(stream);
	} else if (stream->is_shipped || stream_follows(stream)) {
		stream->has_doubt = stream->is_shipped;
		stream->news.doubt = committed;
		stream_tell(stream);
	}
	note_rest(stream);
}

static enum err after_commit(void *context, enum err committed)
{
	struct stream *stream = context;
	enum err e = committed;
	bool is_first;

	pthread_mutex_lock(&stream->lock);
	is_first = stream->stage == STAGE_COMMITS;
	if (is_first)
		end_commit(stream, committed);
	if (!committed) {
		int64_t from_ns = clock_now_ns(&clock_system);

		e = may_publish(stream);
		if (e == ERR_AGAIN && !is_first) {
			wait_a_while(stream);
			e = may_publish(stream);
		}
		if (stream->is_shipped)
			stream->settle_ns += clock_now_ns(&clock_system) - from_ns;
	} else if (stream->is_shipped) {
		e = ERR_TIMEOUT; /* it may be done all the same: the other has it */
	}
	if (!e) {
		stream->stage = STAGE_NONE;
		stream->answered = stream->common = stream->disk_head;
		if (stream_leads(stream))
			lead_stored(stream);
		else
			lead_keep_rows(stream);
		note_rest(stream);
	}
	pthread_mutex_unlock(&stream->lock);
	return e;
}

/* Only now: nobody shall see at the other what a read here would not.  The next group says it, too
 * (PairStream.before). */
static void after_publish(void *context, bool more_follows)
{
	struct stream *stream = context;

	pthread_mutex_lock(&stream->lock);
	stream->shown = stream->answered;
	pthread_cond_broadcast(&stream->changed);
	stream->owes_settled = stream_leads(stream);
	if (stream->owes_settled && !more_follows)
		say_settled(stream);
	pthread_mutex_unlock(&stream->lock);
}

static void on_rows(void *context, const struct store_group *group)
{
	struct stream *stream = context;

	pthread_mutex_lock(&stream->lock);
	lead_ship_rows(stream, group);
	pthread_mutex_unlock(&stream->lock);
}

struct store_consent stream_consent(struct stream *stream)
{
	return (struct store_consent){before_commit, after_commit, after_publish,
				      stream,	     on_rows,	   ROWS_MIN};
}

/* --- words ------------------------------------------------------------------------------------ */

enum err stream_say(struct stream *stream, uint64_t session, uint32_t field, int64_t number)
{
	uint8_t bytes[BUFFER_HEADROOM + 32];
	struct buffer words = {.data = bytes, .capacity = 32, .bytes_max = 32};

	code_number(&words, field, number);
	return stream_send(stream, session, buffer_bytes(&words));
}

enum err stream_send(struct stream *stream, uint64_t session, struct bytes message)
{
	return stream->line ? line_send(stream->line, session, LINE_STREAM, message) : ERR_STOPPED;
}

static void on_message(void *context, uint64_t session, struct buffer *message)
{
	struct stream *stream = context;
	struct reader reader = reader_of(buffer_bytes(message));
	struct field field;
	enum pair_role role;

	pthread_mutex_lock(&stream->lock);
	role = stream->role;
	pthread_mutex_unlock(&stream->lock);
	if (!reader_next(&reader, &field))
		return;
	if (role == PAIR_JOINS || role == PAIR_FOLLOWS)
		follow_heed(stream, session, &field, message);
	else if (role == PAIR_ALONE || role == PAIR_LEADS || role == PAIR_RESTS)
		lead_heed(stream, session, &field, &reader);
}

struct line_receiver stream_receiver(struct stream *stream)
{
	return (struct line_receiver){on_message, stream};
}

/* --- roles ------------------------------------------------------------------------------------ */

/* Under the lock. */
static void change_role(struct stream *stream, enum pair_role role, uint64_t turn)
{
	bool is_new_term = role == PAIR_ALONE && (stream->role != role || stream->turn != turn);

	stream->role = role;
	stream->turn = turn;
	stream->is_continuous |= role == PAIR_FOLLOWS;
	stream->owes_rest = role == PAIR_WAITS || role == PAIR_RESTS;
	stream->owes_term = is_new_term || (stream->owes_term && stream_leads(stream));
	if (role == PAIR_WAITS || stream_follows(stream))
		stream->has_doubt = false;
	note_rest(stream);
	pthread_cond_broadcast(&stream->changed);
}

/* The other may have answered what is on this disk and was not shown yet: whoever reads here from
 * now on finds it.  The writer needs no disk for that. */
static void show_all(struct stream *stream)
{
	pthread_mutex_lock(&stream->lock);
	while ((stream->stage == STAGE_STORED || stream->shown < stream->answered) &&
	       !errs(TOLD_EARLY))
		pthread_cond_wait(&stream->changed, &stream->lock);
	pthread_mutex_unlock(&stream->lock);
}

void stream_set_role(struct stream *stream, enum pair_role role, uint64_t turn)
{
	bool led = stream_leads(stream), followed = stream_follows(stream);

	pthread_mutex_lock(&stream->lock);
	change_role(stream, role, turn);
	pthread_mutex_unlock(&stream->lock);
	if (led && !stream_leads(stream)) {
		lead_stop(stream);
		store_follow(stream->store);
	}
	if (followed && !stream_follows(stream))
		follow_stop(stream);
	if (!led && stream_leads(stream)) {
		show_all(stream);
		store_lead(stream->store);
	}
	pthread_mutex_lock(&stream->lock);
	lead_begin_term(stream);
	pthread_mutex_unlock(&stream->lock);
	if (!followed && stream_follows(stream))
		follow_place(stream);
}

void stream_lost(struct stream *stream)
{
	if (stream_leads(stream))
		lead_stop(stream);
}

void stream_end_line(struct stream *stream)
{
	lead_stop(stream);
	follow_stop(stream);
	pthread_mutex_lock(&stream->lock);
	stream->line = NULL;
	pthread_mutex_unlock(&stream->lock);
}

/* --- life ------------------------------------------------------------------------------------- */

enum err stream_new(const struct stream_config *config, struct stream **ret_stream)
{
	struct stream *stream = calloc(1, sizeof(*stream));
	pthread_condattr_t attributes;

	if (!stream)
		return fault(ERR_NOMEM, "the replication stream");
	stream->config = *config;
	stream->tell.fn = on_tell;
	stream->out = BUFFER_INIT(LINE_MESSAGE_BYTES_MAX);
	stream->other_has = -1;
	stream->role = PAIR_WAITS;
	pthread_mutex_init(&stream->lock, NULL);
	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(&stream->changed, &attributes);
	pthread_condattr_destroy(&attributes);
	*ret_stream = stream;
	return ERR_OK;
}

enum err stream_open(struct stream *stream, struct store *store, struct line *line,
		     struct loop *loop)
{
	enum err e = store_reader_new(store, &stream->reader);

	if (!e)
		e = store_hold_open(store, &stream->hold);
	if (!e)
		e = twin_before_newest(stream->reader, &stream->common);
	if (e)
		return e;
	stream->store = store;
	stream->line = line;
	stream->loop = loop;
	stream->disk_head = stream->answered = stream->shown = store_head(store);
	stream->kept = stream->common;
	store_hold_move(stream->hold, store_swept(store));
	store_follow(store);
	return ERR_OK;
}

void stream_has_strange(struct stream *stream, int64_t from)
{
	stream->strange = from;
}

void stream_free(struct stream *stream)
{
	if (!stream)
		return;
	if (stream->store) {
		lead_stop(stream);
		follow_stop(stream);
	}
	store_hold_close(stream->hold);
	store_reader_free(stream->reader);
	stream->store = NULL;
	stream->hold = NULL;
	stream->reader = NULL;
	stream->is_over = true;
	if (stream->is_telling)
		return; /* the loop has it still, and frees it */
	buffer_fini(&stream->out);
	pthread_cond_destroy(&stream->changed);
	pthread_mutex_destroy(&stream->lock);
	free(stream);
}

int64_t stream_stalled_ms(const struct stream *stream)
{
	int64_t from_ns = atomic_load(&stream->commit_from_ns);
	int64_t now_ns = clock_now_ns(&clock_system);

	return from_ns && now_ns > from_ns ? (now_ns - from_ns) / NS_PER_MS : 0;
}

struct store_reader *stream_reader(struct stream *stream)
{
	return stream->reader;
}

void stream_state(struct stream *stream, struct stream_state *ret_state)
{
	pthread_mutex_lock(&stream->lock);
	*ret_state = (struct stream_state){
		.head = stream->disk_head,
		.common = stream->common,
		.other = stream->is_in_step ? stream->other_has : -1,
		.copied_rows = stream->copied_rows,
		.copied_bytes = stream->copied_bytes,
		.settle_seconds = (double)stream->settle_ns / NS_PER_SECOND,
		.settled = stream->settled_groups,
		.is_continuous = stream->is_continuous,
		.writes_newest_term = stream_leads(stream) && !stream->owes_term,
	};
	pthread_mutex_unlock(&stream->lock);
}
