/* SPDX-License-Identifier: Apache-2.0 */
/* two_members.h - a model of two members with the real election, their stores, a witness and a
 * link. act() performs one event at a time.  Only test_election.c includes it, after the election's
 * sources. */
#ifndef TESTS_UNIT_PAIR_TWO_MEMBERS_H
#define TESTS_UNIT_PAIR_TWO_MEMBERS_H

#include "shim/pair/election/election.h"

#include <stdio.h>
#include <string.h>

#define WRITES_MAX 4
#define WORDS_MAX 4
#define BIT(write) (1u << (write))

/* --- the world -------------------------------------------------------------------------------- */

/* What may happen, and how often. */
struct limits {
	uint8_t writes, crashes, cuts, stops, switches, deaths, late, restores, go_ons;
	uint8_t is_available; /* the policy; constant */
};

struct node {
	struct election election;
	struct election_facts disk;
	/* The facts are written, but the rest of the action is pending. */
	struct election_action action;
	bool busy; /* `action` is pending */
	bool up, dead;
	uint64_t last_number;

	/* The store, which acts in the role `mode` until the driver changes it. */
	enum pair_role mode;
	bool needs_other; /* degraded, and the peer has caught up */
	uint8_t log[WRITES_MAX], rows, shown;
	uint8_t pending; /* the write in progress */
	bool stored;
	bool mute; /* the pending write was in progress when the peer was lost */

	/* In transit to this member. */
	bool newly; /* a session has begun */
	struct peer_state words[WORDS_MAX];
	uint8_t word_count, row, ack;
	uint8_t question, late_question; /* in transit to the witness: the requested epoch */
	uint8_t answer, answer_epoch;	 /* 0: none, else 1 + enum witness_answer */
	uint8_t poll, registration,
		registration_run; /* poll: 1 + the run that did not know the pair */
	bool wants;		  /* requested a vote, and has not reconnected since */
};

struct world {
	struct node member[2];
	bool link, session;
	struct {
		bool knows;
		uint8_t epoch, who, run;
	} witness;
	uint8_t written, acked;
	bool forked;		  /* an operator promoted a member that may be behind */
	uint8_t seen[WRITES_MAX]; /* which write clients saw under a revision */
	struct limits left;
	const char *wrong;
};

static void decide(struct world *world, int i);

static void begin(struct world *world, const struct limits *limits)
{
	static const struct election_facts in_sync = {.epoch = 1, .in_sync = true};

	memset(world, 0, sizeof(*world));
	world->link = true;
	world->witness.knows = true;
	world->witness.epoch = 1;
	world->left = *limits;
	for (int i = 0; i < 2; i++) {
		struct node *member = &world->member[i];

		member->up = true;
		member->disk = in_sync;
		election_init(&member->election, (uint8_t)i, &in_sync, 0);
		member->election.is_available = limits->is_available;
		decide(world, i);
	}
}

static void expect(struct world *world, bool is_right, const char *wrong)
{
	if (!is_right && !world->wrong && !world->forked)
		world->wrong = wrong;
}

static unsigned all_of(const struct node *member)
{
	unsigned writes = 0;

	for (int i = 0; i < member->rows; i++)
		writes |= BIT(member->log[i]);
	return writes;
}

static void show(struct world *world, struct node *member, uint8_t rows)
{
	for (; member->shown < rows; member->shown++) {
		uint8_t *seen = &world->seen[member->shown];

		expect(world, !*seen || *seen == member->log[member->shown],
		       "P4: one revision has two contents");
		*seen = member->log[member->shown];
	}
}

static bool share_session(const struct world *world)
{
	return world->session && !world->member[0].newly && !world->member[1].newly &&
	       world->member[0].election.connected && world->member[1].election.connected;
}

/* --- a model of the driver -------------------------------------------------------------------- */

