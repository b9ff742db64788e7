/* SPDX-License-Identifier: Apache-2.0 */
/* settle.c - the end of a run.  Faults stop, and both members must serve as a pair.  In some runs,
 * one member is lost for good, the other leads if it may, and a new member replaces the lost
 * one. */
#include "shim/pair/membership/membership.h"
#include "shim/pair/pair_internal.h"
#include "tests/sim/pair/corruption.h"
#include "tests/sim/pair/restores.h"

#include <stdlib.h>

#define SETTLE_MS 300000 /* until both must serve again */
#define SETTLE_STEP_MS 500
#define ANSWER_MS 10000
/* With `available`, a member first waits for a minute, by a clock that may be slow. */
#define ALONE_MS 150000

static bool is_pair(const struct boxes *world)
{
	const struct member *a = world->members[0], *b = world->members[1];

	return a->is_running && b->is_running && !a->must_end && !b->must_end && !a->is_leaving &&
	       !b->is_leaving && !corruption_of(a) && !corruption_of(b) &&
	       ((a->role == PAIR_LEADER && b->role == PAIR_FOLLOWER) ||
		(a->role == PAIR_FOLLOWER && b->role == PAIR_LEADER));
}

bool boxes_until_pair(struct boxes *world)
{
	for (int64_t ms = 0; ms < SETTLE_MS; ms += SETTLE_STEP_MS) {
		if (is_pair(world))
			return true;
		if (world->was_restored)
			restores_call_operator(world);
		corruption_call_operator(world);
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
		struct member *member = world->members[i];

		sim_disk_kill_after(member->disk, 0);
		sim_disk_full(member->disk, -1);
		member->is_full = false;
		member->slow_ms = 0;
		member->hears_witness = true;
		if (member->hangs_until_ms > world->now_ms)
			member->hangs_until_ms = world->now_ms;
		if (member->paused_until_ms > world->now_ms)
			member->paused_until_ms = world->now_ms;
		member_start(member);
	}
}

/* --- one member is lost for good -------------------------------------------------------------- */

/* Whether the right to lead, or the only copy of some data, was lost with the dead member. */
static bool is_grave(const struct boxes *world, const struct member *dead,
		     const struct member *left)
{
	return dead->wants || dead->is_degraded || !left->is_in_sync || world->forked ||
	       (world->has_witness ? !witness_knows(world->members[left->number]) : left->number);
}

static bool until_degraded(struct boxes *world, const struct member *left)
{
	for (int64_t ms = 0; ms < ALONE_MS && left->role != PAIR_DEGRADED; ms += SETTLE_STEP_MS)
		boxes_pass(world, SETTLE_STEP_MS);
	return left->role == PAIR_DEGRADED;
}

/* Promotes the remaining member.  Data that only the dead member had is lost. */
static void go_on(struct boxes *world, struct member *left)
{
	world->has_lost = true;
	for (int i = 0; i < 10 && left->role != PAIR_DEGRADED; i++) {
		member_wish(left, INTENT_PROMOTE);
		until_degraded(world, left);
	}
	if (left->role != PAIR_DEGRADED)
		boxes_fail(world, "P6",
			   "a person lets the box go on that is left, and it does not");
}

static void join_new_member(struct boxes *world, struct member *dead, const struct buffer *token)
{
	char problem[PAIR_PROBLEM_BYTES] = "";
	struct pair_plan plan;

	sim_disk_free(dead->disk);
	dead->disk = sim_disk_new(chance_next(&world->chance));
	dead->stored = dead->diverged = 0;
	memset(dead->has, 0, sizeof(dead->has));
	plan = (struct pair_plan){.data_dir = sim_disk_path(dead->disk),
				  .addresses = "10.0.0.3:2392"};
	boxes_current = dead;
	if (pair_join(&plan, buffer_bytes(token), problem))
		boxes_fail(world, "host", "the new box cannot join: %s", problem);
	boxes_count(world, BOXES_REPLACED);
	dead->stays_down = false;
	member_start(dead);
}

/* The remaining member must lead by itself, unless the loss requires an operator. */
static void lead_degraded(struct boxes *world, const struct member *dead, struct member *left)
{
	if (until_degraded(world, left))
		return;
	if (!is_grave(world, dead, left))
		boxes_fail(world, "P6", "the box that is left does not serve");
	go_on(world, left);
}

static void replace(struct boxes *world, struct member *dead, struct member *left)
{
	struct buffer token = BUFFER_INIT(INVITATION_BYTES_MAX);

	for (int i = 0; i < 20 && !token.size; i++) {
		lead_degraded(world, dead, left);
		member_invite(left, &token);
		boxes_pass(world, 5000);
	}
	if (!token.size)
		boxes_fail(world, "P6", "no new box is invited in place of the dead one");
	join_new_member(world, dead, &token);
	buffer_fini(&token);
}

/* A clone of the remaining member appears, and must not displace the original. */
static void meet_a_copy(struct member *left)
{
	if (!left->is_running || !election_is_original(&left->pair->core.election))
		return;
	boxes_count(left->world, BOXES_TWINS);
	boxes_current = left;
	pair_on_clone(left->pair, true);
	if (left->must_end)
		boxes_fail(left->world, "P6", "who leads alone gives way to a copy of itself");
}

static void lose_one(struct boxes *world)
{
	struct member *dead = world->members[chance_below(&world->chance, 2)];
	struct member *left = world->members[!dead->number];

	member_trace(dead, "is gone for good");
	dead->stays_down = true;
	member_crash(dead, true);
	end_faults(world);
	dead->damage.kind = DAMAGE_NONE;
	corruption_mend(left);
	lead_degraded(world, dead, left);
	meet_a_copy(left);
	world->has_lost |= world->forked != 0; /* an earlier promotion may have lost writes */
	replace(world, dead, left);
}

/* --- the end ---------------------------------------------------------------------------------- */

static void ask_one(struct member *member, enum asked what)
{
	client_ask(member, what, &member->world->chance);
	for (int ms = 0; ms < ANSWER_MS && clients_wait(member); ms += 100)
		boxes_pass(member->world, 100);
}

void boxes_write_once(struct member *member)
{
	ask_one(member, ASK_PUT);
}

static void ask_both(struct boxes *world, enum asked what)
{
	for (int i = 0; i < 2; i++)
		ask_one(world->members[i], what);
}

/* A write and a read must succeed at each member. */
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
		if (chance_one_in(&world->chance, 2))
			restores_check_last_commit(world);
		corruption_check_repair(world);
	}
	boxes_serve_once(world);
	boxes_pass(world, 1000);
	if (!is_pair(world))
		boxes_fail(world, "P6", "without a fault the pair falls apart");
	check_pair(world);
	boxes_count(world, BOXES_PAIRED);
}
