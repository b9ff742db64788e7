/* SPDX-License-Identifier: Apache-2.0 */
/* follow.c - the other's history, as it comes: in order, one group at a time. */
#include "shim/pair/copying.h"

#include "shim/base/list.h"
#include "shim/base/log.h"

#include <malloc.h>
#include <stdlib.h>

/* --- groups for the store --------------------------------------------------------------------- */

static void free_arrival(struct arrival *arrival)
{
	if (!arrival)
		return;
	for (struct arrival *rest = arrival->rest, *next; rest; rest = next) {
		next = rest->next;
		free_arrival(rest);
	}
	group_in_free(&arrival->in);
	moment_fini(&arrival->own);
	free(arrival);
}

/* Own writes may have got into the same group: then it is not what the other has. */
bool follow_is_current(const struct stream *stream, const struct store_group *group)
{
	const struct store_group *other = stream->current ? &stream->current->in.group : NULL;

	return other && group->before == other->before && group->head == other->head &&
	       group->row_count == other->row_count && group->lease_count == other->lease_count &&
	       group->state_count == other->state_count &&
	       (group->compacted == NEVER_COMPACTED || group->compacted <= other->compacted ||
		group->compacted <= other->head) &&
	       !(group->alarms_raised & ~other->alarms_raised) &&
	       !(group->alarms_cleared & ~other->alarms_cleared);
}

void follow_say_have(struct stream *stream)
{
	uint8_t bytes[BUFFER_HEADROOM + 32];
	struct buffer words = {.data = bytes, .capacity = 32, .bytes_max = 32};

	code_number(&words, SAYS_HAVE, stream->disk_head);
	if (stream->doing)
		code_number(&words, SAYS_NUMBER, (int64_t)stream->doing);
	stream_send(stream, stream->session, buffer_bytes(&words));
}

/* Under the lock: no more comes of the group that was not finished. */
static void end_open(struct stream *stream)
{
	if (stream->open)
		stream->open->is_void = true;
	stream->open = NULL;
	pthread_cond_broadcast(&stream->changed);
}

/* Under the lock. */
static void submit_next(struct stream *stream)
{
	struct arrival *first;

	while ((first = stream->first) && first->is_void) {
		stream->first = first->next;
		free_arrival(first);
	}
	if (stream->current || stream->awaits_begin || stream->catching_up || !first ||
	    (first->waits_for_all && first->is_open))
		return;
	stream->current = first;
	stream->first = first->next;
	if (store_submit(stream->store, &stream->current->op)) {
		end_open(stream);
		free_arrival(stream->current);
		stream->current = NULL;
	}
}

/* Under the lock. */
static void drop_waiting(struct stream *stream)
{
	end_open(stream);
	while (stream->first) {
		struct arrival *arrival = stream->first;

		stream->first = arrival->next;
		free_arrival(arrival);
	}
	free_arrival(stream->catching_up);
	stream->catching_up = NULL;
}

/* On the writer. */
static void on_done(struct op *op)
{
	struct arrival *arrival = container_of(op, struct arrival, op);
	struct stream *stream = arrival->stream;
	bool was_large = false;

	pthread_mutex_lock(&stream->lock);
	stream->current = NULL;
	if (arrival->is_void || atomic_load(&op->is_forsaken)) {
		/* The leader has taken it back, or it is of a session that is over. */
	} else if (op->err == ERR_NOT_LEADER && stream_follows(stream)) {
		arrival->next = stream->first; /* it was not alone in its group */
		stream->first = arrival;
		arrival = NULL;
	} else if (op->err && stream_follows(stream) && op->err != ERR_STOPPED) {
		drop_waiting(stream);
		stream->must_place = true;
		if (op->err != ERR_COMPACTED && op->err != ERR_FUTURE_REVISION)
			stream->news.doubt = op->err;
	}
	if (arrival && arrival == stream->open)
		stream->open = NULL;
	submit_next(stream);
	if (!stream->current && stream->must_place) {
		stream->must_place = false;
		stream->news.must_place = true;
		stream_tell(stream);
	}
	pthread_mutex_unlock(&stream->lock);
	if (arrival && arrival->own.numbers.head)
		was_large = true;
	free_arrival(arrival);
	if (was_large)
		malloc_trim(0); /* a catching up may have been a hundred times a usual group */
}

