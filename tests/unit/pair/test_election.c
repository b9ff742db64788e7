/* SPDX-License-Identifier: Apache-2.0 */
/* test_election.c - runs the real election for two members, a witness and a link.  It searches
 * every order of crashes, partitions and late messages within small limits, and takes long random
 * walks.  It then repeats that with each mistake of shim/pair/mistakes.h, which must be found.
 *
 * Between a write of the facts and the rest of its action, the store keeps running and anything may
 * crash.  These invariants are checked in each state, numbered as in the formal model:
 *
 *     P1, P3  a member that serves has every write that was ever acknowledged
 *     P2      at most one member acknowledges writes by itself
 *     P4      what clients saw at a revision never changes, at either member
 *     P6      when faults end, both serve as a pair, or the survivor serves if it may
 *
 * RUNS=n multiplies the number of random walks. */
#define PAIR_HAS_MISTAKES
#include "shim/pair/election/connect_steps.c" /* NOLINT(bugprone-suspicious-include) */
#include "shim/pair/election/election.c"      /* NOLINT(bugprone-suspicious-include) */
#include "shim/pair/election/election_step.c" /* NOLINT(bugprone-suspicious-include) */
#include "shim/pair/election/restore_steps.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/unit/pair/two_members.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum pair_mistake pair_mistake = PAIR_MISTAKES; /* none */

/* --- canonical states ------------------------------------------------------------------------- */

/* State numbers are only compared, so they can be renumbered. */
static void renumber(struct world *world, int i)
{
	struct node *member = &world->member[i], *other = &world->member[1 - i];
	uint64_t *numbers[2 * WORDS_MAX + 4];
	size_t count = 0;
	uint64_t least = 0, next = 0;

	numbers[count++] = &member->last_number;
	numbers[count++] = &member->election.number;
	numbers[count++] = &member->election.other.heard;
	numbers[count++] = &other->election.other.number;
	for (int k = 0; k < other->word_count; k++)
		numbers[count++] = &other->words[k].number;
	for (int k = 0; k < member->word_count; k++)
		numbers[count++] = &member->words[k].heard;
	for (;;) {
		uint64_t smallest = UINT64_MAX;

		for (size_t k = 0; k < count; k++)
			if (*numbers[k] > least && *numbers[k] < smallest)
				smallest = *numbers[k];
		if (smallest == UINT64_MAX)
			return;
		next++;
		for (size_t k = 0; k < count; k++)
			if (*numbers[k] == smallest)
				*numbers[k] = next;
		least = next;
	}
}

struct hasher {
	uint64_t a;
};

static void add(struct hasher *hasher, uint64_t value)
{
	hasher->a = (hasher->a ^ value) * 0x9E3779B97F4A7C15ULL;
	hasher->a ^= hasher->a >> 29;
}

static void add_word(struct hasher *hasher, const struct peer_state *peer_state)
{
	add(hasher,
	    peer_state->number | peer_state->heard << 8 | peer_state->epoch << 16 |
		    (uint64_t)(uint8_t)peer_state->head << 24 | (uint64_t)peer_state->role << 32 |
		    (uint64_t)peer_state->in_sync << 36 | (uint64_t)peer_state->degraded << 37 |
		    (uint64_t)peer_state->led << 38 | (uint64_t)peer_state->wants_lead << 39 |
		    (uint64_t)peer_state->unfenced << 40 | (uint64_t)peer_state->behind << 41);
}

static void add_facts(struct hasher *hasher, const struct election_facts *facts)
{
	add(hasher, facts->epoch | (uint64_t)facts->in_sync << 8 | (uint64_t)facts->degraded << 9 |
			    (uint64_t)facts->unfenced << 11 | (uint64_t)facts->diverged << 10 |
			    (uint64_t)facts->refused << 12 | (uint64_t)facts->behind << 14 |
			    (uint64_t)(facts->fork != 0) << 13);
}

