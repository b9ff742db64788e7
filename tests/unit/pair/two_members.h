/* SPDX-License-Identifier: Apache-2.0 */
/* two_boxes.h - a world of two boxes with the real rules, their stores, a witness and a cable, in
 * which one thing happens at a time: act().  Included by test_rules.c alone, after the rules. */
#ifndef TESTS_UNIT_PAIR_TWO_BOXES_H
#define TESTS_UNIT_PAIR_TWO_BOXES_H

#include "shim/pair/rules.h"

#include <stdio.h>
#include <string.h>

#define WRITES_MAX 4
#define WORDS_MAX 4
#define BIT(write) (1u << (write))

/* --- the world -------------------------------------------------------------------------------- */

/* What may happen, and how often. */
struct limits {
	uint8_t writes, crashes, cuts, stops, switches, deaths, late, restores, go_ons;
	uint8_t is_available; /* the policy; stays */
};

struct node {
	struct rules rules;
	struct pair_facts disk;
	struct rules_order order; /* facts are written; the rest of it is still to be done */
	bool busy;		  /* ... for that */
	bool up, dead;
	uint64_t last_number;

	/* The store: does what `mode` says, until the conductor tells it otherwise. */
	enum pair_role mode;
	bool needs_other; /* alone, and the other follows in step */
	uint8_t log[WRITES_MAX], rows, shown;
	uint8_t pending; /* the write under way */
	bool stored;
	bool mute; /* it had the pending write when the other was lost: no word will come */

	/* Under way to this box. */
	bool newly; /* a session has begun */
	struct pair_word words[WORDS_MAX];
	uint8_t word_count, row, ack;
	uint8_t question, late_question;  /* from here to the witness: the turn that is wanted */
	uint8_t answer, answer_turn;	  /* 0: none, else 1 + enum witness_answer */
	uint8_t look, lesson, lesson_run; /* look: 1 + the run that did not know the pair */
	bool wants;			  /* asked, and has not met the other since */
};

struct world {
	struct node box[2];
	bool link, session;
	struct {
		bool knows;
		uint8_t turn, who, run;
	} witness;
	uint8_t written, acked;
	bool forked;		  /* a person let a box go on that may be behind */
	uint8_t seen[WRITES_MAX]; /* which write clients saw under a revision */
	struct limits left;
	const char *wrong;
};

static void decide(struct world *world, int i);

static void begin(struct world *world, const struct limits *limits)
{
	static const struct pair_facts level = {.turn = 1, .level = true};

	memset(world, 0, sizeof(*world));
	world->link = true;
	world->witness.knows = true;
	world->witness.turn = 1;
	world->left = *limits;
	for (int i = 0; i < 2; i++) {
		struct node *box = &world->box[i];

		box->up = true;
		box->disk = level;
		rules_init(&box->rules, (uint8_t)i, &level, 0);
		box->rules.is_available = limits->is_available;
		decide(world, i);
	}
}

static void expect(struct world *world, bool is_right, const char *wrong)
{
	if (!is_right && !world->wrong && !world->forked)
		world->wrong = wrong;
}

static unsigned all_of(const struct node *box)
{
	unsigned writes = 0;

	for (int i = 0; i < box->rows; i++)
		writes |= BIT(box->log[i]);
	return writes;
}

static void show(struct world *world, struct node *box, uint8_t rows)
{
	for (; box->shown < rows; box->shown++) {
		uint8_t *seen = &world->seen[box->shown];

		expect(world, !*seen || *seen == box->log[box->shown],
		       "P4: one revision has two contents");
		*seen = box->log[box->shown];
	}
}

static bool share_session(const struct world *world)
{
	return world->session && !world->box[0].newly && !world->box[1].newly &&
	       world->box[0].rules.linked && world->box[1].rules.linked;
}

/* --- the conductor, as the rules want it ------------------------------------------------------ */

static void take_mode(struct world *world, struct node *box)
{
	if (box->mode == box->rules.role)
		return;
	box->mode = box->rules.role;
	if (box->mode == PAIR_WAITS)
		box->row = 0;
	if (box->mode == PAIR_JOINS) {
		box->pending = 0; /* the process begins anew, or the copy takes its place */
		world->box[0].wants = world->box[1].wants = false;
	}
	if (box->mode == PAIR_ALONE) {
		box->needs_other = false;
		show(world, box, (uint8_t)(box->rows - (box->pending && box->stored)));
	}
}

