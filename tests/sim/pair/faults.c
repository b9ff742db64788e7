/* SPDX-License-Identifier: Apache-2.0 */
/* faults.c - the steps of a run: client requests, faults and operator actions. */
#include "tests/sim/pair/boxes.h"

#include "shim/pair/pair_internal.h"
#include "tests/sim/pair/corruption.h"
#include "tests/sim/pair/restores.h"

#include <stdlib.h>

/* These values are stored in struct step, whose own enum names the steps of the sync topologies. */
enum fault {
	F_WRITE,
	F_READ,
	F_BURST,
	F_COMPACT,
	F_CUT,
	F_ONE_WAY,
	F_MEND,
	F_SLOW_CABLE,
	F_KILL,
	F_KILL_AT_WORK,
	F_POWER,
	F_START,
	F_STOP,
	F_SWITCH,
	F_PAUSE,
	F_HANG,
	F_SLOW_DISK,
	F_FULL,
	F_WITNESS_AWAY, /* unreachable for one member */
	F_WITNESS_DOWN,
	F_WITNESS_FORGETS,
	F_GO_ON,
	FAULTS
};

/* In one run of three, some steps become these.  Their numbers follow those of enum fault. */
enum restore_fault {
	R_IMAGE = FAULTS,
	R_IMAGE_WITNESS,
	R_RESTORE,
	R_RESTORE_WITNESS,
	R_DELETE,
	R_MOVE,
	R_CLONE,
	R_CORRUPT,
};

enum mood { CALM, CABLE, CRASHES, PEOPLE, ALL, MOODS };

static const unsigned char weights[FAULTS][MOODS] = {
	/*             calm cable crashes people all */
	[F_WRITE] = {60, 60, 60, 60, 60},
	[F_READ] = {20, 20, 20, 20, 20},
	[F_BURST] = {5, 5, 5, 5, 5},
	[F_COMPACT] = {2, 2, 2, 2, 2},
	[F_CUT] = {2, 14, 3, 4, 6},
	[F_ONE_WAY] = {0, 5, 0, 1, 2},
	[F_MEND] = {3, 18, 6, 8, 9},
	[F_SLOW_CABLE] = {1, 5, 1, 1, 2},
	[F_KILL] = {1, 1, 8, 3, 4},
	[F_KILL_AT_WORK] = {0, 1, 12, 2, 5},
	[F_POWER] = {0, 0, 4, 2, 2},
	[F_START] = {2, 3, 14, 6, 8},
	[F_STOP] = {1, 1, 2, 8, 3},
	[F_SWITCH] = {2, 2, 2, 10, 4},
	[F_PAUSE] = {0, 4, 2, 1, 3},
	[F_HANG] = {0, 2, 3, 1, 2},
	[F_SLOW_DISK] = {1, 1, 3, 1, 2},
	[F_FULL] = {0, 0, 2, 1, 1},
	[F_WITNESS_AWAY] = {0, 5, 2, 2, 3},
	[F_WITNESS_DOWN] = {1, 3, 3, 2, 2},
	[F_WITNESS_FORGETS] = {0, 2, 1, 1, 1},
	[F_GO_ON] = {0, 0, 0, 6, 0},
};

static void plan_restores(struct plan *plan)
{
	static const enum restore_fault kinds[] = {
		R_IMAGE,   R_IMAGE,   R_IMAGE,		 R_IMAGE,  R_IMAGE_WITNESS, R_RESTORE,
		R_RESTORE, R_RESTORE, R_RESTORE_WITNESS, R_DELETE, R_MOVE,	    R_CLONE,
	};
	struct chance chance = chance_of(plan->seed, 6);
	unsigned rarity = 5 + chance_below(&chance, 20);

	for (unsigned i = 0; boxes_has_restores(plan) && i < plan->count; i++) {
		unsigned at = chance_below(&chance, sizeof(kinds) / sizeof(*kinds));

		if (!chance_one_in(&chance, rarity))
			continue;
		plan->steps[i].kind = (enum step_kind)kinds[at];
		if (kinds[at] >= R_RESTORE && chance_one_in(&chance, 2))
			plan->steps[i].pause_ms = chance_between(&chance, 0, 30000);
	}
}

