/* SPDX-License-Identifier: Apache-2.0 */
/* test_restore_steps.c - two members decide on the same two states, for every combination of the
 * facts and comparisons that the steps of restore_steps.c read.  They must never both take or keep
 * the lead, and never both give it up. */
#include "shim/pair/election/election_step.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MEMBERS_MAX 2048

/* One member, and its side of the comparison. */
struct member {
	struct election_facts facts;
	enum pair_role role;
	enum surplus surplus;
	bool needs_file;
	bool is_foreign; /* its history shares no term with any other */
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
	const struct election_facts *facts = &member->facts;

	return (facts->degraded ? facts->in_sync && facts->epoch : !facts->unfenced) &&
	       (facts->unfenced || (!facts->behind && !facts->chosen)) &&
	       !(facts->in_sync && (facts->stale || !facts->epoch)) &&
	       (member->surplus == SURPLUS_DATA || !member->needs_file) &&
	       (facts->stale || !member->is_foreign) &&
	       (member->role == PAIR_WAITING || facts->degraded);
}

static int list_members(void **state)
{
	(void)state;
	for (unsigned i = 0;; i++) {
		struct member member = {0};
		unsigned rest = i;

		member.facts.epoch = take_digit(&rest, 3);
		member.facts.in_sync = take_digit(&rest, 2);
		member.facts.degraded = take_digit(&rest, 2);
		member.facts.unfenced = take_digit(&rest, 2);
		member.facts.behind = take_digit(&rest, 2);
		member.facts.stale = take_digit(&rest, 2);
		member.facts.chosen = take_digit(&rest, 2);
		member.facts.peer_restored = take_digit(&rest, 2);
		member.role = take_digit(&rest, 2) ? PAIR_DEGRADED : PAIR_WAITING;
		member.surplus = (enum surplus)take_digit(&rest, SURPLUS_DATA + 1);
		member.needs_file = take_digit(&rest, 2);
		member.head = 10 + take_digit(&rest, 2);
		member.is_foreign = take_digit(&rest, 2);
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

static void start(struct election *election, uint8_t member, const struct member *own,
		  const struct member *peer)
{
	election_init(election, member, &own->facts, own->head);
	election_connected(election, 100 + member);
	election->role = own->role;
	election->comparison = (struct lineage_comparison){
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
		.are_related = !own->is_foreign && !peer->is_foreign,
	};
}

/* Each member has a fresh state of the other. */
static void meet(struct election election[2], const struct member *first,
		 const struct member *second)
{
	start(&election[0], 0, first, second);
	start(&election[1], 1, second, first);
	for (int i = 0; i < 3; i++) {
		struct peer_state peer_state;

		election_own_state(&election[i % 2], &peer_state);
		election_received(&election[!(i % 2)], &peer_state);
	}
}

static bool is_due(step_fn *step, const struct election *election)
{
	struct election trial = *election;
	struct election_action action = {0};

	return step(&trial, &action);
}

/* `check` returns whether the case was one that it is about. */
static void for_all_meetings(bool (*check)(const struct election election[2]))
{
	size_t checked = 0;

	for (size_t i = 0; i < member_count * member_count; i++) {
		struct election election[2];

		meet(election, &members[i / member_count], &members[i % member_count]);
		checked += check(election);
	}
	assert_true(checked > 0);
}

static bool takes_lead(const struct election *election)
{
	return is_due(step_lead_with_best_copy, election) ||
	       is_due(step_take_over_from_peer, election);
}

static bool check_taking(const struct election election[2])
{
	for (int i = 0; i < 2; i++) {
		if (!takes_lead(&election[i]))
			continue;
		assert_false(takes_lead(&election[!i]) || election[!i].facts.in_sync);
		assert_true(election[i].facts.epoch);
		if (election[i].facts.stale)
			assert_true(election[!i].facts.stale && election[i].comparison.are_related);
		return true;
	}
	return false;
}

static void at_most_one_member_takes_the_lead_and_no_stale_one_from_a_sound_one(void **state)
{
	(void)state;
	for_all_meetings(check_taking);
}

static bool check_best_copy(const struct election election[2])
{
	if (election[0].facts.stale != election[1].facts.stale ||
	    !election[0].comparison.are_related)
		return false;
	for (int i = 0; i < 2; i++)
		if (election[i].facts.in_sync || !election[i].facts.epoch)
			return false;
	assert_true(takes_lead(&election[0]) || takes_lead(&election[1]));
	assert_true(election[takes_lead(&election[1])].comparison.own >=
		    election[takes_lead(&election[1])].comparison.other);
	return true;
}

static void of_two_copies_the_one_with_more_surplus_leads(void **state)
{
	(void)state;
	for_all_meetings(check_best_copy);
}

static bool check_ancestor(const struct election election[2])
{
	bool is_ancestor = false;

	for (int i = 0; i < 2; i++) {
		if (election[i].comparison.own != SURPLUS_NONE ||
		    election[i].comparison.other != SURPLUS_DATA || !election[!i].facts.epoch)
			continue;
		assert_false(is_due(step_lead_with_best_copy, &election[i]));
		is_ancestor = true;
	}
	return is_ancestor;
}

static void an_ancestor_is_never_the_best_copy(void **state)
{
	(void)state;
	for_all_meetings(check_ancestor);
}

static bool check_two_leaders(const struct election election[2])
{
	if (election[0].role != PAIR_DEGRADED || election[1].role != PAIR_DEGRADED)
		return false;
	assert_int_not_equal(election_yields(&election[0]), election_yields(&election[1]));
	for (int i = 0; i < 2; i++) {
		if (election[i].facts.chosen && !election[!i].facts.chosen)
			assert_false(election_yields(&election[i]));
		if (is_due(step_yield_to_descendant, &election[i]))
			assert_false(election_yields(&election[!i]));
	}
	return true;
}

static void exactly_one_of_two_leaders_yields(void **state)
{
	(void)state;
	for_all_meetings(check_two_leaders);
}

static bool check_stale(const struct election election[2])
{
	for (int i = 0; i < 2; i++) {
		if (!is_due(step_yield_to_descendant, &election[i]))
			continue;
		assert_false(is_due(step_yield_to_descendant, &election[!i]));
		assert_true(election[i].facts.degraded ||
			    !election[!i].facts.degraded); /* else a failover */
		assert_false(election[i].facts.chosen);
		return true;
	}
	return false;
}

static void at_most_one_member_becomes_stale_and_none_by_a_failover(void **state)
{
	(void)state;
	for_all_meetings(check_stale);
}

static bool check_joining(const struct election election[2])
{
	const struct election *own = &election[0];

	if (own->role != PAIR_WAITING || own->facts.degraded || election[1].role != PAIR_DEGRADED)
		return false;
	assert_int_equal(is_due(step_keep_surplus, own), own->comparison.own == SURPLUS_DATA);
	assert_int_equal(election_must_keep_tail(own), own->comparison.own == SURPLUS_UNCONFIRMED);
	assert_int_equal(is_due(step_start_catching_up, own),
			 own->comparison.own <= SURPLUS_UNACKNOWLEDGED &&
				 own->facts.epoch <= own->other.epoch);
	return true;
}

static void a_member_with_surplus_saves_it_before_it_joins(void **state)
{
	(void)state;
	for_all_meetings(check_joining);
}

static void a_later_epoch_at_the_witness_stops_a_leader_that_is_alone(void **state)
{
	struct election_action action = {0};
	struct election election;

	(void)state;
	election_init(&election, 0,
		      &(struct election_facts){.epoch = 2, .in_sync = true, .degraded = true}, 10);
	election.role = PAIR_DEGRADED;
	election_witness_knows(&election, 2);
	assert_false(step_yield_to_later_epoch(&election, &action));
	election_witness_knows(&election, 3);
	assert_true(step_yield_to_later_epoch(&election, &action));
	assert_true(election.role == PAIR_WAITING && election.facts.stale &&
		    !election.facts.in_sync);
	assert_true(action.write && action.incident == INCIDENT_ROLLED_BACK);
}

static void a_stale_peer_with_a_later_epoch_stops_a_leader_that_is_alone(void **state)
{
	struct member own = {.facts = {.epoch = 2, .in_sync = true, .degraded = true}};
	struct member peer = {.facts = {.epoch = 2, .stale = true}};
	struct election election[2];

	(void)state;
	meet(election, &own, &peer);
	assert_false(is_due(step_yield_to_later_epoch, &election[0]));
	peer.facts.epoch = 3;
	meet(election, &own, &peer);
	assert_true(is_due(step_yield_to_later_epoch, &election[0]));
}

static void a_promotion_stands_but_an_image_of_it_yields(void **state)
{
	struct member own = {
		.facts = {.epoch = 2, .in_sync = true, .degraded = true, .unfenced = true}};
	struct member peer = {.facts = {.epoch = 2, .in_sync = true},
			      .surplus = SURPLUS_DATA,
			      .needs_file = true};
	struct election election[2];

	(void)state;
	meet(election, &own, &peer);
	assert_true(is_due(step_yield_to_descendant, &election[0]));
	election[0].comparison.own_must_jump = true;
	assert_false(is_due(step_yield_to_descendant, &election[0]));
	own.surplus = SURPLUS_DATA; /* after the jump */
	meet(election, &own, &peer);
	assert_false(is_due(step_yield_to_descendant, &election[0]));
}

/* Without the confirmation, the follower itself might hold the vote. */
static void a_used_epoch_is_passed_only_after_the_follower_confirms(void **state)
{
	struct peer_state peer_state = {.number = 1, .role = PAIR_FOLLOWER};
	struct election_action action = {0};
	struct election election;

	(void)state;
	election_init(&election, 0, &(struct election_facts){.epoch = 2, .in_sync = true}, 10);
	election_connected(&election, 100);
	election.role = PAIR_LEADER;
	peer_state.heard = election.number;
	election_received(&election, &peer_state);
	election_witness_knows(&election, 3);
	assert_false(step_pass_used_epoch(&election, &action));
	peer_state.heard = election.number;
	election_received(&election, &peer_state);
	assert_true(step_pass_used_epoch(&election, &action));
	assert_true(election.facts.epoch > 3 && action.write &&
		    action.incident == INCIDENT_VOTE_USED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(
			at_most_one_member_takes_the_lead_and_no_stale_one_from_a_sound_one),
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