static void carry_out(struct world *world, int i)
{
	struct node *box = &world->box[i], *other = &world->box[1 - i];

	box->busy = false;
	take_mode(world, box);
	if (box->order.say && world->session && !box->newly) {
		if (other->word_count == WORDS_MAX)
			memmove(other->words, other->words + 1,
				sizeof(*other->words) * --other->word_count);
		rules_word(&box->rules, &other->words[other->word_count++]);
	}
	if (box->order.ask) {
		box->question = (uint8_t)(box->rules.facts.turn + 1);
		box->wants = true;
	}
	if (box->order.look)
		rules_looked(&box->rules, world->witness.knows);
	if (box->order.teach) {
		box->lesson = (uint8_t)box->rules.facts.turn;
		box->lesson_run = (uint8_t)(box->look - 1);
		box->look = 0;
	}
}

static void decide(struct world *world, int i)
{
	struct node *box = &world->box[i];

	while (!box->busy && rules_step(&box->rules, &box->order)) {
		if (box->order.write) {
			box->disk = box->rules.facts;
			box->busy = true;
		} else {
			carry_out(world, i);
		}
	}
	if (!box->busy && !box->rules.in_step)
		box->needs_other = false;
	world->forked |= box->rules.facts.unsure;
	if (box->last_number < box->rules.number)
		box->last_number = box->rules.number;
}

/* --- what may happen -------------------------------------------------------------------------- */

enum action {
	/* In the order in which it goes on when no more faults come. */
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
	struct node *box = &world->box[i];

	box->up = false;
	box->busy = false;
	box->mode = PAIR_WAITS;
	box->needs_other = false;
	box->pending = 0;
	box->row = box->ack = box->word_count = 0;
	box->newly = false;
	box->answer = 0;
	box->look = 0;
	world->session = false;
	memset(&box->rules, 0, sizeof(box->rules));
}

static bool settle(struct world *world, int i)
{
	struct node *box = &world->box[i];
	bool by_other = box->ack == box->pending;
	bool by_itself = box->mode == PAIR_ALONE && !box->needs_other;

	if (!box->pending || !box->stored || (!by_other && !by_itself) || box->mode == PAIR_WAITS)
		return false;
	expect(world, by_itself || all_of(&world->box[1 - i]) & BIT(box->pending),
	       "P1: acknowledged, and the other has not got it");
	world->acked |= (uint8_t)BIT(box->pending);
	box->pending = box->ack = 0;
	show(world, box, box->rows);
	return true;
}

static bool copy(struct world *world, int i)
{
	struct node *from = &world->box[i], *to = &world->box[1 - i];

	if (from->mode != PAIR_ALONE || to->mode != PAIR_JOINS || !share_session(world) ||
	    from->rules.other.role != PAIR_JOINS || from->needs_other || from->pending ||
	    (from->rows == to->rows && !memcmp(from->log, to->log, from->rows)))
		return false;
	expect(world, to->shown <= from->rows && !memcmp(from->log, to->log, to->shown),
	       "P4: what clients saw is gone");
	memcpy(to->log, from->log, sizeof(to->log));
	to->rows = from->rows;
	if (to->shown > to->rows) /* after a fork: its clients list again */
		to->shown = to->rows;
	return true;
}

static bool be_in_step(struct world *world, int i)
{
	struct node *from = &world->box[i], *to = &world->box[1 - i];

	if (from->mode != PAIR_ALONE || to->mode != PAIR_JOINS || !share_session(world) ||
	    from->rules.other.role != PAIR_JOINS || from->needs_other || from->pending ||
	    from->busy || from->rows != to->rows || memcmp(from->log, to->log, from->rows))
		return false;
	from->needs_other = true;
	rules_in_step(&from->rules, true);
	return true;
}

static bool write(struct world *world, int i)
{
	struct node *box = &world->box[i];

	if ((box->mode != PAIR_ALONE && box->mode != PAIR_LEADS) || box->pending ||
	    !world->left.writes)
		return false;
	world->left.writes--;
	box->pending = ++world->written;
	box->stored = false;
	box->ack = 0;
	if ((box->mode == PAIR_LEADS || box->needs_other) && share_session(world))
		world->box[1 - i].row = box->pending;
	return true;
}

static bool replay(struct world *world, int i)
{
	struct node *box = &world->box[i];

	if (!box->row || (box->mode != PAIR_FOLLOWS && box->mode != PAIR_JOINS) || box->newly)
		return false;
	box->log[box->rows++] = box->row;
	if (share_session(world))
		world->box[1 - i].ack = box->row;
	box->row = 0;
	return true;
}

