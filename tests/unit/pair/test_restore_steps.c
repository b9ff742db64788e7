/* SPDX-License-Identifier: Apache-2.0 */
/* test_restore_steps.c - two members decide on the same pair of words, for every combination of
 * the facts and comparisons that the steps of restore_steps.c read.  They must never both take or
 * keep the lead, and never both give it up. */
#include "shim/pair/steps.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MEMBERS_MAX 2048

/* One member, and its side of the comparison. */
struct member {
	struct pair_facts facts;
	enum pair_role role;
	enum surplus surplus;
	bool needs_file;
	int64_t head;
};

static struct member members[MEMBERS_MAX];
static size_t member_count;

static unsigned take_digit(unsigned *number, unsigned base)
{
	unsigned digit = *number % base;

	*number /= base;
	return digit;
}

static bool is_possible(const struct member *member)
{
	const struct pair_facts *facts = &member->facts;

	return (facts->alone ? facts->level && facts->turn : !facts->unsure) &&
	       (facts->unsure || (!facts->behind && !facts->chosen)) &&
	       !(facts->level && (facts->stale || !facts->turn)) &&
	       (member->surplus == SURPLUS_DATA || !member->needs_file) &&
	       (member->role == PAIR_WAITS || facts->alone);
}

static int list_members(void **state)
{
	(void)state;
	for (unsigned i = 0;; i++) {
		struct member member = {0};
		unsigned rest = i;

		member.facts.turn = take_digit(&rest, 3);
		member.facts.level = take_digit(&rest, 2);
		member.facts.alone = take_digit(&rest, 2);
		member.facts.unsure = take_digit(&rest, 2);
		member.facts.behind = take_digit(&rest, 2);
		member.facts.stale = take_digit(&rest, 2);
		member.facts.chosen = take_digit(&rest, 2);
		member.facts.peer_restored = take_digit(&rest, 2);
		member.role = take_digit(&rest, 2) ? PAIR_ALONE : PAIR_WAITS;
		member.surplus = (enum surplus)take_digit(&rest, SURPLUS_DATA + 1);
		member.needs_file = take_digit(&rest, 2);
		member.head = 10 + take_digit(&rest, 2);
		if (rest || member_count == MEMBERS_MAX)
			return !rest;
		if (is_possible(&member))
			members[member_count++] = member;
	}
}

static bool claims(const struct member *member)
{
	return member->surplus == SURPLUS_DATA && !member->facts.stale;
}

static void start(struct rules *rules, uint8_t box, const struct member *own,
		  const struct member *peer)
{
	rules_init(rules, box, &own->facts, own->head);
	rules_linked(rules, 100 + box);
	rules->role = own->role;
	rules->kin = (struct kinship){
		.is_known = true,
		.own = own->surplus,
		.other = peer->surplus,
		.own_needs_file = own->needs_file,
		.other_needs_file = peer->needs_file,
		.own_claims = claims(own),
		.other_claims = claims(peer),
		.own_is_chosen = own->facts.chosen,
		.other_is_chosen = peer->facts.chosen,
		.own_is_larger = own->head > peer->head,
	};
}

/* Each member has a fresh word of the other. */
static void meet(struct rules rules[2], const struct member *first, const struct member *second)
{
	start(&rules[0], 0, first, second);
	start(&rules[1], 1, second, first);
	for (int i = 0; i < 3; i++) {
		struct pair_word word;

		rules_word(&rules[i % 2], &word);
		word.has_lineage = true;
		rules_heard(&rules[!(i % 2)], &word);
	}
}

static bool is_due(step_fn *step, const struct rules *rules)
{
	struct rules trial = *rules;
	struct rules_order order = {0};

	return step(&trial, &order);
}

/* `check` returns whether the case was one that it is about. */
static void for_all_meetings(bool (*check)(const struct rules rules[2]))
{
	size_t checked = 0;

	for (size_t i = 0; i < member_count * member_count; i++) {
		struct rules rules[2];

		meet(rules, &members[i / member_count], &members[i % member_count]);
		checked += check(rules);
	}
	assert_true(checked > 0);
}