/* In every second run with restores. */
static void plan_corruption(struct plan *plan)
{
	struct chance chance = chance_of(plan->seed, 7);

	for (unsigned i = 0; plan->seed % 6 == 3 && i < plan->count; i++) {
		if (!chance_one_in(&chance, 20))
			continue;
		plan->steps[i].kind = (enum step_kind)R_CORRUPT;
		plan->steps[i].pause_ms = chance_between(&chance, 0, 10000);
	}
}

bool boxes_has_restores(const struct plan *plan)
{
	return plan->seed % 3 == 0;
}

void boxes_plan(struct plan *plan, uint64_t seed)
{
	struct chance chance = chance_of(seed, 0);
	enum mood mood = (enum mood)chance_below(&chance, MOODS);
	unsigned total = 0;

	for (unsigned i = 0; i < FAULTS; i++)
		total += weights[i][mood];
	plan->seed = seed;
	plan->topology = TOPOLOGY_BOXES;
	plan->sites = 2 + !chance_one_in(&chance, 4); /* with a witness */
	plan->sites += 2 * chance_one_in(&chance, 4); /* `available` */
	plan->count = 30 + chance_below(&chance, 90);
	for (unsigned i = 0; i < plan->count; i++) {
		struct step *step = &plan->steps[i];
		unsigned at = chance_below(&chance, total), kind = 0;

		while (at >= weights[kind][mood])
			at -= weights[kind++][mood];
		step->kind = (enum step_kind)kind;
		step->target = (unsigned)(chance_next(&chance) >> 33);
		step->chance = chance_next(&chance);
		step->pause_ms = chance_between(&chance, 0, chance_one_in(&chance, 6) ? 5000 : 60);
		plan->left_out[i] = false;
	}
	plan_restores(plan);
	plan_corruption(plan);
}

/* --- clients ---------------------------------------------------------------------------------- */

static void ask_write(struct boxes *world, struct member *member)
{
	static const enum asked kinds[] = {ASK_PUT, ASK_PUT,	ASK_PUT,  ASK_CAS,
					   ASK_CAS, ASK_DELETE, ASK_GRANT};

	client_ask(member, kinds[chance_below(&world->chance, 7)], &world->chance);
}

static void burst(struct boxes *world)
{
	for (unsigned i = 3 + chance_below(&world->chance, 20); i; i--) {
		struct member *member = world->members[chance_below(&world->chance, 2)];

		if (chance_one_in(&world->chance, 3))
			client_ask(member, ASK_READ, &world->chance);
		else
			ask_write(world, member);
	}
}

/* --- faults ----------------------------------------------------------------------------------- */

static void pass(struct boxes *world, bool first, bool second)
{
	world->passes[0] = first;
	world->passes[1] = second;
}

static void pause_member(struct boxes *world, struct member *member)
{
	if (!member->is_running)
		return;
	member->paused_until_ms = world->now_ms + chance_between(&world->chance, 10, 8000);
	boxes_count(world, BOXES_PAUSES);
}

static void hang(struct boxes *world, struct member *member)
{
	member->hangs_from_ms = world->now_ms;
	member->hangs_until_ms = world->now_ms + chance_between(&world->chance, 50, 10000);
	boxes_count(world, BOXES_HANGS);
}

static void fill(struct boxes *world, struct member *member)
{
	member->is_full = !member->is_full;
	sim_disk_full(member->disk,
		      member->is_full ? chance_between(&world->chance, 0, 100000) : -1);
	boxes_count(world, BOXES_FULL);
}

static void lose_power(struct boxes *world)
{
	boxes_count(world, BOXES_POWER);
	for (int i = 0; i < 2; i++)
		member_crash(world->members[i], true);
}

