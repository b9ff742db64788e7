/* SPDX-License-Identifier: Apache-2.0 */
/* conduct.c - carries out what the rules decide. */
#include "shim/base/clock.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/pair/pair_internal.h"
#include "shim/pair/word.h"

#include <stdio.h>
#include <string.h>

#define JUMP_AGAIN_MS 1000
#define CANNOT_MOVE "cannot move the revision forward, so clients wait. See the log"

/* --- for people ------------------------------------------------------------------------------- */

void pair_say_problem(struct pair *pair, const char *problem)
{
	pthread_mutex_lock(&pair->lock);
	if (problem[0] && strcmp(problem, pair->status.problem) != 0)
		log_error("the pair needs an operator", LOG_STRING("error", problem));
	snprintf(pair->status.problem, sizeof(pair->status.problem), "%s", problem);
	pthread_mutex_unlock(&pair->lock);
}

/* Whether there is nothing left that the other box should be given. */
static bool is_free(const struct rules *rules)
{
	if (rules->role == PAIR_ALONE || rules->role == PAIR_JOINS || !rules->linked)
		return true;
	return rules->role == PAIR_WAITS && (rules->facts.level || rules->other.role == PAIR_ALONE);
}

void pair_publish_status(struct pair *pair)
{
	const struct rules *rules = &pair->rules;

	pthread_mutex_lock(&pair->lock);
	pair->status.role = rules->role;
	pair->status.facts = rules->facts;
	pair->status.other = rules->other;
	pair->status.is_behind = rules_is_behind(rules);
	pair->status.witness_epoch = rules->witness_turn;
	pair->status.kin = rules->kin;
	pair->status.cannot_save = pair->cannot_save && rules->role == PAIR_WAITS;
	pair->status.incidents = pair->state.box.history.incidents;
	pair->status.peer_incidents = pair->peer_incidents;
	pair->is_free = pair->is_fatal || is_free(rules);
	if (pair->is_free)
		pthread_cond_broadcast(&pair->left);
	pthread_mutex_unlock(&pair->lock);
}

static void tell_event(struct pair *pair, const char *what)
{
	log_info("pair", LOG_STRING("event", what),
		 LOG_INT("turn", (int64_t)pair->rules.facts.turn));
	pthread_mutex_lock(&pair->lock);
	snprintf(pair->status.event, sizeof(pair->status.event), "%s", what);
	pair->status.event_ms = clock_system.wall_ms(clock_system.context);
	pthread_mutex_unlock(&pair->lock);
}

/* --- what an order asks for ------------------------------------------------------------------- */

void pair_note_apart(struct pair *pair)
{
	const struct pair_facts *facts = &pair->rules.facts;

	fork_note_since(&pair->fork, facts->unsure ? facts->fork : 0);
}

bool pair_write_facts(struct pair *pair)
{
	const struct pair_facts *facts = &pair->rules.facts, *before = &pair->state.box.facts;
	char problem[PAIR_PROBLEM_BYTES] = "";
	enum err e;

	/* The head jumps whenever the peer may have handed out revisions that this member lacks. */
	if (facts->floor && facts->floor != before->floor && pair->hooks.on_unsure)
		pair->hooks.on_unsure(pair->hooks.context);
	ancestry_record(pair);
	pair->state.box.history.serial++;
	pair->state.box.facts = pair->rules.facts;
	pair_state_disk(pair->data_dir, pair->state.box.disk);
	e = pair_state_write(&pair->state, problem);
	if (!e) {
		pair_note_apart(pair);
		return true;
	}
	log_error(
		"cannot write the state of the pair: stopping, because the stored role is unknown",
		LOG_STRING("error", problem));
	pair->is_fatal = true;
	pair->hooks.on_fault(pair->hooks.context, e);
	return false;
}

static bool leads(enum pair_role role)
{
	return role == PAIR_ALONE || role == PAIR_LEADS;
}

