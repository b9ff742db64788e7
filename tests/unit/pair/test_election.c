/* SPDX-License-Identifier: Apache-2.0 */
/* test_rules.c - two boxes with the real rules, a witness and a cable, through every order of
 * crashes, cuts and late messages that small numbers allow, and through long random lives; then the
 * same with each mistake of shim/pair/mistakes.h, which must be found.
 *
 * Between a write of the facts and what follows it the store works on, and anything may end.
 * Checked in each state, by the numbers of the design's model:
 *   P1, P3  who answers has all that was ever acknowledged
 *   P2      never two who acknowledge alone
 *   P4      what was seen under a revision stays, at either box
 *   P6      when faults end, both serve as a pair; or the one that is left alone, if it may
 * PAIR_RUNS=n multiplies the random lives. */
#define PAIR_HAS_MISTAKES
#include "shim/pair/meeting_steps.c"
#include "shim/pair/restore_steps.c"
#include "shim/pair/rules.c"
#include "shim/pair/steps.c"
#include "tests/unit/pair/two_boxes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum pair_mistake pair_mistake = PAIR_MISTAKES; /* none */

/* --- states, by what matters of them ---------------------------------------------------------- */

/* Numbers of words are only compared, so they may be counted anew. */
static void count_anew(struct world *world, int i)
{
	struct node *box = &world->box[i], *other = &world->box[1 - i];
	uint64_t *numbers[2 * WORDS_MAX + 4];
	size_t count = 0;
	uint64_t least = 0, next = 0;

	numbers[count++] = &box->last_number;
	numbers[count++] = &box->rules.number;
	numbers[count++] = &box->rules.other.heard;
	numbers[count++] = &other->rules.other.number;
	for (int k = 0; k < other->word_count; k++)
		numbers[count++] = &other->words[k].number;
	for (int k = 0; k < box->word_count; k++)
		numbers[count++] = &box->words[k].heard;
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

static void add_word(struct hasher *hasher, const struct pair_word *word)
{
	add(hasher, word->number | word->heard << 8 | word->turn << 16 |
			    (uint64_t)(uint8_t)word->head << 24 | (uint64_t)word->role << 32 |
			    (uint64_t)word->level << 36 | (uint64_t)word->alone << 37 |
			    (uint64_t)word->led << 38 | (uint64_t)word->takes << 39 |
			    (uint64_t)word->unsure << 40 | (uint64_t)word->behind << 41);
}

static void add_facts(struct hasher *hasher, const struct pair_facts *facts)
{
	add(hasher, facts->turn | (uint64_t)facts->level << 8 | (uint64_t)facts->alone << 9 |
			    (uint64_t)facts->unsure << 11 | (uint64_t)facts->apart << 10 |
			    (uint64_t)facts->refused << 12 | (uint64_t)facts->behind << 14 |
			    (uint64_t)(facts->fork != 0) << 13);
}

static void add_box(struct hasher *hasher, const struct node *box)
{
	const struct rules *rules = &box->rules;
	uint64_t bits = 0;
	const bool flags[] = {
		box->busy,
		box->up,
		box->dead,
		box->needs_other,
		box->stored,
		box->newly,
		box->wants,
		rules->linked,
		rules->lost,
		rules->in_step,
		rules->led,
		rules->may_ask,
		rules->is_patient,
		rules->refused,
		rules->must_teach,
		rules->is_aside,
		rules->must_say,
		box->order.say,
		box->order.ask,
		box->order.teach,
		rules->is_told,
		rules->has_met,
		rules->is_unanswered,
		rules->silent_ms > 0,
	};

	for (size_t i = 0; i < sizeof(flags); i++)
		bits |= (uint64_t)flags[i] << i;
	add(hasher, bits | (uint64_t)box->mode << 32 | (uint64_t)rules->role << 36 |
			    (uint64_t)rules->wish << 40 | (uint64_t)box->word_count << 44 |
			    (uint64_t)box->rows << 48 | (uint64_t)box->shown << 52 |
			    (uint64_t)box->pending << 56);
	add(hasher, box->row | (uint64_t)box->ack << 8 | (uint64_t)box->question << 16 |
			    (uint64_t)box->late_question << 24 | (uint64_t)box->answer << 32 |
			    (uint64_t)box->answer_turn << 40 | (uint64_t)box->look << 48 |
			    (uint64_t)box->lesson << 56);
	add(hasher, box->lesson_run | (uint64_t)rules->granted << 8 | rules->number << 16 |
			    box->last_number << 24 | (uint64_t)(uint8_t)rules->head << 32);
	for (int i = 0; i < box->rows; i++)
		add(hasher, box->log[i]);
	add_facts(hasher, &rules->facts);
	add_facts(hasher, &box->disk);
	add_word(hasher, &rules->other);
	for (int i = 0; i < box->word_count; i++)
		add_word(hasher, &box->words[i]);
}

static uint64_t name_of(struct world *world)
{
	struct hasher hasher = {.a = 88172645463325252ULL};
	uint64_t left = 0;

	count_anew(world, 0);
	count_anew(world, 1);
	add_box(&hasher, &world->box[0]);
	add_box(&hasher, &world->box[1]);
	for (size_t i = 0; i < sizeof(world->left); i++)
		left = left << 4 | ((const uint8_t *)&world->left)[i];
	add(&hasher, left);
	add(&hasher,
	    world->link | (uint64_t)world->session << 1 | (uint64_t)world->forked << 3 |
		    (uint64_t)world->witness.knows << 2 | (uint64_t)world->witness.turn << 8 |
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

/* False: it is there already. */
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
	uint8_t box, action;
};

struct search {
	struct set seen, good; /* good: from there it comes to serve */
	struct step *steps;    /* how each state was reached first */
	struct world *queue;   /* a ring */
	size_t room, steps_room, first, count, total;
	const char *wrong;
};

#define STATES_MAX 400000
#define CALM_STEPS_MAX 400

/* P6: no more faults, and everything under way goes on. */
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
		const struct node *box = &world->box[i];

		printf(" | %-7s turn %d%s%s%s%s rows %d%s%s", roles[box->mode], (int)box->disk.turn,
		       box->disk.level ? " level" : "", box->disk.alone ? " alone" : "",
		       box->disk.unsure ? " unsure" : "", box->disk.apart ? " apart" : "",
		       box->rows, box->busy ? " *" : "", box->up ? "" : " down");
	}
	printf(" | witness %d %d\n", world->witness.turn, world->witness.who - 1);
}

