/* SPDX-License-Identifier: Apache-2.0 */
/* pair.c - the conductor's life. */
#include "shim/pair/pair.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/adopt_copy.h"
#include "shim/pair/pair_internal.h"

#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define TICK_MS 1000

const char pair_refusal_behind[] = "cannot promote this member: it is behind its peer";

/* --- what line and stream tell ---------------------------------------------------------------- */

/* Random, so that no word of an earlier session, or of an earlier process, ever has it. */
static uint64_t new_number(void)
{
	uint64_t number = 0;

	RAND_bytes((uint8_t *)&number, sizeof(number));
	return number >> 1 | 1;
}

static void on_linked(void *context, uint64_t session)
{
	struct pair *pair = context;

	(void)session;
	rules_linked(&pair->rules, new_number());
	reconfigure_on_session(pair);
	pair_decide(pair);
	stream_lost(pair->stream); /* of the session before, if any */
	pair->hooks.on_change(pair->hooks.context);
}

static void on_silent(void *context)
{
	struct pair *pair = context;

	rules_silent(&pair->rules);
	reconfigure_on_session(pair);
	pair_decide(pair);
	stream_lost(pair->stream);
	pair->hooks.on_change(pair->hooks.context);
}

static void on_rest(void *context, int64_t head)
{
	struct pair *pair = context;

	rules_at_rest(&pair->rules, head);
	pair_decide(pair);
}

static void on_in_step(void *context)
{
	pair_decide(context); /* which looks whether it is still so */
}

void pair_begin_anew(struct pair *pair, const char *why)
{
	if (pair->is_fatal)
		return;
	pair->is_fatal = true;
	pair_publish_status(pair);
	pair->hooks.on_begin_anew(pair->hooks.context, why);
}

static void on_copied(void *context)
{
	pair_begin_anew(context, "replacing the local database with the leader's copy");
}

static void on_doubt(void *context, enum err e)
{
	(void)e;
	pair_begin_anew(context, "the disk refused a write that the peer may have stored");
}

static int64_t stalled_ms(void *context)
{
	struct pair *pair = context;

	return stream_stalled_ms(pair->stream);
}

/* --- up --------------------------------------------------------------------------------------- */

bool pair_is_here(const char *data_dir)
{
	char path[4096];

	snprintf(path, sizeof(path), "%s/" PAIR_FOLDER "/state", data_dir);
	return !access(path, F_OK);
}

enum err pair_open(const char *data_dir, const struct pair_hooks *hooks, struct pair **ret_pair,
		   char problem[PAIR_PROBLEM_BYTES])
{
	struct pair *pair = calloc(1, sizeof(*pair));
	struct stream_config stream = {
		.on_rest = on_rest,
		.on_in_step = on_in_step,
		.on_copied = on_copied,
		.on_doubt = on_doubt,
		.context = pair,
	};
	enum err e;

	*ret_pair = NULL;
	if (!pair)
		return fault(ERR_NOMEM, "the pair");
	e = pair_state_open(data_dir, &pair->state, problem);
	if (e) {
		free(pair);
		return e == ERR_KEY_NOT_FOUND ? ERR_OK : e;
	}
	pthread_mutex_init(&pair->lock, NULL);
	pthread_cond_init(&pair->left, NULL);
	pair->hooks = *hooks;
	pair->jumped.fn = pair_on_jumped;
	pair->ready.fn = pair_on_ready;
	pair->pause.begin.fn = pair_on_pause;
	pair->telling.must_clean = true;
	pair->data_dir = strdup(data_dir);
	stream.box = pair->state.box.box;
	stream.data_dir = pair->data_dir;
	e = pair->data_dir ? ancestry_before_adoption(pair, problem) : fault(ERR_NOMEM, "the pair");
	if (!e)
		e = adopt_copy(data_dir, problem);
	if (!e)
		e = stream_new(&stream, &pair->stream);
	if (!e)
		e = loop_new(&pair->loop);
	*ret_pair = pair;
	return e;
}

struct store_consent pair_consent(struct pair *pair)
{
	return pair ? stream_consent(pair->stream) : (struct store_consent){0};
}

struct store_stamp pair_stamp(struct pair *pair, const struct store_stamp *inner)
{
	return pair ? fork_hook(&pair->fork, inner) : *inner;
}

