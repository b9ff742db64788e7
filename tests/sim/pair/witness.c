/* SPDX-License-Identifier: Apache-2.0 */
/* witness.c - shim/pair/witness/witness.h in the simulator: the real votes on a simulated disk.
 *
 * A request may arrive long after its member has timed out, and a reply may be slow or lost. */
#include "shim/pair/witness/witness.h"

#include "shim/pair/pair_internal.h"
#include "tests/sim/pair/boxes.h"

#include <stdlib.h>

#define WAY_MS_MAX 20
#define SLOW_MS_MAX 10000
#define LATE_MS_MAX 30000

struct witness_client {
	struct member *member;
	witness_answered_fn *on_answer;
	void *context;
	struct witness_request question;
	struct witness_reply reply;
	bool is_busy, is_answered;
	int64_t way_ms_max;
	uint64_t number; /* of the request */
};

struct question_under_way {
	uint64_t number;
	unsigned member;
	struct witness_request question;
	bool is_late;
};

/* --- the witness ------------------------------------------------------------------------------ */

static void wake(struct boxes *world)
{
	char problem[PAIR_PROBLEM_BYTES];

	if (!world->votes && world->witness_is_up)
		assert(!votes_new(sim_disk_path(world->witness_disk), &world->votes, problem));
}

void witness_stop(struct boxes *world)
{
	votes_free(world->votes);
	world->votes = NULL;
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

static bool ask(struct boxes *world, const struct witness_request *question,
		struct witness_reply *ret_reply)
{
	wake(world);
	if (!world->votes)
		return false;
	votes_answer(world->votes, question, ret_reply);
	if (!sim_disk_is_dead(world->witness_disk))
		return true;
	witness_stop(world);
	witness_start(world, false);
	return false;
}

bool witness_knows(const struct member *member)
{
	struct witness_request question = {.kind = WITNESS_POLL};
	struct witness_reply reply;

	memcpy(question.pair, member->pair->core.state.member.pair, sizeof(question.pair));
	return ask(member->world, &question, &reply) && reply.kind != REPLY_UNKNOWN;
}

bool witness_votes(struct boxes *world, const struct witness_request *question)
{
	struct witness_reply reply;

	return ask(world, question, &reply) && reply.kind == REPLY_YES;
}

/* `kedge pair create`. */
bool witness_ask(struct witness_endpoint *witness, const struct witness_request *question,
		 struct witness_reply *ret_reply, char problem[PAIR_PROBLEM_BYTES])
{
	(void)problem;
	memset(witness->key, 1, sizeof(witness->key));
	return ask(boxes_current->world, question, ret_reply);
}

/* --- the member's side ------------------------------------------------------------------------ */

enum err witness_client_new(struct loop *loop, const struct witness_endpoint *witness,
			    witness_answered_fn *on_answer, void *context,
			    struct witness_client **ret_caller)
{
	struct witness_client *caller = calloc(1, sizeof(*caller));

	(void)loop;
	(void)witness;
	assert(caller);
	caller->member = boxes_current;
	caller->on_answer = on_answer;
	caller->context = context;
	caller->member->caller = caller;
	*ret_caller = caller;
	return ERR_OK;
}

static void time_out(struct witness_client *caller, int64_t extra_ms)
{
	member_later_for(caller->member, DUE_WITNESS,
			 (int64_t)member_lasts(caller->member, WITNESS_WAIT_MS) + extra_ms,
			 caller->number);
}

void witness_client_hurry(struct witness_client *caller)
{
	time_out(caller, 0);
}

bool witness_client_ask(struct witness_client *caller, const struct witness_request *question)
{
	struct boxes *world = caller->member->world;
	struct chance *chance = &caller->member->chance;
	struct question_under_way *way;
	int64_t slow_ms;

	if (caller->is_busy)
		return false;
	caller->is_busy = true;
	caller->member->wants |= question->kind == WITNESS_VOTE;
	caller->is_answered = false;
	caller->question = *question;
	caller->number = ++world->last_question;
	slow_ms = chance_one_in(chance, 10) ? SLOW_MS_MAX : 0;
	caller->way_ms_max = WAY_MS_MAX + slow_ms / 2;
	time_out(caller, slow_ms);
	way = malloc(sizeof(*way));
	assert(way);
	*way = (struct question_under_way){
		.number = caller->number,
		.member = caller->member->number,
		.question = *question,
		.is_late = !caller->member->hears_witness || chance_one_in(chance, 20),
	};
	if (way->is_late && chance_one_in(chance, 2)) {
		free(way);
		return true;
	}
	boxes_later_with(world, DUE_QUESTION,
			 chance_between(chance, 0, way->is_late ? LATE_MS_MAX : caller->way_ms_max),
			 way);
	return true;
}

/* At the witness. */
void witness_handle_request(struct boxes *world, void *data)
{
	struct question_under_way *way = data;
	struct member *member = world->members[way->member];
	struct witness_client *caller = member->caller;
	struct witness_reply reply;
	bool answers = ask(world, &way->question, &reply);

	if (answers && way->is_late)
		boxes_count(world, BOXES_LATE);
	if (answers && !way->is_late && caller && caller->is_busy &&
	    caller->number == way->number && !chance_one_in(&world->chance, 50)) {
		caller->reply = reply;
		caller->is_answered = true;
		member_later_for(member, DUE_WITNESS,
				 chance_between(&world->chance, 0, caller->way_ms_max),
				 way->number);
	}
	free(way);
}

/* At the member: the reply or the timeout, whichever comes first. */
void witness_handle_answer(struct witness_client *caller, uint64_t number)
{
	struct witness_request question;
	struct witness_reply reply;

	if (!caller || !caller->is_busy || caller->number != number)
		return;
	question = caller->question;
	reply = caller->reply;
	caller->is_busy = false;
	boxes_count(caller->member->world, caller->is_answered ? BOXES_ANSWERS : BOXES_NO_ANSWER);
	member_trace(caller->member, "asked the witness (%d, turn %d): %s", (int)question.kind,
		     (int)question.epoch,
		     !caller->is_answered	   ? "silence"
		     : reply.kind == REPLY_YES	   ? "yes"
		     : reply.kind == REPLY_NO	   ? "no"
		     : reply.kind == REPLY_UNKNOWN ? "who are you?"
						   : "refused");
	caller->on_answer(caller->context, &question, caller->is_answered ? &reply : NULL,
			  caller->is_answered ? "" : "silence");
}

void witness_client_free(struct witness_client *caller)
{
	if (!caller)
		return;
	caller->member->caller = NULL;
	free(caller);
}