/* One way to what went wrong, as short as any. */
static void print_way(const struct search *search, const struct limits *limits, size_t last)
{
	struct world world;
	size_t way[1000], count = 0;

	for (; last && count < 1000; last = search->steps[last].from)
		way[count++] = last;
	begin(&world, limits);
	while (count--) {
		const struct step *step = &search->steps[way[count]];

		act(&world, step->box, (enum action)step->action);
		print_step(&world, step->box, (enum action)step->action);
	}
}

/* Every state that can be reached; NULL: nothing is wrong. */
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

static void a_switch_waits_for_a_word_on_its_way(void **state)
{
	struct rules rules = {
		.role = PAIR_LEADS,
		.linked = true,
		.number = 2,
		.other = {.number = 1, .heard = 1, .role = PAIR_FOLLOWS},
	};

	(void)state;
	assert_null(rules_wish(&rules, WISH_SWITCH));
	rules.other.role = PAIR_JOINS;
	assert_non_null(rules_wish(&rules, WISH_SWITCH));
	rules_silent(&rules);
	assert_non_null(rules_wish(&rules, WISH_SWITCH));
}

/* Each second it looks for the witness. */
static struct rules rules_left_with(struct pair_facts facts, int seconds, bool witness_is_there)
{
	struct rules_order order;
	struct rules rules;

	rules_init(&rules, 0, &facts, 10);
	rules_be_available(&rules);
	rules_linked(&rules, 1);
	rules_silent(&rules);
	for (int i = 0; i < seconds; i++) {
		while (rules_step(&rules, &order))
			if (order.look)
				rules_looked(&rules, witness_is_there);
		rules_woke(&rules);
	}
	while (rules_step(&rules, &order))
		;
	return rules;
}

/* Cut off while it took the other's data. */
static struct rules rules_left_behind(int seconds, bool witness_is_there)
{
	return rules_left_with((struct pair_facts){.turn = 3}, seconds, witness_is_there);
}

