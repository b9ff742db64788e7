/* SPDX-License-Identifier: Apache-2.0 */
/* plan.c - what a seed stands for: how many sites, how they are linked, and
 * every step. */
#include "tests/sim/pair/boxes.h"
#include "tests/sim/topology.h"

#include <assert.h>

#define PAUSE_MS_MAX 4000
#define STEPS_LEAST 40

const char *topology_name(enum topology topology)
{
	static const char *const names[TOPOLOGIES] = {"twin", "etcd", "machines", "etcd-machines",
						      "boxes"};

	return names[topology];
}

/* How often each step comes, by the mood of the run. */
enum mood { MOOD_CALM, MOOD_NETWORK, MOOD_CRASHES, MOOD_RESTORES, MOOD_ALL, MOODS };

static const unsigned char weights[STEP_KINDS][MOODS] = {
	/*               calm network crashes restores all */
	[STEP_WRITE] = {60, 60, 60, 60, 60}, [STEP_BURST] = {6, 6, 6, 6, 6},
	[STEP_CUT] = {3, 12, 4, 8, 8},	     [STEP_HEAL] = {3, 12, 5, 8, 8},
	[STEP_ONE_WAY] = {0, 4, 0, 1, 2},    [STEP_FLAP] = {0, 4, 1, 1, 2},
	[STEP_WILD] = {0, 3, 0, 0, 1},	     [STEP_REPLAY] = {0, 3, 1, 1, 1},
	[STEP_STOP] = {1, 2, 4, 3, 3},	     [STEP_START] = {2, 3, 8, 5, 5},
	[STEP_CRASH] = {0, 1, 16, 3, 6},     [STEP_SLOW] = {1, 2, 3, 1, 2},
	[STEP_FULL] = {0, 0, 3, 0, 1},	     [STEP_BACKUP] = {0, 0, 1, 8, 4},
	[STEP_RESTORE] = {0, 0, 1, 8, 4},    [STEP_CLONE] = {0, 0, 0, 2, 1},
	[STEP_PRUNE] = {2, 8, 4, 8, 6},	     [STEP_RULES] = {1, 1, 1, 1, 2},
	[STEP_CLOCK] = {1, 2, 2, 2, 3},	     [STEP_LEAP] = {0, 2, 1, 2, 2},
	[STEP_COMPARE] = {2, 4, 3, 4, 4},    [STEP_RESTART] = {1, 1, 4, 1, 2},
};

static enum step_kind choose(struct chance *chance, enum mood mood)
{
	unsigned total = 0, at;
	unsigned kind = 0;

	for (unsigned i = 0; i < STEP_KINDS; i++)
		total += weights[i][mood];
	at = chance_below(chance, total);
	while (at >= weights[kind][mood])
		at -= weights[kind++][mood];
	return (enum step_kind)kind;
}

static int64_t pause_ms(struct chance *chance)
{
	switch (chance_below(chance, 8)) {
	case 0:
		return chance_between(chance, 0, PAUSE_MS_MAX);
	case 1:
	case 2:
		return chance_between(chance, 0, 400);
	case 3:
		return 0;
	default:
		return chance_between(chance, 0, 60);
	}
}

/* Each site has a twin.  Further machines need room, and more steps for each circle. */
static unsigned sites_of(struct chance *chance, enum topology topology)
{
	if (topology_has_machines(topology))
		return chance_one_in(chance, 4) ? 4 : 2;
	return 2 * (1 + chance_below(chance, 3));
}

/* The weight of STEP_CLONE goes to removals.  In half of the runs, some other steps become clones
 * and losses of a database. */
static void add_twin_steps(struct plan *plan)
{
	static const enum step_kind kinds[] = {STEP_LOSE,   STEP_LOSE,	  STEP_RETURN, STEP_RETURN,
					       STEP_RETURN, STEP_REPLACE, STEP_CLONE,  STEP_CUT};
	struct chance chance = chance_of(plan->seed, 11);
	bool has_losses = chance_one_in(&chance, 2);

	for (unsigned i = 0; i < plan->count; i++) {
		if (plan->steps[i].kind == STEP_CLONE)
			plan->steps[i].kind = STEP_REMOVE;
		else if (has_losses && chance_one_in(&chance, 8))
			plan->steps[i].kind =
				kinds[chance_below(&chance, sizeof(kinds) / sizeof(*kinds))];
	}
}

/* The second machine matters only while the first one is away, and a barrier only after a full
 * resync, which a pruned log causes. */
static void add_machine_steps(struct plan *plan)
{
	static const enum step_kind kinds[] = {STEP_CLONE,  STEP_CLONE,	 STEP_ADD,    STEP_SWITCH,
					       STEP_SWITCH, STEP_SWITCH, STEP_SWITCH, STEP_PRUNE};
	struct chance chance = chance_of(plan->seed, 12);
	unsigned first = chance_below(&chance, plan->count / 3);

	for (unsigned i = first; i < plan->count; i++)
		if (chance_one_in(&chance, 6))
			plan->steps[i].kind =
				kinds[chance_below(&chance, sizeof(kinds) / sizeof(*kinds))];
}

void plan_make(struct plan *plan, uint64_t seed, enum topology topology)
{
	struct chance chance = chance_of(seed, 0), habits = chance_of(seed, 6);
	enum mood mood;

	if (topology == TOPOLOGY_BOXES) {
		boxes_plan(plan, seed);
		return;
	}
	chance_next(&chance); /* The plans of the stored seeds begin with the second number. */
	mood = (enum mood)chance_below(&chance, MOODS);
	plan->seed = seed;
	plan->deletes = chance_one_in(&habits, 4);
	plan->topology = topology;
	plan->sites = sites_of(&chance, plan->topology);
	assert(plan->sites < SITES_MAX);
	plan->keys = 3 + chance_below(&chance, 3) * chance_below(&chance, 9);
	plan->count = STEPS_LEAST + chance_below(&chance, 100);
	for (unsigned i = 0; i < plan->count; i++) {
		plan->left_out[i] = false;
		plan->steps[i].kind = choose(&chance, mood);
		plan->steps[i].target = (unsigned)(chance_next(&chance) >> 33);
		plan->steps[i].chance = chance_next(&chance);
		plan->steps[i].pause_ms = pause_ms(&chance);
	}
	add_twin_steps(plan);
	if (topology_has_machines(topology))
		add_machine_steps(plan);
}