static bool takes_lead(const struct rules *rules)
{
	return is_due(step_lead_with_best_copy, rules) || is_due(step_lead_who_is_behind, rules);
}

static bool check_taking(const struct rules rules[2])
{
	for (int i = 0; i < 2; i++) {
		if (!takes_lead(&rules[i]))
			continue;
		assert_false(takes_lead(&rules[!i]) || rules[!i].facts.level);
		assert_false(rules[i].facts.stale || !rules[i].facts.turn);
		return true;
	}
	return false;
}

static void at_most_one_member_takes_the_lead_and_never_a_stale_one(void **state)
{
	(void)state;
	for_all_meetings(check_taking);
}

static bool check_best_copy(const struct rules rules[2])
{
	for (int i = 0; i < 2; i++)
		if (rules[i].facts.level || rules[i].facts.stale || !rules[i].facts.turn)
			return false;
	assert_true(takes_lead(&rules[0]) || takes_lead(&rules[1]));
	assert_true(rules[takes_lead(&rules[1])].kin.own >= rules[takes_lead(&rules[1])].kin.other);
	return true;
}

static void of_two_copies_the_one_with_more_surplus_leads(void **state)
{
	(void)state;
	for_all_meetings(check_best_copy);
}

static bool check_ancestor(const struct rules rules[2])
{
	bool is_ancestor = false;

	for (int i = 0; i < 2; i++) {
		if (rules[i].kin.own != SURPLUS_NONE || rules[i].kin.other != SURPLUS_DATA ||
		    !rules[!i].facts.turn)
			continue;
		assert_false(is_due(step_lead_with_best_copy, &rules[i]));
		is_ancestor = true;
	}
	return is_ancestor;
}

static void an_ancestor_is_never_the_best_copy(void **state)
{
	(void)state;
	for_all_meetings(check_ancestor);
}

static bool check_two_leaders(const struct rules rules[2])
{
	if (rules[0].role != PAIR_ALONE || rules[1].role != PAIR_ALONE)
		return false;
	assert_int_not_equal(rules_yields(&rules[0]), rules_yields(&rules[1]));
	for (int i = 0; i < 2; i++) {
		if (rules[i].facts.chosen && !rules[!i].facts.chosen)
			assert_false(rules_yields(&rules[i]));
		if (is_due(step_yield_to_descendant, &rules[i]))
			assert_false(rules_yields(&rules[!i]));
	}
	return true;
}

static void exactly_one_of_two_leaders_yields(void **state)
{
	(void)state;
	for_all_meetings(check_two_leaders);
}

static bool check_stale(const struct rules rules[2])
{
	for (int i = 0; i < 2; i++) {
		if (!is_due(step_yield_to_descendant, &rules[i]))
			continue;
		assert_false(is_due(step_yield_to_descendant, &rules[!i]));
		assert_true(rules[i].facts.alone || !rules[!i].facts.alone); /* else a failover */
		assert_false(rules[i].facts.chosen);
		return true;
	}
	return false;
}

static void at_most_one_member_becomes_stale_and_none_by_a_failover(void **state)
{
	(void)state;
	for_all_meetings(check_stale);
}

static bool check_joining(const struct rules rules[2])
{
	const struct rules *own = &rules[0];

	if (own->role != PAIR_WAITS || own->facts.alone || rules[1].role != PAIR_ALONE)
		return false;
	assert_int_equal(is_due(step_keep_surplus, own), own->kin.own == SURPLUS_DATA);
	assert_int_equal(rules_must_keep_tail(own), own->kin.own == SURPLUS_UNCONFIRMED);
	assert_int_equal(is_due(step_join, own), own->kin.own <= SURPLUS_UNACKNOWLEDGED &&
							 own->facts.turn <= own->other.turn);
	return true;
}

static void a_member_with_surplus_saves_it_before_it_joins(void **state)
{
	(void)state;
	for_all_meetings(check_joining);
}