static void add_member(struct hasher *hasher, const struct node *member)
{
	const struct election *election = &member->election;
	uint64_t bits = 0;
	const bool flags[] = {
		member->busy,
		member->up,
		member->dead,
		member->needs_other,
		member->stored,
		member->newly,
		member->wants,
		election->connected,
		election->lost,
		election->peer_caught_up,
		election->led,
		election->may_request_vote,
		election->is_timer_set,
		election->refused,
		election->must_register,
		election->is_secured,
		election->must_announce,
		member->action.send_state,
		member->action.request_vote,
		member->action.register_pair,
		election->is_sent,
		election->has_connected,
		election->is_unanswered,
		election->disconnected_ms > 0,
	};

	for (size_t i = 0; i < sizeof(flags); i++)
		bits |= (uint64_t)flags[i] << i;
	add(hasher, bits | (uint64_t)member->mode << 32 | (uint64_t)election->role << 36 |
			    (uint64_t)election->intent << 40 | (uint64_t)member->word_count << 44 |
			    (uint64_t)member->rows << 48 | (uint64_t)member->shown << 52 |
			    (uint64_t)member->pending << 56);
	add(hasher, member->row | (uint64_t)member->ack << 8 | (uint64_t)member->question << 16 |
			    (uint64_t)member->late_question << 24 | (uint64_t)member->answer << 32 |
			    (uint64_t)member->answer_epoch << 40 | (uint64_t)member->poll << 48 |
			    (uint64_t)member->registration << 56);
	add(hasher, member->registration_run | (uint64_t)election->granted << 8 |
			    election->number << 16 | member->last_number << 24 |
			    (uint64_t)(uint8_t)election->head << 32);
	for (int i = 0; i < member->rows; i++)
		add(hasher, member->log[i]);
	add_facts(hasher, &election->facts);
	add_facts(hasher, &member->disk);
	add_word(hasher, &election->other);
	for (int i = 0; i < member->word_count; i++)
		add_word(hasher, &member->words[i]);
}

static uint64_t name_of(struct world *world)
{
	struct hasher hasher = {.a = 88172645463325252ULL};
	uint64_t left = 0;

	renumber(world, 0);
	renumber(world, 1);
	add_member(&hasher, &world->member[0]);
	add_member(&hasher, &world->member[1]);
	for (size_t i = 0; i < sizeof(world->left); i++)
		left = left << 4 | ((const uint8_t *)&world->left)[i];
	add(&hasher, left);
	add(&hasher,
	    world->link | (uint64_t)world->session << 1 | (uint64_t)world->forked << 3 |
		    (uint64_t)world->witness.knows << 2 | (uint64_t)world->witness.epoch << 8 |
		    (uint64_t)world->witness.who << 16 | (uint64_t)world->witness.run << 24 |
		    (uint64_t)world->acked << 32 | (uint64_t)world->written << 40);
	return hasher.a ? hasher.a : 1;
}

struct set {
	uint64_t *names;
	size_t room, count; /* room: a power of two */
};

static void set_init(struct set *set, size_t room)
{
	*set = (struct set){.names = calloc(room, sizeof(uint64_t)), .room = room};
	assert_non_null(set->names);
}

/* False: the set already has the element. */
static bool set_add(struct set *set, uint64_t name)
{
	size_t at = name & (set->room - 1);

	assert_true(set->count < set->room / 2);
	for (; set->names[at]; at = (at + 1) & (set->room - 1))
		if (set->names[at] == name)
			return false;
	set->names[at] = name;
	set->count++;
	return true;
}

static bool set_has(const struct set *set, uint64_t name)
{
	size_t at = name & (set->room - 1);

	for (; set->names[at]; at = (at + 1) & (set->room - 1))
		if (set->names[at] == name)
			return true;
	return false;
}

/* --- the search ------------------------------------------------------------------------------- */

struct step {
	uint32_t from;
	uint8_t member, action;
};

struct search {
	struct set seen, good; /* good: states that lead to service */
	struct step *steps;    /* how each state was reached first */
	struct world *queue;   /* a ring */
	size_t room, steps_room, first, count, total;
	const char *wrong;
};