static struct arrival *new_arrival(struct stream *stream)
{
	struct arrival *arrival = calloc(1, sizeof(*arrival));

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

/* Under the lock: what has come. */
static enum err join_rest(struct arrival *arrival)
{
	while (arrival->rest) {
		struct arrival *rest = arrival->rest;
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

/* On the writer.  One that takes long is undone, and done when all of it is here: this store may
 * have other work. */
static enum err go_on(const struct store_group *group)
{
	struct arrival *arrival = container_of(group->rows, struct arrival, in);
	struct stream *stream = arrival->stream;
	int64_t end_ns = clock_now_ns(&clock_system) + STREAM_WAIT_NS;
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

/* Under the lock.  Where its beginning was dropped this box says anew where it stands. */
static void add_rest(struct stream *stream, struct arrival *rest, bool is_last)
{
	struct arrival *open = stream->open;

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
static void add_group(struct stream *stream, struct arrival *arrival, bool is_whole)
{
	end_open(stream);
	if (!is_whole) {
		arrival->is_open = true;
		arrival->in.group.go_on = go_on;
		stream->open = arrival;
	}
	if (arrival->in.group.before > stream->settled)
		stream->settled = arrival->in.group.before; /* one at a time */
	if (stream->first)
		stream->last->next = arrival;
	else
		stream->first = arrival;
	stream->last = arrival;
}

/* Whole or not: the rest comes next, or the leader takes it back. */
static void take_group(struct stream *stream, struct buffer *message, bool is_whole)
{
	struct arrival *arrival = new_arrival(stream);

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
	pthread_cond_broadcast(&stream->changed); /* under the lock the writer would wait again */
}

/* --- catching up ------------------------------------------------------------------------------ */

/* This box cannot take what comes: it begins anew. */
static void give_up(struct stream *stream, enum err e)
{
	pthread_mutex_lock(&stream->lock);
	stream->news.doubt = e;
	stream_tell(stream);
	pthread_mutex_unlock(&stream->lock);
}

static void begin(struct stream *stream, struct bytes bytes)
{
	Kedge__Stream__PairBegin *begin =
		kedge__stream__pair_begin__unpack(NULL, bytes.size, bytes.data);
	struct arrival *arrival = begin && !begin->is_copy ? new_arrival(stream) : NULL;

	if (begin && begin->is_copy) {
		copying_stop(stream->copying);
		stream->copying = copying_start(stream, begin);
	}
	if (begin ? !arrival && !stream->copying : true)
		give_up(stream, ERR_NOMEM);
	if (arrival) {
		struct store_group *group = &arrival->in.group;

		group->before = begin->before;
		group->head = begin->head;
		group->compacted = begin->compacted;
		group->alarms_raised = begin->alarms & ~store_alarms(stream->store);
		group->alarms_cleared = store_alarms(stream->store) & ~begin->alarms;
		pthread_mutex_lock(&stream->lock);
		if (begin->head > stream->settled)
			stream->settled = begin->head;
		stream->awaits_begin = false;
		end_open(stream);
		stream->catching_up = arrival;
		pthread_cond_broadcast(&stream->changed);
		pthread_mutex_unlock(&stream->lock);
	}
	if (begin)
		kedge__stream__pair_begin__free_unpacked(begin, NULL);
}

/* The group has all leases and all records there are: what is left is what differs here. */
static bool differ(struct group_in *in, const struct moment *own)
{
	size_t leases_max = 2 * in->group.lease_count + own->lease_count + 1;
	size_t states_max = in->group.state_count + own->state_count + 1;
	struct group_lease *leases = calloc(leases_max, sizeof(*leases));
	struct group_state *states = calloc(states_max, sizeof(*states));
	size_t i, j, lease_count = 0, state_count = 0;

	if (!leases || !states) {
		free(leases);
		free(states);
		return false;
	}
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
	for (i = j = 0; i < own->state_count || j < in->group.state_count;) {
		const struct group_state *here = i < own->state_count ? &own->states[i] : NULL;
		const struct group_state *there = j < in->group.state_count ? &in->states[j] : NULL;
		int order = !here ? 1 : !there ? -1 : bytes_compare(here->name, there->name);

		if (order < 0)
			states[state_count++] =
				(struct group_state){.name = here->name, .is_deleted = true};
		else if (order > 0 || !bytes_equal(here->value, there->value))
			states[state_count++] = *there;
		i += order <= 0;
		j += order >= 0;
	}
	free(in->leases);
	free(in->states);
	in->group.leases = in->leases = leases;
	in->group.states = in->states = states;
	in->group.lease_count = lease_count;
	in->group.state_count = state_count;
	return true;
}

static void take_part(struct stream *stream, uint64_t number, struct buffer *message)
{
	struct arrival *arrival = stream->catching_up;
	enum err e;

	if (stream->copying) {
		copying_add(stream->copying, number, message);
		return;
	}
	if (!arrival)
		return;
	if (!group_in_add(&arrival->in, message)) {
		give_up(stream, ERR_NOMEM);
		return;
	}
	stream_say(stream, stream->session, SAYS_TAKEN, (int64_t)number);
	if (!arrival->in.is_last)
		return;
	e = moment_read(stream->reader, &arrival->own);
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

/* --- words ------------------------------------------------------------------------------------ */

static void settle(struct stream *stream, int64_t head)
{
	pthread_mutex_lock(&stream->lock);
	if (head > stream->settled)
		stream->settled = head;
	pthread_cond_broadcast(&stream->changed);
	pthread_mutex_unlock(&stream->lock);
}

/* When the store is done with what it has. */
static void place_again(struct stream *stream)
{
	bool is_idle;

	pthread_mutex_lock(&stream->lock);
	is_idle = !stream->current;
	stream->must_place = !is_idle;
	pthread_mutex_unlock(&stream->lock);
	if (is_idle)
		follow_place(stream);
}

void follow_heed(struct stream *stream, uint64_t session, const struct field *field,
		 struct buffer *message)
{
	if (session != stream->session)
		return;
	switch (field->number) {
	case SAYS_GROUP:
	case SAYS_BEHIND:
		take_group(stream, message, field->number == SAYS_GROUP);
		break;
	case SAYS_SETTLED:
		settle(stream, (int64_t)field->value);
		break;
	case SAYS_BEGIN:
		begin(stream, field->bytes);
		break;
	case SAYS_PART:
		take_part(stream, field->value, message);
		break;
	case SAYS_AGAIN:
		place_again(stream);
		break;
	default:
		break;
	}
}

static enum err say_place(struct stream *stream, struct bytes terms)
{
	Kedge__Stream__PairPlace place = KEDGE__STREAM__PAIR_PLACE__INIT;
	struct buffer words = BUFFER_INIT(64 * 1024), bytes = BUFFER_INIT(64 * 1024);
	Kedge__Stream__PairTerms *list =
		kedge__stream__pair_terms__unpack(NULL, terms.size, terms.data);
	struct terms known;
	enum err e = ERR_NOMEM;

	terms_take(list, &known);
	place.cluster_id = store_identity(stream->store).cluster_id;
	place.head = stream->disk_head;
	place.compacted = store_compacted(stream->store);
	place.terms = terms_lack(&known, stream->strange) ? NULL : list;
	place.begins_early = true;
	if (buffer_reserve(&bytes, kedge__stream__pair_place__get_packed_size(&place))) {
		bytes.size = kedge__stream__pair_place__pack(&place, buffer_end(&bytes));
		if (code_bytes(&words, SAYS_PLACE, buffer_bytes(&bytes)))
			e = stream_send(stream, stream->session, buffer_bytes(&words));
	}
	if (list)
		kedge__stream__pair_terms__free_unpacked(list, NULL);
	buffer_fini(&bytes);
	buffer_fini(&words);
	return e;
}

void follow_place(struct stream *stream)
{
	struct bytes record = {0};
	struct arena arena;
	bool found = false;

	if (!stream_follows(stream) || !stream->line)
		return;
	follow_stop(stream);
	pthread_mutex_lock(&stream->lock);
	stream->session = line_session(stream->line);
	stream->settled = 0;
	stream->awaits_begin = true;
	pthread_mutex_unlock(&stream->lock);
	arena_init(&arena, SIZE_MAX);
	if (!store_state_get(stream->reader, TERMS_NAME, &arena, &found, &record))
		say_place(stream, record);
	arena_fini(&arena);
}

void follow_stop(struct stream *stream)
{
	pthread_mutex_lock(&stream->lock);
	drop_waiting(stream);
	if (stream->current)
		atomic_store(&stream->current->op.is_forsaken, true);
	stream->session = 0;
	pthread_cond_broadcast(&stream->changed);
	pthread_mutex_unlock(&stream->lock);
	copying_stop(stream->copying);
	stream->copying = NULL;
}