static void take_mode(struct world *world, struct node *member)
{
	if (member->mode == member->election.role)
		return;
	member->mode = member->election.role;
	if (member->mode == PAIR_WAITING)
		member->row = 0;
	if (member->mode == PAIR_CATCHING_UP) {
		member->pending = 0; /* the process restarts, or a full copy is installed */
		world->member[0].wants = world->member[1].wants = false;
	}
	if (member->mode == PAIR_DEGRADED) {
		member->needs_other = false;
		show(world, member, (uint8_t)(member->rows - (member->pending && member->stored)));
	}
}

static void execute(struct world *world, int i)
{
	struct node *member = &world->member[i], *other = &world->member[1 - i];

	member->busy = false;
	take_mode(world, member);
	if (member->action.send_state && world->session && !member->newly) {
		if (other->word_count == WORDS_MAX)
			memmove(other->words, other->words + 1,
				sizeof(*other->words) * --other->word_count);
		election_own_state(&member->election, &other->words[other->word_count++]);
	}
	if (member->action.request_vote) {
		member->question = (uint8_t)(member->election.facts.epoch + 1);
		member->wants = true;
	}
	if (member->action.poll)
		election_polled(&member->election, world->witness.knows);
	if (member->action.register_pair) {
		member->registration = (uint8_t)member->election.facts.epoch;
		member->registration_run = (uint8_t)(member->poll - 1);
		member->poll = 0;
	}
}

static void decide(struct world *world, int i)
{
	struct node *member = &world->member[i];

	while (!member->busy && election_step(&member->election, &member->action)) {
		/* No database is lost here, so the recovery from such a loss must not be needed. */
		if (member->action.what && strstr(member->action.what, "neither member can prove"))
			world->wrong = "P6: no member knows that it has every acknowledged write";
		if (member->action.write) {
			member->disk = member->election.facts;
			member->busy = true;
		} else {
			execute(world, i);
		}
	}
	if (!member->busy && !member->election.peer_caught_up)
		member->needs_other = false;
	world->forked |= member->election.facts.unfenced;
	if (member->last_number < member->election.number)
		member->last_number = member->election.number;
}

/* --- events ----------------------------------------------------------------------------------- */

enum action {
	/* In the order in which they run after the faults have ended. */
	MEND,
	RESTART,
	CONNECT,
	NOTICE_LINK,
	NOTICE_SILENCE,
	FINISH,
	HEAR,
	STORE,
	SETTLE,
	REPLAY,
	SHOW,
	COPY,
	BE_IN_STEP,
	END,
	LOOK,
	TEACH,
	ANSWER,
	HEAR_WITNESS,
	TELL,
	SET_ASIDE,
	WAKE,
	/* Work and faults. */
	WRITE,
	STOP,
	SWITCH,
	GO_ON,
	CRASH,
	CUT,
	DIE,
	LATE,
	ARRIVE_LATE,
	FORGET,
	ACTIONS
};

static const char *const action_names[] = {
	"mend",
	"restart",
	"connect",
	"notices the link",
	"notices silence",
	"goes on after a write",
	"hears",
	"stores",
	"settles",
	"replays",
	"shows",
	"copies to the other",
	"has the other in step",
	"ends",
	"looks for the witness",
	"teaches the witness",
	"is answered by the witness",
	"hears the witness",
	"has told the other",
	"sets its log aside",
	"wakes",
	"writes",
	"is to stop",
	"is to switch",
	"is to go on",
	"crashes",
	"is cut",
	"dies",
	"has its question delayed",
	"has its late question heard",
	"witness forgets",
};

static void fall(struct world *world, int i)
{
	struct node *member = &world->member[i];

	member->up = false;
	member->busy = false;
	member->mode = PAIR_WAITING;
	member->needs_other = false;
	member->pending = 0;
	member->row = member->ack = member->word_count = 0;
	member->newly = false;
	member->answer = 0;
	member->poll = 0;
	world->session = false;
	memset(&member->election, 0, sizeof(member->election));
}

static bool settle(struct world *world, int i)
{
	struct node *member = &world->member[i];
	bool by_other = member->ack == member->pending;
	bool by_itself = member->mode == PAIR_DEGRADED && !member->needs_other;

	if (!member->pending || !member->stored || (!by_other && !by_itself) ||
	    member->mode == PAIR_WAITING)
		return false;
	expect(world, by_itself || all_of(&world->member[1 - i]) & BIT(member->pending),
	       "P1: acknowledged, and the other has not got it");
	world->acked |= (uint8_t)BIT(member->pending);
	member->pending = member->ack = 0;
	show(world, member, member->rows);
	return true;
}