static bool at_rest(struct node *box)
{
	if (box->busy || box->rules.head >= 0 || box->rules.role != box->mode)
		return false;
	if (box->mode == PAIR_WAITS ? box->pending && !box->stored
				    : box->mode != PAIR_RESTS || box->pending)
		return false;
	rules_at_rest(&box->rules, box->rows);
	return true;
}

/* --- ... to the witness */

static enum witness_answer ask(struct world *world, int i, uint8_t wanted)
{
	if (!world->witness.knows)
		return WITNESS_SILENT;
	if (world->witness.turn >= wanted &&
	    (world->witness.turn != wanted || world->witness.who != i + 1))
		return WITNESS_NO;
	world->witness.turn = wanted;
	world->witness.who = (uint8_t)(i + 1);
	return WITNESS_YES;
}

static bool teach(struct world *world, int i)
{
	struct node *box = &world->box[i];

	if (!box->lesson)
		return false;
	if (!world->witness.knows && world->witness.run == box->lesson_run) {
		world->witness.knows = true;
		world->witness.turn = box->lesson;
		world->witness.who = (uint8_t)(i + 1);
	}
	box->lesson = 0;
	return true;
}

static bool look(struct world *world, struct node *box)
{
	if (box->busy || world->witness.knows || box->look || box->lesson ||
	    (box->rules.role != PAIR_ALONE && box->rules.role != PAIR_LEADS))
		return false;
	box->look = (uint8_t)(1 + world->witness.run);
	rules_witness_is_new(&box->rules);
	return true;
}

static bool witness_acts(struct world *world, int i, enum action action)
{
	struct node *box = &world->box[i];

	switch ((int)action) {
	case ANSWER:
		if (!box->question)
			return false;
		box->answer = (uint8_t)(1 + ask(world, i, box->question));
		box->answer_turn = box->question;
		box->question = 0;
		return true;
	case HEAR_WITNESS:
		if (!box->answer || box->busy || !box->up)
			return false;
		rules_witness(&box->rules, (enum witness_answer)(box->answer - 1),
			      box->answer_turn);
		box->answer = 0;
		return true;
	case LATE:
		if (!world->left.late || !box->question || box->late_question)
			return false;
		world->left.late--;
		box->late_question = box->question;
		box->question = 0;
		return true;
	default:
		if (!box->late_question)
			return false;
		ask(world, i, box->late_question);
		box->late_question = 0;
		return true;
	}
}

/* --- ... to all */

static bool take(uint8_t *left)
{
	if (!*left)
		return false;
	--*left;
	return true;
}

static bool world_acts(struct world *world, enum action action)
{
	struct node *box = world->box;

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
		world->witness.turn = world->witness.who = 0;
		world->witness.run++;
		return true;
	default: /* CONNECT */
		if (!world->link || world->session || !box[0].up || !box[1].up)
			return false;
		world->session = true;
		for (int i = 0; i < 2; i++) {
			box[i].newly = true;
			box[i].word_count = box[i].row = box[i].ack = 0;
		}
		return true;
	}
}

static bool conductor_acts(struct world *world, int i, enum action action)
{
	struct node *box = &world->box[i];

	if (box->busy)
		return false;
	switch ((int)action) {
	case NOTICE_LINK:
		if (!box->newly)
			return false;
		box->newly = false;
		rules_linked(&box->rules, ++box->last_number);
		return true;
	case NOTICE_SILENCE:
		if (!box->rules.linked || world->session)
			return false;
		box->word_count = box->row = box->ack = 0;
		rules_silent(&box->rules);
		return true;
	case HEAR:
		if (!box->word_count || box->newly)
			return false;
		rules_heard(&box->rules, &box->words[0]);
		memmove(box->words, box->words + 1, sizeof(*box->words) * --box->word_count);
		return true;
	case WAKE:
		if (!box->rules.is_patient)
			return false;
		rules_woke(&box->rules);
		if (world->left.is_available) /* time may pass */
			box->rules.silent_ms = PATIENCE_MAX_MS;
		return true;
	case TELL:
		if (!rules_yields(&box->rules) || !box->rules.facts.fork || box->rules.is_told)
			return false;
		rules_told(&box->rules);
		return true;
	case SET_ASIDE:
		if (!box->rules.facts.apart || box->rules.is_aside)
			return false;
		rules_set_aside(&box->rules);
		return true;
	case GO_ON:
		if (!world->left.go_ons || rules_wish(&box->rules, WISH_GO_ON))
			return false;
		world->left.go_ons--;
		world->forked = true;
		return true;
	case STOP:
		if (box->rules.wish || !take(&world->left.stops))
			return false;
		rules_wish(&box->rules, WISH_STOP);
		return true;
	default: /* SWITCH */
		return world->left.switches && !box->rules.wish &&
		       !rules_wish(&box->rules, WISH_SWITCH) && take(&world->left.switches);
	}
}