static void who_is_left_behind_goes_on_when_nobody_answers(void **state)
{
	struct rules rules = rules_left_behind(50, false);

	(void)state;
	assert_int_equal(rules.role, PAIR_WAITS);
	rules = rules_left_behind(1000, true);
	assert_int_equal(rules.role, PAIR_WAITS);
	rules = rules_left_behind(70, false);
	assert_int_equal(rules.role, PAIR_ALONE);
	assert_true(rules.facts.behind && rules.facts.unsure && rules.facts.fork);
}

/* An older release wrote here, and the other box died before it led this one back. */
static void so_does_who_has_something_to_keep(void **state)
{
	const struct pair_facts facts = {.turn = 3, .apart = true};
	struct pair_word word = {.number = 1, .heard = 2, .role = PAIR_ALONE, .alone = true};
	struct rules_order order;
	struct rules rules = rules_left_with(facts, 50, false);

	(void)state;
	assert_int_equal(rules.role, PAIR_WAITS);
	rules = rules_left_with(facts, 70, false);
	assert_int_equal(rules.role, PAIR_ALONE);
	assert_true(rules.facts.behind && rules.facts.unsure && !rules.facts.fork);
	rules_linked(&rules, 2);
	rules_heard(&rules, &word);
	while (rules_step(&rules, &order))
		;
	assert_int_equal(rules.role, PAIR_WAITS);
	assert_true(rules.facts.apart && !rules.facts.fork); /* all of it is kept */
}

/* An older release wrote into a level box, and the other one leads. */
static struct rules rules_with_strange_rows(enum pair_role role, int64_t head)
{
	const struct pair_facts facts = {.turn = 3, .level = true, .strange = 9};
	const struct pair_word word = {.number = 1,
				       .heard = 1,
				       .turn = 3,
				       .head = head,
				       .role = role,
				       .level = true,
				       .alone = role == PAIR_ALONE};
	struct rules_order order;
	struct rules rules;

	rules_init(&rules, 0, &facts, 10);
	rules_linked(&rules, 1);
	rules_heard(&rules, &word);
	while (rules_step(&rules, &order))
		;
	return rules;
}

static void what_a_stranger_wrote_is_kept(void **state)
{
	struct rules rules = rules_with_strange_rows(PAIR_ALONE, -1);
	struct rules_order order;

	(void)state;
	assert_int_equal(rules.role, PAIR_WAITS);
	assert_true(rules.facts.apart && !rules.facts.fork && !rules.facts.level);
	rules_set_aside(&rules);
	rules.other.heard = rules.number;
	while (rules_step(&rules, &order))
		rules.other.heard = rules.number;
	assert_int_equal(rules.role, PAIR_JOINS);
	assert_int_equal(rules.facts.strange, 9); /* until the other's data are here */
	rules = rules_with_strange_rows(PAIR_WAITS, 11);
	assert_true(rules.facts.apart && !rules.facts.level);
	rules = rules_with_strange_rows(PAIR_WAITS, 9);
	assert_true(!rules.facts.apart && rules.facts.level); /* it is to lead */
}

static void who_is_behind_makes_way(void **state)
{
	struct rules rules = rules_left_behind(70, false);
	struct pair_word word = {
		.number = 1, .heard = 2, .role = PAIR_ALONE, .alone = true, .unsure = true};

	(void)state;
	rules_linked(&rules, 2);
	rules_heard(&rules, &word);
	assert_true(rules_yields(&rules)); /* the first box, too */
	word.behind = true;
	rules_heard(&rules, &word);
	assert_false(rules_yields(&rules));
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

/* Something that can happen, and a fault now and then. */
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

/* One life with more faults than a search could order; NULL: nothing is wrong. */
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
#define MISTAKE_WORD(name, word, text) [PAIR_MISTAKE_##name] = word,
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

	const char *runs = getenv("PAIR_RUNS");
	uint64_t last = 20000 * (runs ? strtoull(runs, NULL, 10) : 1);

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
		cmocka_unit_test(a_switch_waits_for_a_word_on_its_way),
		cmocka_unit_test(who_is_left_behind_goes_on_when_nobody_answers),
		cmocka_unit_test(so_does_who_has_something_to_keep),
		cmocka_unit_test(what_a_stranger_wrote_is_kept),
		cmocka_unit_test(who_is_behind_makes_way),
		cmocka_unit_test(nothing_is_wrong_on_long_walks),
		cmocka_unit_test(each_mistake_is_found),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