#define STATES_MAX 400000
#define CALM_STEPS_MAX 400

/* P6: without further faults, everything in progress must end with a serving pair. */
static bool calms_down(struct search *search, const struct world *from)
{
	uint64_t path[CALM_STEPS_MAX];
	struct world world = *from;
	int count = 0;

	for (; count < CALM_STEPS_MAX; count++) {
		bool moved = false;

		path[count] = name_of(&world);
		if (set_has(&search->good, path[count]) || serves(&world))
			break;
		for (int action = 0; !moved && action < WRITE; action++)
			moved = act(&world, 0, (enum action)action) ||

				act(&world, 1, (enum action)action);
		if (!moved)
			return false;
	}
	if (count == CALM_STEPS_MAX)
		return false;
	for (int i = 0; i <= count; i++)
		set_add(&search->good, path[i]);
	return true;
}

static void search_init(struct search *search, size_t states)
{
	size_t room = 1024;

	while (room < 3 * states)
		room *= 2;
	*search = (struct search){.room = states / 2 + 1024, .steps_room = states};
	set_init(&search->seen, room);
	set_init(&search->good, 2 * room);
	search->steps = calloc(states, sizeof(*search->steps));
	search->queue = calloc(search->room, sizeof(*search->queue));
	assert_true(search->steps && search->queue);
}

static void search_fini(struct search *search)
{
	free(search->seen.names);
	free(search->good.names);
	free(search->steps);
	free(search->queue);
}

static void print_step(const struct world *world, int who, enum action action)
{
	static const char *const roles[] = {"waits", "ALONE", "LEADS", "rests", "follows", "joins"};

	printf("  %d %-28s", who, action_names[action]);
	for (int i = 0; i < 2; i++) {
		const struct node *member = &world->member[i];

		printf(" | %-7s turn %d%s%s%s%s rows %d%s%s", roles[member->mode],
		       (int)member->disk.epoch, member->disk.in_sync ? " level" : "",
		       member->disk.degraded ? " alone" : "",
		       member->disk.unfenced ? " unsure" : "",
		       member->disk.diverged ? " apart" : "", member->rows,
		       member->busy ? " *" : "", member->up ? "" : " down");
	}
	printf(" | witness %d %d\n", world->witness.epoch, world->witness.who - 1);
}

/* Prints a shortest path to the violation. */
static void print_way(const struct search *search, const struct limits *limits, size_t last)
{
	struct world world;
	size_t way[1000], count = 0;

	for (; last && count < 1000; last = search->steps[last].from)
		way[count++] = last;
	begin(&world, limits);
	while (count--) {
		const struct step *step = &search->steps[way[count]];

		act(&world, step->member, (enum action)step->action);
		print_step(&world, step->member, (enum action)step->action);
	}
}

/* Searches every reachable state.  Returns the violation, or NULL. */
static const char *find(const struct limits *limits, size_t *ret_total)
{
	struct search search;
	struct world world, next;
	const char *wrong = NULL;
	size_t at = 0;

	search_init(&search, STATES_MAX);
	begin(&world, limits);
	set_add(&search.seen, name_of(&world));
	search.queue[0] = world;
	search.count = search.total = 1;
	for (; !wrong && search.count; at++) {
		world = search.queue[search.first];
		search.first = (search.first + 1) % search.room;
		search.count--;
		for (int k = 0; !wrong && k < 2 * ACTIONS; k++) {
			next = world;
			if (!act(&next, k & 1, (enum action)(k / 2)))
				continue;
			check(&next);
			if (!set_add(&search.seen, name_of(&next)) && !next.wrong)
				continue;
			search.steps[search.total] =
				(struct step){(uint32_t)at, (uint8_t)(k & 1), (uint8_t)(k / 2)};
			wrong = next.wrong;
			if (!wrong && !calms_down(&search, &next))
				wrong = "P6: it does not come to serve again";
			if (wrong)
				print_way(&search, limits, search.total);
			assert_true(search.count < search.room && search.total < STATES_MAX - 1);
			search.queue[(search.first + search.count++) % search.room] = next;
			search.total++;
		}
	}
	*ret_total = search.total;
	search_fini(&search);
	return wrong;
}