static void list_addresses(const char addresses[][PAIR_ADDRESS_BYTES],
			   const char *ret_list[LINE_ADDRESSES_MAX + 1])
{
	size_t count = 0;

	for (; count < LINE_ADDRESSES_MAX && addresses[count][0]; count++)
		ret_list[count] = addresses[count];
	ret_list[count] = NULL;
}

enum err pair_link(struct pair *pair, struct store *store, char problem[PAIR_PROBLEM_BYTES])
{
	const char *listen[LINE_ADDRESSES_MAX + 1], *others[LINE_ADDRESSES_MAX + 1];
	struct line_config line = {
		.on_linked = on_linked,
		.on_silent = on_silent,
		.on_twin = pair_on_twin,
		.on_unknown = pair_on_unknown,
		.stalled_ms = stalled_ms,
		.context = pair,
	};
	struct stream_state stream;
	enum err e;

	if (!pair)
		return ERR_OK;
	pair->store = store;
	list_addresses(pair->state.box.listen, listen);
	list_addresses(pair->state.box.others, others);
	if (pair->state.box.is_refused) {
		listen[0] = others[0] = NULL;
		pair_say_problem(pair, PAIR_REFUSED);
	}
	line.loop = pair->loop;
	line.key = bytes_of_string(pair->state.box.key);
	memcpy(line.other, pair->state.box.other_key, sizeof(line.other));
	line.listen = listen;
	line.others = others;
	line.receivers[LINE_CONTROL] = (struct line_receiver){pair_on_control, pair};
	line.receivers[LINE_FORWARD] = pair->hooks.forward;
	line.receivers[LINE_PAPERS] = pair->hooks.papers;
	line.receivers[LINE_STREAM] = stream_receiver(pair->stream);
	line.receivers[LINE_APART] = (struct line_receiver){telling_hear, pair};
	e = line_new(&line, &pair->line, problem);
	if (!e)
		e = stream_open(pair->stream, store, pair->line, pair->loop);
	if (e)
		return e;
	e = ancestry_check_database(pair, problem);
	if (e)
		return e;
	stream_state(pair->stream, &stream);
	rules_init(&pair->rules, pair->state.box.box, &pair->state.box.facts, stream.head);
	if (pair->state.box.is_available)
		rules_be_available(&pair->rules);
	if (pair->must_listen)
		rules_listen_first(&pair->rules);
	pair_note_apart(pair);
	return ERR_OK;
}

static void on_tick(struct loop_timer *timer)
{
	struct pair *pair = container_of(timer, struct pair, tick);
	struct line_state line;

	line_state(pair->line, &line);
	pthread_mutex_lock(&pair->lock);
	pair->status.line = line;
	pthread_mutex_unlock(&pair->lock);
	pair->hooks.on_tick(pair->hooks.context);
}

enum err pair_start(struct pair *pair)
{
	enum err e;

	if (!pair)
		return ERR_OK;
	e = pair_witness_start(pair);
	if (e)
		return e;
	pair->is_started = true;
	pair->tick.fn = on_tick;
	if (pair->hooks.on_tick)
		loop_timer_start(pair->loop, &pair->tick, TICK_MS, TICK_MS);
	pair_room_start(pair);
	pair_decide(pair);
	e = loop_start(pair->loop);
	pair->is_started = !e;
	return e;
}

/* --- down ------------------------------------------------------------------------------------- */

static void done_with_leaving(struct pair_asked *asked, const char *why_not)
{
	(void)why_not;
	free(asked);
}

void pair_leave(struct pair *pair)
{
	struct pair_asked *asked = pair && pair->is_started ? calloc(1, sizeof(*asked)) : NULL;
	struct timespec until;

	if (!asked)
		return;
	pthread_mutex_lock(&pair->lock);
	pair->is_free = false;
	pthread_mutex_unlock(&pair->lock);
	asked->wish = WISH_STOP;
	asked->done = done_with_leaving;
	pair_ask(pair, asked);
	clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += PAIR_LEAVE_MS / 1000;
	pthread_mutex_lock(&pair->lock);
	while (!pair->is_free && !pthread_cond_timedwait(&pair->left, &pair->lock, &until))
		;
	pthread_mutex_unlock(&pair->lock);
}