static bool store_acts(struct world *world, int i, enum action action)
{
	struct node *box = &world->box[i];

	switch ((int)action) {
	case STORE:
		if (!box->pending || box->stored)
			return false;
		box->log[box->rows++] = box->pending;
		box->stored = true;
		return true;
	case SETTLE:
		return settle(world, i);
	case REPLAY:
		return replay(world, i);
	case SHOW:
		if (box->mode != PAIR_FOLLOWS || box->shown == box->rows ||
		    !(world->acked & BIT(box->log[box->shown])))
			return false;
		show(world, box, (uint8_t)(box->shown + 1));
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
	struct node *box = &world->box[i];

	switch ((int)action) {
	case RESTART:
		if (box->up || box->dead)
			return false;
		box->up = true;
		rules_init(&box->rules, (uint8_t)i, &box->disk, box->rows);
		box->rules.is_available = world->left.is_available;
		return true;
	case END:
		if (!box->up || box->rules.wish != WISH_STOP || box->busy)
			return false;
		break;
	case CRASH:
		if (!box->up || !take(&world->left.crashes))
			return false;
		break;
	default: /* DIE */
		if (!box->up || !take(&world->left.deaths))
			return false;
		box->dead = true;
		break;
	}
	fall(world, i);
	return true;
}

/* False: that cannot happen now. */
static bool act(struct world *world, int i, enum action action)
{
	struct node *box = &world->box[i];
	bool done = false;

	if (action == MEND || action == CUT || action == FORGET || action == CONNECT)
		return !i && world_acts(world, action);
	if (action == RESTART || action == END || action == CRASH || action == DIE)
		done = fate(world, i, action);
	else if (action == ANSWER || action == HEAR_WITNESS || action == LATE ||
		 action == ARRIVE_LATE)
		done = witness_acts(world, i, action);
	else if (action == TEACH)
		done = teach(world, i);
	else if (!box->up)
		return false;
	else if (action == FINISH && box->busy)
		carry_out(world, i), done = true;
	else if (action == LOOK)
		done = look(world, box);
	else if (action >= STORE && action <= BE_IN_STEP)
		done = store_acts(world, i, action);
	else if (action == WRITE)
		done = write(world, i);
	else if (action != FINISH)
		done = conductor_acts(world, i, action);
	if (!done || !box->up)
		return done;
	decide(world, i);
	while (at_rest(box)) /* what can wait for nothing else */
		decide(world, i);
	return true;
}

/* --- what must hold --------------------------------------------------------------------------- */

static void check(struct world *world)
{
	for (int i = 0; i < 2; i++) {
		const struct node *box = &world->box[i], *other = &world->box[1 - i];
		bool answers = box->mode == PAIR_ALONE ||
			       (box->mode == PAIR_LEADS && share_session(world) &&
				(other->mode == PAIR_FOLLOWS || other->mode == PAIR_JOINS));

		expect(world, !answers || !(world->acked & ~all_of(box)),
		       "P1, P3: who answers has not got all that was acknowledged");
	}
	expect(world, world->box[0].mode != PAIR_ALONE || world->box[1].mode != PAIR_ALONE,
	       "P2: both acknowledge alone");
}

/* What the dead box took along: the right to go on, or the only copy. */
static bool is_grave(const struct node *dead, const struct node *left)
{
	return dead->wants || dead->disk.alone || !left->disk.level;
}

static bool serves(const struct world *world)
{
	const struct node *box = world->box;

	for (int i = 0; i < 2; i++)
		if (box[i].dead)
			return box[1 - i].dead || box[1 - i].mode == PAIR_ALONE ||
			       is_grave(&box[i], &box[1 - i]);
	if (box[0].busy || box[1].busy)
		return false;
	return ((box[0].mode == PAIR_LEADS && box[1].mode == PAIR_FOLLOWS) ||
		(box[1].mode == PAIR_LEADS && box[0].mode == PAIR_FOLLOWS)) &&
	       (world->forked || !(world->acked & ~(all_of(&box[0]) & all_of(&box[1]))));
}

#endif
