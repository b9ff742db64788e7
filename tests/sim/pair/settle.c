/* SPDX-License-Identifier: Apache-2.0 */
/* settle.c - the end of a run: faults stop, and both boxes serve as a pair; or one is gone for
 * good, the other leads alone if it may, and a new box takes the place of the old one. */
#include "shim/pair/membership.h"
#include "shim/pair/pair_internal.h"
#include "tests/sim/boxes/restores.h"

#include <stdlib.h>

#define SETTLE_MS 300000 /* until both must serve again */
#define SETTLE_STEP_MS 500
#define ANSWER_MS 10000
/* With `available` a box listens for a minute first, by a clock that may lag. */
#define ALONE_MS 150000

static bool is_pair(const struct boxes *world)
{
	const struct box *a = world->boxes[0], *b = world->boxes[1];

	return a->is_running && b->is_running && !a->must_end && !b->must_end && !a->is_leaving &&
	       !b->is_leaving &&
	       ((a->role == PAIR_LEADS && b->role == PAIR_FOLLOWS) ||
		(a->role == PAIR_FOLLOWS && b->role == PAIR_LEADS));
}

bool boxes_until_pair(struct boxes *world)
{
	for (int64_t ms = 0; ms < SETTLE_MS; ms += SETTLE_STEP_MS) {
		if (is_pair(world))
			return true;
		if (world->was_restored)
			restores_call_operator(world);
		boxes_pass(world, SETTLE_STEP_MS);
	}
	return false;
}

static void end_faults(struct boxes *world)
{
	world->passes[0] = world->passes[1] = true;
	world->slow_ms = 2;
	if (!world->witness_is_up)
		witness_start(world, false);
	sim_disk_kill_after(world->witness_disk, 0);
	for (int i = 0; i < 2; i++) {
		struct box *box = world->boxes[i];

		sim_disk_kill_after(box->disk, 0);
		sim_disk_full(box->disk, -1);
		box->is_full = false;
		box->slow_ms = 0;
		box->hears_witness = true;
		if (box->hangs_until_ms > world->now_ms)
			box->hangs_until_ms = world->now_ms;
		if (box->paused_until_ms > world->now_ms)
			box->paused_until_ms = world->now_ms;
		box_start(box);
	}
}

/* --- one dies for good ------------------------------------------------------------------------ */

/* What the dead box took along: the right to go on, or the only copy. */
static bool is_grave(const struct boxes *world, const struct box *dead, const struct box *left)
{
	return dead->wants || dead->is_alone || !left->is_level || world->forked ||
	       (world->has_witness ? !witness_knows(world->boxes[left->number]) : left->number);
}

static bool until_alone(struct boxes *world, const struct box *left)
{
	for (int64_t ms = 0; ms < ALONE_MS && left->role != PAIR_ALONE; ms += SETTLE_STEP_MS)
		boxes_pass(world, SETTLE_STEP_MS);
	return left->role == PAIR_ALONE;
}

/* A person's word is needed, and what only the dead box had is gone. */
static void go_on(struct boxes *world, struct box *left)
{
	world->has_lost = true;
	for (int i = 0; i < 10 && left->role != PAIR_ALONE; i++) {
		box_wish(left, WISH_GO_ON);
		until_alone(world, left);
	}
	if (left->role != PAIR_ALONE)
		boxes_fail(world, "P6",
			   "a person lets the box go on that is left, and it does not");
}

static void join_anew(struct boxes *world, struct box *dead, const struct buffer *token)
{
	char problem[PAIR_PROBLEM_BYTES] = "";
	struct pair_plan plan;

	sim_disk_free(dead->disk);
	dead->disk = sim_disk_new(chance_next(&world->chance));
	dead->stored = dead->apart = 0;
	memset(dead->has, 0, sizeof(dead->has));
	plan = (struct pair_plan){.data_dir = sim_disk_path(dead->disk),
				  .addresses = "10.0.0.3:2392"};
	boxes_current = dead;
	if (pair_join(&plan, buffer_bytes(token), problem))
		boxes_fail(world, "host", "the new box cannot join: %s", problem);
	boxes_count(world, BOXES_REPLACED);
	dead->stays_down = false;
	box_start(dead);
}

/* It may have led alone when the other died, and not know yet that this one is gone. */
static void lead_alone(struct boxes *world, const struct box *dead, struct box *left)
{
	if (until_alone(world, left))
		return;
	if (!is_grave(world, dead, left))
		boxes_fail(world, "P6", "the box that is left does not serve");
	go_on(world, left);
}

static void replace(struct boxes *world, struct box *dead, struct box *left)
{
	struct buffer token = BUFFER_INIT(INVITATION_BYTES_MAX);

	for (int i = 0; i < 20 && !token.size; i++) {
		lead_alone(world, dead, left);
		box_invite(left, &token);
		boxes_pass(world, 5000);
	}
	if (!token.size)
		boxes_fail(world, "P6", "no new box is invited in place of the dead one");
	join_anew(world, dead, &token);
	buffer_fini(&token);
}

/* A copy of its disk has come back in place of the other box, or reached that first. */
static void meet_a_copy(struct box *left)
{
	if (!left->is_running || !rules_is_original(&left->pair->rules))
		return;
	boxes_count(left->world, BOXES_TWINS);
	boxes_current = left;
	pair_on_twin(left->pair, true);
	if (left->must_end)
		boxes_fail(left->world, "P6", "who leads alone gives way to a copy of itself");
}

static void lose_one(struct boxes *world)
{
	struct box *dead = world->boxes[chance_below(&world->chance, 2)];
	struct box *left = world->boxes[!dead->number];

	box_tell(dead, "is gone for good");
	dead->stays_down = true;
	box_crash(dead, true);
	end_faults(world);
	lead_alone(world, dead, left);
	meet_a_copy(left);
	world->has_lost |= world->forked != 0; /* a person may have been asked before */
	replace(world, dead, left);
}

/* --- the end ---------------------------------------------------------------------------------- */

static void ask_both(struct boxes *world, enum asked what)
{
	for (int i = 0; i < 2; i++) {
		client_ask(world->boxes[i], what, &world->chance);
		for (int ms = 0; ms < ANSWER_MS && clients_wait(world->boxes[i]); ms += 100)
			boxes_pass(world, 100);
	}
}

/* A write and a read at either port come to an end. */
void boxes_serve_once(struct boxes *world)
{
	const uint64_t *seen = world->result->seen;
	uint64_t writes = seen[BOXES_WRITES], reads = seen[BOXES_READS];

	ask_both(world, ASK_PUT);
	ask_both(world, ASK_READ);
	if (seen[BOXES_WRITES] < writes + 2 || seen[BOXES_READS] < reads + 2)
		boxes_fail(world, "P6", "somebody is not answered");
}

void boxes_settle(struct boxes *world)
{
	if (chance_one_in(&world->chance, 4))
		lose_one(world);
	end_faults(world);
	if (!boxes_until_pair(world))
		boxes_fail(world, "P6", "they do not come to serve as a pair again");
	ask_both(world, ASK_DISARM); /* a disk was full */
	if (world->has_restores) {
		restores_check_failover(world);
		restores_check_descendant(world);
	}
	boxes_serve_once(world);
	boxes_pass(world, 1000);
	if (!is_pair(world))
		boxes_fail(world, "P6", "without a fault the pair falls apart");
	check_pair(world);
	boxes_count(world, BOXES_PAIRED);
}