static void close_all(struct pair *pair)
{
	pair->is_stopping = true;
	loop_timer_stop(&pair->tick);
	loop_timer_stop(&pair->wake);
	loop_timer_stop(&pair->jump_again);
	loop_timer_stop(&pair->save_again);
	loop_timer_stop(&pair->replacing);
	loop_timer_stop(&pair->room);
	loop_timer_stop(&pair->pause.timer);
	reconfigure_stop(pair);
	telling_stop(pair);
	pair_witness_stop(pair);
	if (pair->line)
		stream_end_line(pair->stream); /* the writer goes on for a moment */
	line_free(pair->line);
	pair->line = NULL;
}

struct stopping {
	struct loop_task task;
	struct pair *pair;
};

static void stop(struct loop_task *task)
{
	close_all(container_of(task, struct stopping, task)->pair);
}

void pair_stop(struct pair *pair)
{
	struct stopping stopping = {.task.fn = stop, .pair = pair};

	if (!pair || !pair->loop || pair->is_stopping)
		return;
	if (pair->is_started) {
		loop_post(pair->loop, &stopping.task);
		loop_join(pair->loop);
	} else {
		close_all(pair);
	}
}

static void note_the_end(struct pair *pair)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct stream_state stream;

	if (!pair->store || !pair->is_started)
		return;
	stream_state(pair->stream, &stream);
	ancestry_record(pair);
	pair->state.box.left_at = stream.head;
	pair_state_write(&pair->state, problem); /* else it counts as killed */
}

void pair_close(struct pair *pair)
{
	if (!pair)
		return;
	pair_stop(pair);
	note_the_end(pair);
	stream_free(pair->stream);
	loop_free(pair->loop);
	telling_free(&pair->telling);
	heeding_free(&pair->heeding);
	pair_state_close(&pair->state);
	free(pair->data_dir);
	free(pair);
}

/* --- from other threads ----------------------------------------------------------------------- */

enum pair_role pair_role(const struct pair *pair)
{
	return (enum pair_role)atomic_load(&pair->told);
}

bool pair_is_sure(const struct pair *pair)
{
	return atomic_load(&pair->is_sure);
}

bool pair_is_stalled(const struct pair *pair)
{
	return stream_stalled_ms(pair->stream) >= PAIR_STALLED_MS;
}

void pair_ready(struct pair *pair, uint64_t turn)
{
	atomic_store(&pair->ready_turn, turn);
	if (!atomic_exchange(&pair->is_ready_posted, true))
		loop_post(pair->loop, &pair->ready);
}

uint64_t pair_number(const struct pair *pair)
{
	uint64_t number;

	memcpy(&number, pair->state.box.pair, sizeof(number));
	return number | 1;
}

uint8_t pair_box(const struct pair *pair)
{
	return pair->state.box.box;
}

struct line *pair_line(struct pair *pair)
{
	return pair->line;
}

void pair_peek(struct pair *pair, struct pair_status *ret_status)
{
	pthread_mutex_lock(&pair->lock);
	*ret_status = pair->status;
	memcpy(ret_status->witness, pair->state.box.witness, sizeof(ret_status->witness));
	pthread_mutex_unlock(&pair->lock);
	ret_status->box = pair->state.box.box;
	ret_status->is_available = pair->state.box.is_available;
	stream_state(pair->stream, &ret_status->stream);
}

static const char *grant_wish(struct pair *pair, const struct pair_asked *asked)
{
	struct rules trial = pair->rules;
	const char *why_not = rules_wish(&trial, asked->wish);

	if (!why_not && asked->needs_sync && rules_is_behind(&pair->rules))
		why_not = pair_refusal_behind;
	if (why_not || asked->is_dry_run)
		return why_not;
	pair->stands_back = false;
	return rules_wish(&pair->rules, asked->wish);
}

static void take_wish(struct loop_task *task)
{
	struct pair_asked *asked = container_of(task, struct pair_asked, task);
	struct pair *pair = asked->pair;
	const char *why_not = NULL;

	pair_publish_status(pair);
	pair_peek(pair, &asked->before);
	if (asked->token)
		why_not = pair_replace(pair, asked->token);
	else if (asked->acknowledges)
		pair_acknowledge(pair);
	else if (asked->wish)
		why_not = grant_wish(pair, asked);
	pair_decide(pair);
	pair_peek(pair, &asked->status);
	if (pair->line)
		line_state(pair->line, &asked->status.line);
	asked->done(asked, why_not);
}

void pair_ask(struct pair *pair, struct pair_asked *asked)
{
	asked->pair = pair;
	asked->task.fn = take_wish;
	loop_post(pair->loop, &asked->task);
}