static void stop_witness(struct boxes *world, bool forgets)
{
	if (!world->has_witness)
		return;
	if (world->witness_is_up)
		witness_stop(world);
	else
		witness_start(world, false);
	if (!forgets)
		return;
	boxes_count(world, BOXES_FORGOT);
	witness_start(world, true);
}

static void do_fault(struct boxes *world, enum fault fault, struct member *member)
{
	switch (fault) {
	case F_CUT:
		boxes_count(world, BOXES_CUTS);
		pass(world, false, false);
		break;
	case F_ONE_WAY:
		boxes_count(world, BOXES_ONE_WAY);
		pass(world, member->number, !member->number);
		break;
	case F_MEND:
		pass(world, true, true);
		break;
	case F_SLOW_CABLE:
		world->slow_ms = world->slow_ms > 2 ? 2 : chance_between(&world->chance, 3, 400);
		break;
	case F_KILL:
		member_crash(member, chance_one_in(&world->chance, 2));
		break;
	case F_KILL_AT_WORK:
		sim_disk_kill_after(member->disk, (uint64_t)chance_between(&world->chance, 1, 60));
		break;
	case F_POWER:
		lose_power(world);
		break;
	case F_PAUSE:
		pause_member(world, member);
		break;
	case F_HANG:
		hang(world, member);
		break;
	case F_SLOW_DISK:
		member->slow_ms = member->slow_ms ? 0 : chance_between(&world->chance, 1, 200);
		break;
	case F_FULL:
		fill(world, member);
		break;
	case F_WITNESS_AWAY:
		member->hears_witness = !member->hears_witness;
		break;
	case F_WITNESS_DOWN:
	case F_WITNESS_FORGETS:
		stop_witness(world, fault == F_WITNESS_FORGETS);
		break;
	case F_WRITE:
	case F_READ:
	case F_BURST:
	case F_COMPACT:
	case F_START:
	case F_STOP:
	case F_SWITCH:
	case F_GO_ON:
	case FAULTS:
		break;
	}
}

static void do_restore_fault(struct boxes *world, enum restore_fault fault, struct member *member)
{
	switch (fault) {
	case R_IMAGE:
		restores_take_image(world, member->number);
		break;
	case R_IMAGE_WITNESS:
		restores_take_image(world, 2);
		break;
	case R_RESTORE:
		restores_restore_member(member);
		break;
	case R_RESTORE_WITNESS:
		restores_restore_witness(world);
		break;
	case R_DELETE:
		restores_delete_database(member);
		break;
	case R_MOVE:
		restores_move_both(world);
		break;
	case R_CORRUPT:
		corruption_strike(member);
		break;
	case R_CLONE:
		restores_boot_clone(member);
		break;
	}
}

void boxes_step(struct boxes *world, const struct step *step)
{
	enum fault fault = (enum fault)step->kind;
	struct member *member = world->members[step->target % 2];

	if (fault >= FAULTS) {
		do_restore_fault(world, (enum restore_fault)step->kind, member);
		return;
	}
	switch (fault) {
	case F_WRITE:
		ask_write(world, member);
		break;
	case F_READ:
		client_ask(member, ASK_READ, &world->chance);
		break;
	case F_BURST:
		burst(world);
		break;
	case F_COMPACT:
		client_ask(member, ASK_COMPACT, &world->chance);
		break;
	case F_START:
		member_start(member);
		break;
	case F_STOP:
		member_leave(member);
		break;
	case F_SWITCH:
		member_wish(member, INTENT_SWITCHOVER);
		break;
	case F_GO_ON:
		member_wish(member, INTENT_PROMOTE);
		break;
	case F_CUT:
	case F_ONE_WAY:
	case F_MEND:
	case F_SLOW_CABLE:
	case F_KILL:
	case F_KILL_AT_WORK:
	case F_POWER:
	case F_PAUSE:
	case F_HANG:
	case F_SLOW_DISK:
	case F_FULL:
	case F_WITNESS_AWAY:
	case F_WITNESS_DOWN:
	case F_WITNESS_FORGETS:
	case FAULTS:
		do_fault(world, fault, member);
		break;
	}
}
