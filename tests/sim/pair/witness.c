/* SPDX-License-Identifier: Apache-2.0 */
/* witness.c - shim/pair/witness.h in the simulator: the real register on a disk of its own.
 *
 * A question may get there long after its box has given up, and an answer may be lost. */
#include "shim/pair/witness.h"

#include "shim/pair/pair_internal.h"
#include "tests/sim/boxes/boxes.h"

#include <stdlib.h>

#define WAY_MS_MAX 20
#define LATE_MS_MAX 30000

struct witness_caller {
	struct box *box;
	witness_answered_fn *on_answer;
	void *context;
	struct question question;
	struct reply reply;
	bool is_busy, is_answered;
	uint64_t number; /* of the question */
};

struct question_under_way {
	uint64_t number;
	unsigned box;
	struct question question;
	bool is_late;
};

/* --- the witness ------------------------------------------------------------------------------ */

static void wake(struct boxes *world)
{
	char problem[PAIR_PROBLEM_BYTES];

	if (!world->book && world->witness_is_up)
		assert(!register_new(sim_disk_path(world->witness_disk), &world->book, problem));
}

void witness_stop(struct boxes *world)
{
	register_free(world->book);
	world->book = NULL;
	world->witness_is_up = false;
	sim_disk_crash(world->witness_disk);
}

void witness_start(struct boxes *world, bool forgets)
{
	if (forgets) {
		sim_disk_free(world->witness_disk);
		world->witness_disk = sim_disk_new(chance_next(&world->chance));
	}
	world->witness_is_up = true;
	wake(world);
}

static bool ask(struct boxes *world, const struct question *question, struct reply *ret_reply)
{
	wake(world);
	if (!world->book)
		return false;
	register_answer(world->book, question, ret_reply);
	if (!sim_disk_is_dead(world->witness_disk))
		return true;
	witness_stop(world);
	witness_start(world, false);
	return false;
}

bool witness_knows(const struct box *box)
{
	struct question question = {.kind = QUESTION_LOOK};
	struct reply reply;

	memcpy(question.pair, box->pair->state.box.pair, sizeof(question.pair));
	return ask(box->world, &question, &reply) && reply.kind != REPLY_UNKNOWN;
}

bool witness_votes(struct boxes *world, const struct question *question)
{
	struct reply reply;

	return ask(world, question, &reply) && reply.kind == REPLY_YES;
}

/* `kedge pair create`. */
bool witness_ask(struct witness_at *witness, const struct question *question,
		 struct reply *ret_reply, char problem[PAIR_PROBLEM_BYTES])
{
	(void)problem;
	memset(witness->key, 1, sizeof(witness->key));
	return ask(boxes_current->world, question, ret_reply);
}

/* --- a box that asks -------------------------------------------------------------------------- */

enum err witness_caller_new(struct loop *loop, const struct witness_at *witness,
			    witness_answered_fn *on_answer, void *context,
			    struct witness_caller **ret_caller)
{
	struct witness_caller *caller = calloc(1, sizeof(*caller));

	(void)loop;
	(void)witness;
	assert(caller);
	caller->box = boxes_current;
	caller->on_answer = on_answer;
	caller->context = context;
	caller->box->caller = caller;
	*ret_caller = caller;
	return ERR_OK;
}

bool witness_caller_ask(struct witness_caller *caller, const struct question *question)
{
	struct boxes *world = caller->box->world;
	struct chance *chance = &caller->box->chance;
	struct question_under_way *way;

	if (caller->is_busy)
		return false;
	caller->is_busy = true;
	caller->box->wants |= question->kind == QUESTION_ASK;
	caller->is_answered = false;
	caller->question = *question;
	caller->number = ++world->last_question;
	box_later_for(caller->box, DUE_WITNESS, (int64_t)box_lasts(caller->box, WITNESS_WAIT_MS),
		      caller->number);
	way = malloc(sizeof(*way));
	assert(way);
	*way = (struct question_under_way){
		.number = caller->number,
		.box = caller->box->number,
		.question = *question,
		.is_late = !caller->box->hears_witness || chance_one_in(chance, 20),
	};
	if (way->is_late && chance_one_in(chance, 2)) {
		free(way);
		return true;
	}
	boxes_later_with(world, DUE_QUESTION,
			 chance_between(chance, 0, way->is_late ? LATE_MS_MAX : WAY_MS_MAX), way);
	return true;
}

/* At the witness. */
void witness_heed(struct boxes *world, void *data)
{
	struct question_under_way *way = data;
	struct box *box = world->boxes[way->box];
	struct witness_caller *caller = box->caller;
	struct reply reply;
	bool answers = ask(world, &way->question, &reply);

	if (answers && way->is_late)
		boxes_count(world, BOXES_LATE);
	if (answers && !way->is_late && caller && caller->is_busy &&
	    caller->number == way->number && !chance_one_in(&world->chance, 50)) {
		caller->reply = reply;
		caller->is_answered = true;
		box_later_for(box, DUE_WITNESS, chance_between(&world->chance, 0, WAY_MS_MAX),
			      way->number);
	}
	free(way);
}

/* At the box: an answer, or the end of its patience; whichever comes first. */
void witness_heed_answer(struct witness_caller *caller, uint64_t number)
{
	struct question question;
	struct reply reply;

	if (!caller || !caller->is_busy || caller->number != number)
		return;
	question = caller->question;
	reply = caller->reply;
	caller->is_busy = false;
	boxes_count(caller->box->world, caller->is_answered ? BOXES_ANSWERS : BOXES_NO_ANSWER);
	box_tell(caller->box, "asked the witness (%d, turn %d): %s", (int)question.kind,
		 (int)question.turn,
		 !caller->is_answered	       ? "silence"
		 : reply.kind == REPLY_YES     ? "yes"
		 : reply.kind == REPLY_NO      ? "no"
		 : reply.kind == REPLY_UNKNOWN ? "who are you?"
					       : "refused");
	caller->on_answer(caller->context, &question, caller->is_answered ? &reply : NULL,
			  caller->is_answered ? "" : "silence");
}

void witness_caller_free(struct witness_caller *caller)
{
	if (!caller)
		return;
	caller->box->caller = NULL;
	free(caller);
}