static void a_later_epoch_at_the_witness_stops_a_leader_that_is_alone(void **state)
{
	struct rules_order order = {0};
	struct rules rules;

	(void)state;
	rules_init(&rules, 0, &(struct pair_facts){.turn = 2, .level = true, .alone = true}, 10);
	rules.role = PAIR_ALONE;
	rules_witness_knows(&rules, 2);
	assert_false(step_yield_to_later_epoch(&rules, &order));
	rules_witness_knows(&rules, 3);
	assert_true(step_yield_to_later_epoch(&rules, &order));
	assert_true(rules.role == PAIR_WAITS && rules.facts.stale && !rules.facts.level);
	assert_true(order.write && order.incident == INCIDENT_ROLLED_BACK);
}

static void a_stale_peer_with_a_later_epoch_stops_a_leader_that_is_alone(void **state)
{
	struct member own = {.facts = {.turn = 2, .level = true, .alone = true}};
	struct member peer = {.facts = {.turn = 2, .stale = true}};
	struct rules rules[2];

	(void)state;
	meet(rules, &own, &peer);
	assert_false(is_due(step_yield_to_later_epoch, &rules[0]));
	peer.facts.turn = 3;
	meet(rules, &own, &peer);
	assert_true(is_due(step_yield_to_later_epoch, &rules[0]));
}

static void a_promotion_stands_but_an_image_of_it_yields(void **state)
{
	struct member own = {.facts = {.turn = 2, .level = true, .alone = true, .unsure = true}};
	struct member peer = {
		.facts = {.turn = 2, .level = true}, .surplus = SURPLUS_DATA, .needs_file = true};
	struct rules rules[2];

	(void)state;
	meet(rules, &own, &peer);
	assert_true(is_due(step_yield_to_descendant, &rules[0]));
	rules[0].kin.own_must_jump = true;
	assert_false(is_due(step_yield_to_descendant, &rules[0]));
	own.surplus = SURPLUS_DATA; /* after the jump */
	meet(rules, &own, &peer);
	assert_false(is_due(step_yield_to_descendant, &rules[0]));
}

/* Without the confirmation, the follower itself might hold the vote. */
static void a_used_epoch_is_passed_only_after_the_follower_confirms(void **state)
{
	struct pair_word word = {.number = 1, .role = PAIR_FOLLOWS, .has_lineage = true};
	struct rules_order order = {0};
	struct rules rules;

	(void)state;
	rules_init(&rules, 0, &(struct pair_facts){.turn = 2, .level = true}, 10);
	rules_linked(&rules, 100);
	rules.role = PAIR_LEADS;
	word.heard = rules.number;
	rules_heard(&rules, &word);
	rules_witness_knows(&rules, 3);
	assert_false(step_pass_used_epoch(&rules, &order));
	word.heard = rules.number;
	rules_heard(&rules, &word);
	assert_true(step_pass_used_epoch(&rules, &order));
	assert_true(rules.facts.turn > 3 && order.write && order.incident == INCIDENT_VOTE_USED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(at_most_one_member_takes_the_lead_and_never_a_stale_one),
		cmocka_unit_test(of_two_copies_the_one_with_more_surplus_leads),
		cmocka_unit_test(an_ancestor_is_never_the_best_copy),
		cmocka_unit_test(exactly_one_of_two_leaders_yields),
		cmocka_unit_test(at_most_one_member_becomes_stale_and_none_by_a_failover),
		cmocka_unit_test(a_member_with_surplus_saves_it_before_it_joins),
		cmocka_unit_test(a_later_epoch_at_the_witness_stops_a_leader_that_is_alone),
		cmocka_unit_test(a_stale_peer_with_a_later_epoch_stops_a_leader_that_is_alone),
		cmocka_unit_test(a_promotion_stands_but_an_image_of_it_yields),
		cmocka_unit_test(a_used_epoch_is_passed_only_after_the_follower_confirms),
	};

	return cmocka_run_group_tests(tests, list_members, NULL);
}