static bool copy(struct world *world, int i)
{
	struct node *from = &world->member[i], *to = &world->member[1 - i];

	if (from->mode != PAIR_DEGRADED || to->mode != PAIR_CATCHING_UP || !share_session(world) ||
	    from->election.other.role != PAIR_CATCHING_UP || from->needs_other || from->pending ||
	    (from->rows == to->rows && !memcmp(from->log, to->log, from->rows)))
		return false;
	expect(world, to->shown <= from->rows && !memcmp(from->log, to->log, to->shown),
	       "P4: what clients saw is gone");
	memcpy(to->log, from->log, sizeof(to->log));
	to->rows = from->rows;
	if (to->shown > to->rows) /* after a split brain, its clients relist */
		to->shown = to->rows;
	return true;
}

static bool be_in_step(struct world *world, int i)
{
	struct node *from = &world->member[i], *to = &world->member[1 - i];

	if (from->mode != PAIR_DEGRADED || to->mode != PAIR_CATCHING_UP || !share_session(world) ||
	    from->election.other.role != PAIR_CATCHING_UP || from->needs_other || from->pending ||
	    from->busy || from->rows != to->rows || memcmp(from->log, to->log, from->rows) != 0)
		return false;
	from->needs_other = true;
	election_peer_caught_up(&from->election, true);
	return true;
}

static bool write(struct world *world, int i)
{
	struct node *member = &world->member[i];

	if ((member->mode != PAIR_DEGRADED && member->mode != PAIR_LEADER) || member->pending ||
	    !world->left.writes)
		return false;
	world->left.writes--;
	member->pending = ++world->written;
	member->stored = false;
	member->ack = 0;
	if ((member->mode == PAIR_LEADER || member->needs_other) && share_session(world))
		world->member[1 - i].row = member->pending;
	return true;
}

static bool replay(struct world *world, int i)
{
	struct node *member = &world->member[i];

	if (!member->row || (member->mode != PAIR_FOLLOWER && member->mode != PAIR_CATCHING_UP) ||
	    member->newly)
		return false;
	member->log[member->rows++] = member->row;
	if (share_session(world))
		world->member[1 - i].ack = member->row;
	member->row = 0;
	return true;
}

static bool at_rest(struct node *member)
{
	if (member->busy || member->election.head >= 0 || member->election.role != member->mode)
		return false;
	if (member->mode == PAIR_WAITING ? member->pending && !member->stored
					 : member->mode != PAIR_HANDING_OVER || member->pending)
		return false;
	election_quiesced(&member->election, member->rows);
	return true;
}

/* --- events at the witness -------------------------------------------------------------------- */

static enum vote_result ask(struct world *world, int i, uint8_t wanted)
{
	if (!world->witness.knows)
		return VOTE_UNANSWERED;
	if (world->witness.epoch >= wanted &&
	    (world->witness.epoch != wanted || world->witness.who != i + 1))
		return VOTE_DENIED;
	world->witness.epoch = wanted;
	world->witness.who = (uint8_t)(i + 1);
	return VOTE_GRANTED;
}

static bool register_pair(struct world *world, int i)
{
	struct node *member = &world->member[i];

	if (!member->registration)
		return false;
	if (!world->witness.knows && world->witness.run == member->registration_run) {
		world->witness.knows = true;
		world->witness.epoch = member->registration;
		world->witness.who = (uint8_t)(i + 1);
	}
	member->registration = 0;
	return true;
}

static bool poll(struct world *world, struct node *member)
{
	if (member->busy || world->witness.knows || member->poll || member->registration ||
	    (member->election.role != PAIR_DEGRADED && member->election.role != PAIR_LEADER))
		return false;
	member->poll = (uint8_t)(1 + world->witness.run);
	election_witness_is_new(&member->election);
	return true;
}