/* Who leads already goes on to do so. */
static void tell_clients(struct pair *pair)
{
	const struct rules *rules = &pair->rules;
	bool must_wait = pair->hooks.on_role &&
			 pair->hooks.on_role(pair->hooks.context, rules->role, rules->facts.turn,
					     rules->facts.unsure) &&
			 !leads((enum pair_role)atomic_load(&pair->told));

	if (rules->role != PAIR_WAITS && rules->role != PAIR_JOINS)
		atomic_store(&pair->is_sure, true);
	pair->is_preparing = must_wait;
	atomic_store(&pair->told, (int)(must_wait ? PAIR_WAITS : rules->role));
	pair->hooks.on_change(pair->hooks.context);
}

void pair_on_ready(struct loop_task *task)
{
	struct pair *pair = container_of(task, struct pair, ready);

	atomic_store(&pair->is_ready_posted, false);
	if (!pair->is_preparing || atomic_load(&pair->ready_turn) != pair->rules.facts.turn)
		return;
	pair->is_preparing = false;
	atomic_store(&pair->told, (int)pair->rules.role);
	pair->hooks.on_change(pair->hooks.context);
}

static void on_jump_done(struct op *op)
{
	struct pair *pair = container_of(op, struct pair, jump);

	loop_post(pair->loop, &pair->jumped);
}

static enum err note_late(struct apply *apply, void *context)
{
	struct pair *pair = context;

	return fork_note_late(&pair->fork, apply, pair->store, pair->common);
}

/* A box that a person let go on gives out no revision that the other may have given out.  And what
 * was under way when the other went is shown from here on, and was written apart like the rest. */
static bool jump_first(struct pair *pair)
{
	struct stream_state stream;

	loop_timer_stop(&pair->jump_again);
	stream_state(pair->stream, &stream);
	if (pair->is_jumping || pair->rules.role != PAIR_ALONE ||
	    pair->rules.facts.floor <= stream.head)
		return pair->is_jumping;
	if (pair->common >= 0 && !pair->unnoted) {
		pair->jump = (struct op){.kind = OP_APPLY, .on_done = on_jump_done};
		pair->jump.in.apply.fn = note_late;
		pair->jump.in.apply.context = pair;
	} else {
		pair->jump = (struct op){.kind = OP_JUMP, .on_done = on_jump_done};
		pair->jump.in.jump.revision = pair->rules.facts.floor;
	}
	pair->is_jumping = !store_submit(pair->store, &pair->jump);
	return pair->is_jumping;
}

/* Clients need not wait for it: it matters only where the other box has not got it. */
static void tell_unnoted(struct pair *pair)
{
	char problem[PAIR_PROBLEM_BYTES];

	snprintf(problem, sizeof(problem),
		 "cannot record the writes that were in progress when the members disconnected; see"
		 " the log for the cause. Revisions %lld to %lld may be left out when the members"
		 " merge",
		 (long long)pair->common + 1, (long long)pair->unnoted);
	pair_say_problem(pair, problem);
	pair->has_unnoted = true;
}

static void on_jump_again(struct loop_timer *timer)
{
	struct pair *pair = container_of(timer, struct pair, jump_again);

	if (!jump_first(pair))
		tell_clients(pair);
}

/* The disk may be full, and have room later: then all of it may go well. */
static void jump_later(struct pair *pair)
{
	pair_say_problem(pair, CANNOT_MOVE);
	pair->unnoted = 0;
	pair->jump_again.fn = on_jump_again;
	loop_timer_start(pair->loop, &pair->jump_again, JUMP_AGAIN_MS, 0);
}

static void heed_jump(struct pair *pair)
{
	struct stream_state stream;

	if (pair->jump.kind == OP_APPLY && pair->jump.err) {
		stream_state(pair->stream, &stream);
		pair->unnoted = stream.head;
		return;
	}
	if (!strcmp(pair->status.problem, CANNOT_MOVE)) /* written by this thread alone */
		pair_say_problem(pair, "");
	if (pair->unnoted)
		tell_unnoted(pair);
	pair->common = -1;
	pair->unnoted = 0;
}