/* --- the tests -------------------------------------------------------------------------------- */

struct part {
	const char *name;
	struct limits limits;
};

static const struct part parts[] = {
	{"a write", {.writes = 1}},
	{"a cut", {.cuts = 1}},
	{"a crash", {.crashes = 1}},
};

static void nothing_is_wrong_in_any_order(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
		size_t total;
		const char *wrong = find(&parts[i].limits, &total);

		printf("%s: %zu states\n", parts[i].name, total);
		if (wrong)
			fail_msg("%s: %s", parts[i].name, wrong);
	}
}

static void a_switchover_waits_for_a_state_in_transit(void **state)
{
	struct election election = {
		.role = PAIR_LEADER,
		.connected = true,
		.number = 2,
		.other = {.number = 1, .heard = 1, .role = PAIR_FOLLOWER},
	};

	(void)state;
	assert_null(election_set_intent(&election, INTENT_SWITCHOVER));
	election.other.role = PAIR_CATCHING_UP;
	assert_non_null(election_set_intent(&election, INTENT_SWITCHOVER));
	election_disconnected(&election);
	assert_non_null(election_set_intent(&election, INTENT_SWITCHOVER));
}

/* The member polls the witness every second. */
static struct election election_left_with(struct election_facts facts, int seconds,
					  bool witness_is_there)
{
	struct election_action action;
	struct election election;

	election_init(&election, 0, &facts, 10);
	election_set_available(&election, true);
	election_connected(&election, 1);
	election_disconnected(&election);
	for (int i = 0; i < seconds; i++) {
		while (election_step(&election, &action))
			if (action.poll)
				election_polled(&election, witness_is_there);
		election_timer_fired(&election);
	}
	while (election_step(&election, &action))
		;
	return election;
}

/* The member was disconnected while it was catching up. */
static struct election election_left_behind(int seconds, bool witness_is_there)
{
	return election_left_with((struct election_facts){.epoch = 3}, seconds, witness_is_there);
}

static void a_member_that_is_behind_leads_if_peer_and_witness_are_unreachable(void **state)
{
	struct election election = election_left_behind(50, false);

	(void)state;
	assert_int_equal(election.role, PAIR_WAITING);
	election = election_left_behind(1000, true);
	assert_int_equal(election.role, PAIR_WAITING);
	election = election_left_behind(70, false);
	assert_int_equal(election.role, PAIR_DEGRADED);
	assert_true(election.facts.behind && election.facts.unfenced && election.facts.fork);
}

/* An older release wrote to this database, and the peer failed before this member rejoined. */
static void so_does_a_member_with_data_to_save(void **state)
{
	const struct election_facts facts = {.epoch = 3, .diverged = true};
	struct peer_state peer_state = {
		.number = 1, .heard = 2, .role = PAIR_DEGRADED, .degraded = true};
	struct election_action action;
	struct election election = election_left_with(facts, 50, false);

	(void)state;
	assert_int_equal(election.role, PAIR_WAITING);
	election = election_left_with(facts, 70, false);
	assert_int_equal(election.role, PAIR_DEGRADED);
	assert_true(election.facts.behind && election.facts.unfenced && !election.facts.fork);
	election_connected(&election, 2);
	election_received(&election, &peer_state);
	election_compared(&election, &(struct lineage_comparison){.is_known = true});
	while (election_step(&election, &action))
		;
	assert_int_equal(election.role, PAIR_WAITING);
	/* The whole database is saved. */
	assert_true(election.facts.diverged && !election.facts.fork);
}

/* An in-sync member at revision 10 reaches neither its peer nor the witness for a long time. */
static struct election election_isolated(int member, bool is_available)
{
	struct election_action action;
	struct election election;

	election_init(&election, member, &(struct election_facts){.epoch = 3, .in_sync = true}, 10);
	election_set_available(&election, is_available);
	for (int i = 0; i < 1000; i++) {
		while (election_step(&election, &action))
			if (action.request_vote)
				election_vote_result(&election, VOTE_UNANSWERED, 4);
		election_timer_fired(&election);
	}
	return election;
}