static bool witness_acts(struct world *world, int i, enum action action)
{
	struct node *member = &world->member[i];

	switch ((int)action) {
	case ANSWER:
		if (!member->question)
			return false;
		member->answer = (uint8_t)(1 + ask(world, i, member->question));
		member->answer_epoch = member->question;
		member->question = 0;
		return true;
	case HEAR_WITNESS:
		if (!member->answer || member->busy || !member->up)
			return false;
		election_vote_result(&member->election, (enum vote_result)(member->answer - 1),
				     member->answer_epoch);
		member->answer = 0;
		return true;
	case LATE:
		if (!world->left.late || !member->question || member->late_question)
			return false;
		world->left.late--;
		member->late_question = member->question;
		member->question = 0;
		return true;
	default:
		if (!member->late_question)
			return false;
		ask(world, i, member->late_question);
		member->late_question = 0;
		return true;
	}
}

/* --- events of the whole model ---------------------------------------------------------------- */

static bool take(uint8_t *left)
{
	if (!*left)
		return false;
	--*left;
	return true;
}

static bool world_acts(struct world *world, enum action action)
{
	struct node *member = world->member;

	switch ((int)action) {
	case MEND:
		if (world->link)
			return false;
		world->link = true;
		return true;
	case CUT:
		if (!world->link || !take(&world->left.cuts))
			return false;
		world->link = world->session = false;
		return true;
	case FORGET:
		if (!world->witness.knows || !take(&world->left.restores))
			return false;
		world->witness.knows = false;
		world->witness.epoch = world->witness.who = 0;
		world->witness.run++;
		return true;
	default: /* CONNECT */
		if (!world->link || world->session || !member[0].up || !member[1].up)
			return false;
		world->session = true;
		for (int i = 0; i < 2; i++) {
			member[i].newly = true;
			member[i].word_count = member[i].row = member[i].ack = 0;
		}
		return true;
	}
}

static bool conductor_acts(struct world *world, int i, enum action action)
{
	struct node *member = &world->member[i];

	if (member->busy)
		return false;
	switch ((int)action) {
	case NOTICE_LINK:
		if (!member->newly)
			return false;
		member->newly = false;
		election_connected(&member->election, ++member->last_number);
		return true;
	case NOTICE_SILENCE:
		if (!member->election.connected || world->session)
			return false;
		member->word_count = member->row = member->ack = 0;
		election_disconnected(&member->election);
		return true;
	case HEAR:
		if (!member->word_count || member->newly)
			return false;
		election_received(&member->election, &member->words[0]);
		election_compared(&member->election,
				  &(struct lineage_comparison){.is_known = true});
		memmove(member->words, member->words + 1,
			sizeof(*member->words) * --member->word_count);
		return true;
	case WAKE:
		if (!member->election.is_timer_set)
			return false;
		election_timer_fired(&member->election);
		if (world->left.is_available) /* time may pass */
			member->election.disconnected_ms = DISCONNECTED_MS_MAX;
		return true;
	case TELL:
		if (!election_yields(&member->election) || !member->election.facts.fork ||
		    member->election.is_sent)
			return false;
		election_changes_sent(&member->election);
		return true;
	case SET_ASIDE:
		if (!member->election.facts.diverged || member->election.is_secured)
			return false;
		election_surplus_secured(&member->election);
		return true;
	case GO_ON:
		if (!world->left.go_ons || election_set_intent(&member->election, INTENT_PROMOTE))
			return false;
		world->left.go_ons--;
		world->forked = true;
		return true;
	case STOP:
		if (member->election.intent || !take(&world->left.stops))
			return false;
		election_set_intent(&member->election, INTENT_STOP);
		return true;
	default: /* SWITCH */
		return world->left.switches && !member->election.intent &&
		       !election_set_intent(&member->election, INTENT_SWITCHOVER) &&
		       take(&world->left.switches);
	}
}