/* What ran before the store knew the role is refused, and comes again. */
void pair_on_jumped(struct loop_task *task)
{
	struct pair *pair = container_of(task, struct pair, jumped);
	enum err e = pair->jump.err;

	pair->is_jumping = false;
	if (e == ERR_STOPPED || pair->is_stopping)
		return;
	if (e && e != ERR_NOT_LEADER && e != ERR_TIMEOUT && pair->jump.kind == OP_JUMP) {
		jump_later(pair);
		telling_go_on(pair);
		return;
	}
	if (e != ERR_NOT_LEADER && e != ERR_TIMEOUT)
		heed_jump(pair);
	if (jump_first(pair))
		return;
	tell_clients(pair);
	telling_go_on(pair);
}

/* Whoever led, the newest group may be on this disk alone: a follower commits beside its leader.
 * That is to be noted until the head has moved, also over a start. */
static int64_t find_common(struct pair *pair)
{
	struct stream_state stream;

	stream_state(pair->stream, &stream);
	if (!pair->rules.facts.unsure || stream.head > rules_apart_from(&pair->rules))
		return -1;
	return stream.common;
}

static void take_role(struct pair *pair)
{
	const struct rules *rules = &pair->rules;
	bool waits;

	if (pair->set == rules->role && pair->set_turn == rules->facts.turn)
		return;
	if (pair->set == PAIR_WAITS && !pair->is_jumping)
		pair->common = find_common(pair);
	waits = jump_first(pair);
	stream_set_role(pair->stream, rules->role, rules->facts.turn);
	if (pair->set != PAIR_ALONE && rules->role == PAIR_ALONE)
		stream_lost(pair->stream); /* the other may be linked still, and follows no more */
	pair->set = rules->role;
	pair->set_turn = rules->facts.turn;
	if (!waits)
		tell_clients(pair);
	if (leads(rules->role) && pair->caller)
		pair_witness_look(pair); /* reports a new epoch */
}

static void say(struct pair *pair, const char *refuses, unsigned acknowledges)
{
	struct buffer bytes = BUFFER_INIT(WORD_BYTES_MAX);
	struct word_message message = {.incidents = pair->state.box.history.incidents,
				       .acknowledges = acknowledges};

	rules_word(&pair->rules, &message.word);
	ancestry_describe(pair, &message);
	memcpy(message.id, pair->state.box.id, PAIR_ID_BYTES);
	snprintf(message.refuses, sizeof(message.refuses), "%s", refuses);
	if (!word_encode(&message, &bytes)) /* a word that is lost is lost with its session */
		line_send(pair->line, 0, LINE_CONTROL, buffer_bytes(&bytes));
	buffer_fini(&bytes);
}

static void on_wake(struct loop_timer *timer)
{
	struct pair *pair = container_of(timer, struct pair, wake);

	rules_woke(&pair->rules);
	pair_decide(pair);
}

static bool carry_out(struct pair *pair, const struct rules_order *order)
{
	if (order->what)
		tell_event(pair, order->what);
	pair->state.box.history.incidents |= order->incident;
	if (order->write && !pair_write_facts(pair))
		return false;
	take_role(pair);
	if (order->say)
		say(pair, "", 0);
	if (order->wake_ms) {
		pair->wake.fn = on_wake;
		loop_timer_start(pair->loop, &pair->wake, order->wake_ms, 0);
	}
	if (order->ask)
		pair_witness_ask(pair);
	if (order->look)
		pair_witness_look(pair);
	if (order->teach)
		pair_witness_teach(pair);
	return true;
}

/* That the other is in step may have been told in a session that is over. */
static void look_at_the_stream(struct pair *pair)
{
	struct stream_state stream;

	if (pair->rules.role != PAIR_ALONE)
		return;
	stream_state(pair->stream, &stream);
	rules_in_step(&pair->rules, stream.other >= 0);
}

void pair_decide(struct pair *pair)
{
	struct rules_order order;

	if (pair->deciding || pair->is_fatal || pair->is_stopping || !pair->is_started)
		return; /* the one that is under way sees to it */
	pair->deciding = true;
	do {
		look_at_the_stream(pair);
		ancestry_compare(pair);
	} while (rules_step(&pair->rules, &order) && carry_out(pair, &order));
	pair->deciding = false;
	pair_publish_status(pair);
	telling_go_on(pair);
	pair_set_aside(pair);
}