static void only_the_policy_allows_leading_without_a_quorum(void **state)
{
	(void)state;
	assert_int_equal(election_isolated(0, false).role, PAIR_WAITING);
	assert_int_equal(election_isolated(0, true).role, PAIR_DEGRADED);
}

static void two_unfenced_leaders_use_different_revisions(void **state)
{
	int64_t first = election_isolated(0, true).facts.floor;

	(void)state;
	assert_true(first >= 10 + JUMP_REVISIONS);
	assert_true(election_isolated(1, true).facts.floor >= first + JUMP_REVISIONS);
}

/* An older release wrote to the database of an in-sync member, and the peer leads. */
static struct election election_with_foreign_rows(enum pair_role role, int64_t head)
{
	const struct election_facts facts = {.epoch = 3, .in_sync = true, .foreign_from = 9};
	const struct peer_state peer_state = {.number = 1,
					      .heard = 1,
					      .epoch = 3,
					      .head = head,
					      .role = role,
					      .in_sync = true,
					      .degraded = role == PAIR_DEGRADED};
	struct election_action action;
	struct election election;

	election_init(&election, 0, &facts, 10);
	election_connected(&election, 1);
	election_received(&election, &peer_state);
	election_compared(&election, &(struct lineage_comparison){.is_known = true,
								  .own = role == PAIR_DEGRADED
										 ? SURPLUS_DATA
										 : SURPLUS_NONE});
	while (election_step(&election, &action))
		;
	return election;
}

static void foreign_writes_are_saved(void **state)
{
	struct election election = election_with_foreign_rows(PAIR_DEGRADED, -1);
	struct election_action action;

	(void)state;
	assert_int_equal(election.role, PAIR_WAITING);
	assert_true(election.facts.diverged && !election.facts.fork && !election.facts.in_sync);
	election_surplus_secured(&election);
	election.comparison.own = SURPLUS_NONE; /* The saved data no longer counts. */
	election.other.heard = election.number;
	while (election_step(&election, &action))
		election.other.heard = election.number;
	assert_int_equal(election.role, PAIR_CATCHING_UP);
	assert_int_equal(election.facts.foreign_from, 9); /* until it has the peer's data */
	election = election_with_foreign_rows(PAIR_WAITING, 11);
	assert_true(election.facts.diverged && !election.facts.in_sync);
	election = election_with_foreign_rows(PAIR_WAITING, 9);
	/* This member is to lead. */
	assert_true(!election.facts.diverged && election.facts.in_sync);
}

static void the_member_that_is_behind_yields(void **state)
{
	struct election election = election_left_behind(70, false);
	struct peer_state peer_state = {
		.number = 1, .heard = 2, .role = PAIR_DEGRADED, .degraded = true, .unfenced = true};

	(void)state;
	election_connected(&election, 2);
	election_received(&election, &peer_state);
	election_compared(&election, &(struct lineage_comparison){.is_known = true});
	assert_true(election_yields(&election)); /* even as the first member */
	peer_state.behind = true;
	election_received(&election, &peer_state);
	election_compared(&election, &(struct lineage_comparison){.is_known = true});
	assert_false(election_yields(&election));
}

/* --- random walks ----------------------------------------------------------------------------- */

#define WALK_STEPS 200

static bool walks_aloud;

static uint64_t next_random(uint64_t *seed)
{
	*seed ^= *seed << 13;
	*seed ^= *seed >> 7;
	*seed ^= *seed << 17;
	return *seed * 0x2545F4914F6CDD1DULL >> 33;
}