static bool store_acts(struct world *world, int i, enum action action)
{
	struct node *member = &world->member[i];

	switch ((int)action) {
	case STORE:
		if (!member->pending || member->stored)
			return false;
		member->log[member->rows++] = member->pending;
		member->stored = true;
		return true;
	case SETTLE:
		return settle(world, i);
	case REPLAY:
		return replay(world, i);
	case SHOW:
		if (member->mode != PAIR_FOLLOWER || member->shown == member->rows ||
		    !(world->acked & BIT(member->log[member->shown])))
			return false;
		show(world, member, (uint8_t)(member->shown + 1));
		return true;
	case COPY:
		return copy(world, i);
	case BE_IN_STEP:
		return be_in_step(world, i);
	default:
		return write(world, i);
	}
}

static bool fate(struct world *world, int i, enum action action)
{
	struct node *member = &world->member[i];

	switch ((int)action) {
	case RESTART:
		if (member->up || member->dead)
			return false;
		member->up = true;
		election_init(&member->election, (uint8_t)i, &member->disk, member->rows);
		member->election.is_available = world->left.is_available;
		return true;
	case END:
		if (!member->up || member->election.intent != INTENT_STOP || member->busy)
			return false;
		break;
	case CRASH:
		if (!member->up || !take(&world->left.crashes))
			return false;
		break;
	default: /* DIE */
		if (!member->up || !take(&world->left.deaths))
			return false;
		member->dead = true;
		break;
	}
	fall(world, i);
	return true;
}

/* False: the action is not possible in this state. */
static bool act(struct world *world, int i, enum action action)
{
	struct node *member = &world->member[i];
	bool done = false;

	if (action == MEND || action == CUT || action == FORGET || action == CONNECT)
		return !i && world_acts(world, action);
	if (action == RESTART || action == END || action == CRASH || action == DIE)
		done = fate(world, i, action);
	else if (action == ANSWER || action == HEAR_WITNESS || action == LATE ||
		 action == ARRIVE_LATE)
		done = witness_acts(world, i, action);
	else if (action == TEACH)
		done = register_pair(world, i);
	else if (!member->up)
		return false;
	else if (action == FINISH && member->busy)
		execute(world, i), done = true;
	else if (action == LOOK)
		done = poll(world, member);
	else if (action >= STORE && action <= BE_IN_STEP)
		done = store_acts(world, i, action);
	else if (action == WRITE)
		done = write(world, i);
	else if (action != FINISH)
		done = conductor_acts(world, i, action);
	if (!done || !member->up)
		return done;
	decide(world, i);
	while (at_rest(member)) /* the actions that follow the event at once */
		decide(world, i);
	return true;
}

/* --- invariants ------------------------------------------------------------------------------- */

static void check(struct world *world)
{
	for (int i = 0; i < 2; i++) {
		const struct node *member = &world->member[i], *other = &world->member[1 - i];
		bool answers = member->mode == PAIR_DEGRADED ||
			       (member->mode == PAIR_LEADER && share_session(world) &&
				(other->mode == PAIR_FOLLOWER || other->mode == PAIR_CATCHING_UP));

		expect(world, !answers || !(world->acked & ~all_of(member)),
		       "P1, P3: who answers has not got all that was acknowledged");
	}
	expect(world,
	       world->member[0].mode != PAIR_DEGRADED || world->member[1].mode != PAIR_DEGRADED,
	       "P2: both acknowledge alone");
}

/* Whether the right to lead, or the only copy of some data, was lost with the dead member. */
static bool is_grave(const struct node *dead, const struct node *left)
{
	return dead->wants || dead->disk.degraded || !left->disk.in_sync;
}

static bool serves(const struct world *world)
{
	const struct node *member = world->member;

	for (int i = 0; i < 2; i++)
		if (member[i].dead)
			return member[1 - i].dead || member[1 - i].mode == PAIR_DEGRADED ||
			       is_grave(&member[i], &member[1 - i]);
	if (member[0].busy || member[1].busy)
		return false;
	return ((member[0].mode == PAIR_LEADER && member[1].mode == PAIR_FOLLOWER) ||
		(member[1].mode == PAIR_LEADER && member[0].mode == PAIR_FOLLOWER)) &&
	       (world->forked || !(world->acked & ~(all_of(&member[0]) & all_of(&member[1]))));
}

#endif