/* --- incidents -------------------------------------------------------------------------------- */

/* The word does not change, but the peer shows this member's incidents, too. */
static void set_incidents(struct pair *pair, unsigned incidents)
{
	if (pair->state.box.history.incidents == incidents || pair->is_fatal)
		return;
	pair->state.box.history.incidents = incidents;
	if (!pair_write_facts(pair))
		return;
	pair->rules.must_say = true;
	pair_publish_status(pair);
}

void pair_raise_incident(struct pair *pair, enum pair_incident incident)
{
	set_incidents(pair, pair->state.box.history.incidents | incident);
}

void pair_acknowledge(struct pair *pair)
{
	set_incidents(pair, 0);
	if (pair->rules.linked && !pair->is_fatal)
		say(pair, "", pair->peer_incidents);
	pair->peer_incidents = 0;
}

/* --- words of the other ----------------------------------------------------------------------- */

/* The first box that comes with the key is the other one from then on. */
static bool is_the_other(struct pair *pair, const struct word_message *message)
{
	static const uint8_t nobody[PAIR_ID_BYTES];
	uint8_t *other = pair->state.box.other_id;

	if (pair->replacing.loop) /* this line still has the key of the one that is replaced */
		return false;
	if (!memcmp(other, message->id, PAIR_ID_BYTES))
		return true;
	if (!memcmp(other, nobody, PAIR_ID_BYTES)) {
		memcpy(other, message->id, PAIR_ID_BYTES);
		pair->state.box.history.peer_serial = 0;
		pair->state.box.history.peer_had = 0;
		pair->rules.facts.peer_restored = false;
		return pair_write_facts(pair);
	}
	say(pair, PAIR_REFUSED, 0);
	pair_raise_incident(pair, INCIDENT_CLONE);
	pair_say_problem(pair, PAIR_REFUSES);
	return false;
}

/* It does not come back, and never goes on: it counts as one that has yet to get the data. */
static void be_refused(struct pair *pair, const char *why)
{
	pair_say_problem(pair, why);
	pair->state.box.is_refused = true;
	pair->rules.facts = (struct pair_facts){0};
	if (pair_write_facts(pair))
		pair_begin_anew(pair, "the peer refuses this member");
}

void pair_on_twin(void *context, bool is_here)
{
	struct pair *pair = context;

	pair_raise_incident(pair, INCIDENT_CLONE);
	if (!is_here)
		pair_say_problem(pair, PAIR_REFUSES);
	else if (rules_is_original(&pair->rules))
		pair_say_problem(pair, PAIR_COPIED);
	else if (!pair->is_fatal)
		be_refused(pair, PAIR_REFUSED);
	pair_decide(pair);
}

/* For `kedge pair leave`.  It keeps its rights: the other may be an old image of that box. */
static void note_unknown(struct pair *pair, bool is_unknown)
{
	if (pair->state.box.is_unknown == is_unknown || pair->is_fatal)
		return;
	pair->state.box.is_unknown = is_unknown;
	pair_write_facts(pair);
}

void pair_on_unknown(void *context)
{
	note_unknown(context, true);
}

void pair_on_control(void *context, uint64_t session, struct buffer *message)
{
	struct pair *pair = context;
	struct word_message heard;

	(void)session;
	if (reconfigure_receive(pair, buffer_bytes(message)))
		return;
	if (word_decode(buffer_bytes(message), &heard)) {
		log_warn("pair: ignored a malformed message from the peer");
		return;
	}
	if (heard.refuses[0]) {
		be_refused(pair, heard.refuses);
		return;
	}
	if (!is_the_other(pair, &heard))
		return;
	note_unknown(pair, false);
	pair->has_unnoted &= pair->rules.facts.unsure || pair->rules.facts.apart;
	if (!pair->has_unnoted && !pair->cannot_save)
		pair_say_problem(pair, "");
	pair->peer_incidents = heard.incidents;
	set_incidents(pair, pair->state.box.history.incidents & ~heard.acknowledges);
	rules_heard(&pair->rules, &heard.word);
	ancestry_hear(pair, &heard);
	pair_decide(pair);
}