/* Takes a random possible action, which is sometimes a fault. */
static void stumble(struct world *world, uint64_t *seed)
{
	const unsigned count = 2 * ACTIONS;
	unsigned at = (unsigned)next_random(seed) % count;
	unsigned stride = 1 + 2 * ((unsigned)next_random(seed) % 8);
	bool faults = next_random(seed) % 16 == 0;

	for (unsigned i = 0; i < count; i++, at = (at + stride) % count)
		if ((at / 2 <= WRITE || faults) && act(world, at & 1, (enum action)(at / 2))) {
			if (walks_aloud)
				print_step(world, at & 1, (enum action)(at / 2));
			break;
		}
	check(world);
}

/* One walk with more faults than the search can cover.  Returns the violation, or NULL. */
static const char *walk(const struct limits *limits, uint64_t seed)
{
	struct search search = {0};
	struct world world;
	const char *wrong;

	begin(&world, limits);
	for (int i = 0; i < WALK_STEPS && !world.wrong; i++)
		stumble(&world, &seed);
	set_init(&search.good, 1024);
	wrong = world.wrong;
	if (!wrong && !calms_down(&search, &world))
		wrong = "P6: it does not come to serve again";
	free(search.good.names);
	return wrong;
}

static const struct limits many = {
	.writes = 4, .crashes = 3, .cuts = 3, .stops = 2, .switches = 2, .late = 2, .restores = 2};
static const struct limits deadly = {
	.writes = 4, .crashes = 2, .cuts = 2, .stops = 1, .switches = 1, .late = 2, .deaths = 1};
static const struct limits forgetful = {.writes = 2, .cuts = 3, .restores = 2};
static const struct limits forking = {.writes = 4, .crashes = 3, .cuts = 3, .go_ons = 3};
static const struct limits available = {.writes = 4,
					.crashes = 3,
					.cuts = 3,
					.stops = 1,
					.late = 1,
					.deaths = 1,
					.restores = 1,
					.is_available = 1};

static const char *const mistakes[] = {
#define MISTAKE_WORD(name, peer_state, text) [PAIR_MISTAKE_##name] = peer_state,
	PAIR_RULE_MISTAKE_TABLE(MISTAKE_WORD)
#undef MISTAKE_WORD
};

static void each_mistake_is_found(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(mistakes) / sizeof(*mistakes); i++) {
		const struct limits *limits = i == PAIR_MISTAKE_OLD_TURN      ? &deadly
					      : i == PAIR_MISTAKE_LEARN_EARLY ? &forgetful
					      : i == PAIR_MISTAKE_LOW_TURN    ? &forking
									      : &many;
		const char *wrong = NULL;
		uint64_t seed = 0;

		pair_mistake = (enum pair_mistake)i;
		while (!wrong && ++seed < 20000)
			wrong = walk(limits, seed * 7919);
		pair_mistake = PAIR_MISTAKES;
		if (!wrong)
			fail_msg("%s is not found", mistakes[i]);
	}
}

static void nothing_is_wrong_on_long_walks(void **state)
{
	(void)state;
	static const struct limits *const lives[] = {&many, &deadly, &forking, &forgetful,
						     &available};

	const char *runs = getenv("RUNS");
	uint64_t last = 5000 * (runs ? strtoull(runs, NULL, 10) : 1);

	for (uint64_t seed = 1; seed <= last; seed++) {
		const char *wrong = walk(lives[seed % 5], seed * 7919);

		if (!wrong)
			continue;
		walks_aloud = true;
		walk(lives[seed % 5], seed * 7919);
		fail_msg("walk %zu: %s", (size_t)seed, wrong);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nothing_is_wrong_in_any_order),
		cmocka_unit_test(a_switchover_waits_for_a_state_in_transit),
		cmocka_unit_test(a_member_that_is_behind_leads_if_peer_and_witness_are_unreachable),
		cmocka_unit_test(so_does_a_member_with_data_to_save),
		cmocka_unit_test(only_the_policy_allows_leading_without_a_quorum),
		cmocka_unit_test(two_unfenced_leaders_use_different_revisions),
		cmocka_unit_test(foreign_writes_are_saved),
		cmocka_unit_test(the_member_that_is_behind_yields),
		cmocka_unit_test(nothing_is_wrong_on_long_walks),
		cmocka_unit_test(each_mistake_is_found),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
