/* SPDX-License-Identifier: Apache-2.0 */
/* test_repair_decision.c - tables of the states of a corrupt member, and what it does in each. */
#include "shim/pair/repair/decision.h"

#include "shim/pair/election/election_step.h"
#include "shim/repair/rebuild.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* --- the decision ----------------------------------------------------------------------------- */

#define RUNNING(attempts) .phase = PHASE_RUNNING, .tried = (attempts)
#define SUSPENDED(attempts) .phase = PHASE_SUSPENDED, .tried = TRIED_REBUILD | (attempts)
#define EMPTY .phase = PHASE_EMPTY
#define PEER(integrity) .peer.number = 1, .peer.epoch = 1, .peer_integrity = INTEGRITY_##integrity
#define LEADER(integrity) PEER(integrity), .peer.role = PAIR_DEGRADED, .peer.degraded = true
#define HAS(how) .coverage = COVERAGE_##how
#define YIELDED .has_yielded = true
#define ALONE .facts.degraded = true
#define LEFT(revision) .can_accept = true, .remains = {(revision), LOSS_TAIL}
#define OFFER(revision) PEER(DAMAGED), .peer_offer.remains = {(revision), LOSS_TAIL}
#define CONCEDED .peer.stale = true
#define CLAIMED .peer_offer.claims_best_copy = true
#define DONORS (TRIED_DAMAGED_DONOR | TRIED_INTACT_DONOR)
#define ROW(step, action, ...) {__LINE__, REPAIR_##step, ACTION_##action, {__VA_ARGS__}}

static const struct decision_case {
	int line;
	enum repair_step step;
	enum repair_action action;
	struct repair_situation situation;
} decisions[] = {
	ROW(NONE, NONE, .phase = PHASE_SOUND, PEER(DAMAGED)),

	/* The local rebuild comes first, needs disk space, and is tried once. */
	ROW(UNDER_WAY, REBUILD, RUNNING(0), .is_repairable = true, ALONE),
	ROW(UNDER_WAY, REBUILD, RUNNING(0), .is_repairable = true, PEER(VERIFIED)),
	ROW(UNDER_WAY, NONE, RUNNING(0), .is_repairable = true, .is_donating = true),
	ROW(NO_SPACE, NONE, RUNNING(0), .is_repairable = true, .lacks_room = true),
	ROW(NO_SPACE, SWITCHOVER, RUNNING(0), .lacks_room = true, .role = PAIR_LEADER,
	    PEER(VERIFIED)),
	ROW(NO_SPACE, NONE, RUNNING(0), .lacks_room = true, .role = PAIR_LEADER, PEER(DAMAGED)),
	ROW(PEER_AWAY, NONE, RUNNING(TRIED_REBUILD), .is_repairable = true),
	ROW(UNDER_WAY, REBUILD, .phase = PHASE_SUSPENDED),

	/* A member with placeholders serves until its peer has something new to offer. */
	ROW(PEER_AWAY, NONE, RUNNING(0)),
	ROW(UNDER_WAY, NONE, RUNNING(0), PEER(UNVERIFIED)),
	ROW(UNDER_WAY, FETCH, RUNNING(0), PEER(DAMAGED)),
	ROW(UNDER_WAY, FETCH, RUNNING(TRIED_DAMAGED_DONOR), PEER(VERIFIED)),
	ROW(UNDER_WAY, USE_DONOR, RUNNING(0), .has_donor = true),
	ROW(FETCH_FAILS, FETCH, RUNNING(0), PEER(DAMAGED), .is_fetch_failing = true),
	ROW(UNDER_WAY, SUSPEND, RUNNING(0), PEER(VERIFIED), .is_fetch_failing = true),
	ROW(NO_COPY, NONE, RUNNING(DONORS), PEER(VERIFIED), ALONE),
	ROW(NO_COPY, NONE, RUNNING(DONORS), PEER(DAMAGED)),
	ROW(PEER_DAMAGED, NONE, RUNNING(DONORS), LEADER(DAMAGED)),

	/* The database is given up only for a verified leader that has its writes. */
	ROW(UNDER_WAY, YIELD, SUSPENDED(0), PEER(UNVERIFIED), HAS(PROVEN)),
	ROW(UNDER_WAY, YIELD, SUSPENDED(0), PEER(VERIFIED), HAS(PROVEN), .lacks_room = true),
	ROW(UNDER_WAY, NONE, SUSPENDED(0), PEER(VERIFIED), HAS(PROVEN), YIELDED),
	ROW(UNDER_WAY, SET_ASIDE, SUSPENDED(0), LEADER(VERIFIED), HAS(PROVEN), YIELDED),
	ROW(UNDER_WAY, SET_ASIDE, SUSPENDED(0), LEADER(VERIFIED), HAS(CHOSEN), YIELDED),
	ROW(UNDER_WAY, NONE, SUSPENDED(0), LEADER(UNVERIFIED), HAS(PROVEN), YIELDED),
	ROW(UNDER_WAY, FETCH, SUSPENDED(0), LEADER(DAMAGED), HAS(PROVEN), YIELDED),
	ROW(NO_SPACE, NONE, SUSPENDED(0), LEADER(VERIFIED), HAS(PROVEN), YIELDED,
	    .lacks_room = true),
	ROW(LIMIT_REACHED, NONE, SUSPENDED(DONORS), LEADER(VERIFIED), HAS(PROVEN), YIELDED,
	    .is_at_limit = true),
	ROW(UNDER_WAY, NONE, SUSPENDED(DONORS), LEADER(VERIFIED), HAS(UNKNOWN)),
	ROW(PEER_BEHIND, NONE, SUSPENDED(DONORS), LEADER(VERIFIED), HAS(LACKING)),
	ROW(UNDER_WAY, YIELD, SUSPENDED(DONORS), PEER(VERIFIED), HAS(LACKING),
	    .accepts_loss = true),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS), PEER(VERIFIED), HAS(LACKING), .accepts_loss = true,
	    .peer.stale = true),

	/* Rows come before a copy if they may save a write or the leadership. */
	ROW(UNDER_WAY, FETCH, SUSPENDED(0), LEADER(VERIFIED), HAS(LACKING)),
	ROW(UNDER_WAY, FETCH, SUSPENDED(0), LEADER(VERIFIED), HAS(LIKELY)),
	ROW(UNDER_WAY, YIELD, SUSPENDED(DONORS), LEADER(VERIFIED), HAS(LIKELY)),
	ROW(UNDER_WAY, FETCH, SUSPENDED(0), PEER(VERIFIED), HAS(PROVEN), ALONE),
	ROW(UNDER_WAY, YIELD, SUSPENDED(DONORS), PEER(VERIFIED), HAS(PROVEN), ALONE),
	ROW(UNDER_WAY, USE_DONOR, SUSPENDED(0), .has_donor = true),
	ROW(UNDER_WAY, YIELD, SUSPENDED(0), LEADER(VERIFIED), HAS(LIKELY),
	    .is_fetch_failing = true),
	ROW(UNDER_WAY, YIELD, SUSPENDED(0), LEADER(VERIFIED), HAS(LIKELY), .lacks_room = true),
	ROW(FETCH_FAILS, FETCH, SUSPENDED(0), LEADER(VERIFIED), HAS(LACKING),
	    .is_fetch_failing = true),
	ROW(NO_SPACE, NONE, SUSPENDED(0), LEADER(VERIFIED), HAS(LACKING), .lacks_room = true),

	/* Without help, the member serves the rest, or else names the member to repair. */
	ROW(UNDER_WAY, NONE, SUSPENDED(0), .can_salvage = true),
	ROW(UNDER_WAY, SALVAGE, SUSPENDED(0), .can_salvage = true, .has_waited = true),
	ROW(UNDER_WAY, SALVAGE, SUSPENDED(DONORS), .can_salvage = true, PEER(DAMAGED)),
	ROW(UNDER_WAY, SALVAGE, SUSPENDED(DONORS), .can_salvage = true, PEER(DAMAGED),
	    .peer.role = PAIR_DEGRADED),
	ROW(UNDER_WAY, NONE, SUSPENDED(0), .can_salvage = true, .has_waited = true,
	    LEADER(UNVERIFIED)),
	ROW(PEER_AWAY, NONE, SUSPENDED(TRIED_SALVAGE), .can_salvage = true, .has_waited = true),
	ROW(PEER_AWAY, NONE, SUSPENDED(0), .has_waited = true),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS), PEER(DAMAGED), HAS(PROVEN), ALONE),
	ROW(PEER_DAMAGED, NONE, SUSPENDED(DONORS), PEER(DAMAGED), .peer.in_sync = true),
	ROW(PEER_BEHIND, NONE, SUSPENDED(DONORS), .can_salvage = true, LEADER(VERIFIED),
	    HAS(LACKING)),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS), .peer.number = 1,
	    .peer_integrity = INTEGRITY_VERIFIED, HAS(LACKING)),

	/* The best copy accepts the loss, after the peer has described its data and is stale. */
	ROW(UNDER_WAY, ACCEPT, SUSPENDED(DONORS), LEFT(9), OFFER(8), CONCEDED),
	ROW(UNDER_WAY, ACCEPT, SUSPENDED(DONORS), LEFT(9), PEER(VERIFIED), HAS(REMAINS),
	    .peer_head = 9, CONCEDED),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS), LEFT(9), OFFER(8)),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS), LEFT(9), OFFER(10), CONCEDED),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS), LEFT(9), PEER(DAMAGED), CONCEDED),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS), LEFT(9), PEER(VERIFIED), HAS(LACKING),
	    .peer_head = 10, CONCEDED),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS), .remains.head = 9, OFFER(8), CONCEDED),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS | TRIED_ACCEPT), LEFT(9), OFFER(8), CONCEDED),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS), LEFT(9), OFFER(8), CONCEDED, YIELDED),
	ROW(NO_COPY, NONE, SUSPENDED(DONORS), LEFT(9), OFFER(8), CONCEDED,
	    .peer.role = PAIR_CATCHING_UP),
	ROW(UNDER_WAY, FETCH, SUSPENDED(0), LEFT(9), OFFER(8), CONCEDED),
	ROW(UNDER_WAY, NONE, SUSPENDED(DONORS), LEFT(9), OFFER(8), CONCEDED, .is_donating = true),
	ROW(PEER_AWAY, NONE, SUSPENDED(DONORS), LEFT(9), ALONE, .has_waited = true),

	/* A waiting member concedes to a claim, whether or not its database is corrupt. */
	ROW(NO_COPY, YIELD, SUSPENDED(DONORS), LEFT(8), OFFER(9), CLAIMED),
	ROW(NONE, YIELD, .phase = PHASE_SOUND, OFFER(9), CLAIMED),
	ROW(NONE, NONE, .phase = PHASE_SOUND, OFFER(9), CLAIMED, .role = PAIR_DEGRADED),
	ROW(NONE, NONE, .phase = PHASE_SOUND, OFFER(9), CLAIMED, .facts.stale = true),
	ROW(NONE, NONE, .phase = PHASE_SOUND, OFFER(9), CLAIMED, .facts.diverged = true),
	ROW(NONE, NONE, .phase = PHASE_SOUND, OFFER(9), CLAIMED, .facts.chosen = true),

	/* A peer that has everything that is left continues. */
	ROW(UNDER_WAY, FETCH, SUSPENDED(0), LEFT(9), LEADER(VERIFIED), HAS(REMAINS),
	    .peer_head = 10),
	ROW(UNDER_WAY, SET_ASIDE, SUSPENDED(DONORS), LEFT(9), LEADER(VERIFIED), HAS(REMAINS),
	    YIELDED),
	ROW(UNDER_WAY, YIELD, SUSPENDED(DONORS), LEFT(9), PEER(VERIFIED), HAS(REMAINS),
	    .peer_head = 10, .peer.stale = true),
	ROW(UNDER_WAY, YIELD, SUSPENDED(DONORS), LEFT(9), PEER(DAMAGED), HAS(REMAINS),
	    .peer_head = 10),

	/* The peer is judged again before the copy. */
	ROW(UNDER_WAY, NONE, EMPTY, LEADER(VERIFIED)),
	ROW(PEER_AWAY, STAY_OUT, EMPTY),
	ROW(UNDER_WAY, STAY_OUT, EMPTY, LEADER(UNVERIFIED)),
	ROW(PEER_DAMAGED, STAY_OUT, EMPTY, LEADER(DAMAGED), .accepts_loss = true),
	ROW(PEER_BEHIND, STAY_OUT, EMPTY, LEADER(VERIFIED), HAS(LACKING)),
	ROW(UNDER_WAY, NONE, .phase = PHASE_COPIED, LEADER(UNVERIFIED)),
};

static void each_state_leads_to_its_step_and_action(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(decisions) / sizeof(*decisions); i++) {
		struct repair_decision found = repair_decide(&decisions[i].situation);

		if (found.step != decisions[i].step || found.action != decisions[i].action)
			fail_msg("line %d: step %d, action %d", decisions[i].line, found.step,
				 found.action);
	}
}

/* --- two suspended members -------------------------------------------------------------------- */

#define LOSERS (2 * 3 * 2 * 2)

static struct repair_situation loser(unsigned number)
{
	static const unsigned losses[] = {LOSS_OUTDATED, LOSS_RECORDS, LOSS_ROWS};

	return (struct repair_situation){
		SUSPENDED(DONORS),
		.can_accept = true,
		.remains = {10 + number % 2, losses[number / 2 % 3]},
		.facts = {.epoch = 1 + number / 6 % 2, .degraded = number / 12},
	};
}

static bool claims(struct repair_situation own, const struct repair_situation *peer, bool is_first)
{
	struct repair_decision decision;

	own.is_first_member = is_first;
	own.peer = (struct peer_state){
		.number = 1, .epoch = peer->facts.epoch, .degraded = peer->facts.degraded};
	own.peer_integrity = INTEGRITY_DAMAGED;
	own.peer_offer.remains = peer->remains;
	decision = repair_decide(&own);
	assert_true(decision.offers_remains && decision.action == ACTION_NONE);
	return decision.claims_best_copy;
}

static void only_the_member_with_the_best_copy_claims_it(void **state)
{
	(void)state;
	for (unsigned i = 0; i < LOSERS * LOSERS; i++) {
		const struct repair_situation a = loser(i / LOSERS), b = loser(i % LOSERS);
		int count = claims(a, &b, true) + claims(b, &a, false);
		const struct repair_situation *best = claims(a, &b, true) ? &a : &b;
		const struct repair_situation *other = best == &a ? &b : &a;

		if (a.facts.degraded == b.facts.degraded)
			assert_int_equal(count, !a.facts.degraded);
		if (!count)
			continue;
		assert_true(count == 1 && best->remains.head >= other->remains.head);
		assert_false(best->facts.degraded && best->facts.epoch < other->facts.epoch);
		if (a.remains.head == b.remains.head && a.remains.losses != b.remains.losses)
			assert_true(other->remains.losses == LOSS_ROWS ||
				    best->remains.losses == LOSS_OUTDATED);
	}
}

/* --- the comparison --------------------------------------------------------------------------- */

/* Both members were in sync in the term SHARED, at least up to revision 50.  The member's head is
 * 100, and its last group begins after 98.  The peer has left that term at `end`, and is at 200. */
enum { SHARED = 11, OWN = 22, PEERS = 33 };

#define IN_SYNC .facts.in_sync = true
#define EXACT(mark) .tip.term = (mark), .tip.is_exact = true
#define CASE(how, revision, ...) {.line = __LINE__, HAS(how), .common = (revision), __VA_ARGS__}

static const struct comparison_case {
	int line;
	enum repair_coverage coverage;
	int64_t common, end;
	int64_t left; /* the head of remains whose loss is acceptable; 0: there are none */
	struct election_facts facts;
	struct history_tip tip;
	bool is_continuous, is_stale, is_chosen;
} comparisons[] = {
	CASE(PROVEN, 100, .end = 150, IN_SYNC, EXACT(SHARED)),
	CASE(PROVEN, 100, .end = 100, IN_SYNC),
	CASE(LIKELY, 98, .end = 98, IN_SYNC),
	CASE(PROVEN, 98, .end = 98, IN_SYNC, .is_continuous = true),
	CASE(LACKING, 97, .end = 97, IN_SYNC),
	CASE(LACKING, 97, .end = 97, IN_SYNC, .is_continuous = true),
	CASE(LIKELY, 100, .end = 100, IN_SYNC, .tip.is_unread = true),
	CASE(LACKING, 100, .end = 100, IN_SYNC, .tip.users_revision = 1),
	CASE(LACKING, 100, .end = 100, IN_SYNC, .is_stale = true),
	CASE(CHOSEN, 10, .end = 10, IN_SYNC, .is_chosen = true),
	/* The member has lost its newest writes too. */
	CASE(REMAINS, 97, .end = 97, IN_SYNC, .left = 97),
	CASE(REMAINS, 97, .end = 97, IN_SYNC, .left = 90, .is_stale = true),
	CASE(LACKING, 96, .end = 96, IN_SYNC, .left = 97),
	CASE(LACKING, 97, .end = 97, IN_SYNC, .left = 97, .tip.users_revision = 1),
	CASE(LACKING, 97, .end = 97, IN_SYNC, .left = 97, .tip.head = 97 + JUMP_REVISIONS),
	CASE(REMAINS, 50, .end = 100, ALONE, .left = 50),
	CASE(LACKING, 50, .end = 100, ALONE, .left = 51),
	/* The member was catching up. */
	CASE(PROVEN, 50, .end = 50),
	CASE(LACKING, 49, .end = 49),
	CASE(LACKING, 50, .end = 100, EXACT(OWN)),
	/* The member may have acknowledged writes by itself. */
	CASE(PROVEN, 100, .end = 100, ALONE, EXACT(SHARED)),
	CASE(LACKING, 99, .end = 99, ALONE, EXACT(SHARED), .is_continuous = true),
	CASE(LACKING, 50, .end = 100, ALONE, IN_SYNC, EXACT(OWN)),
	CASE(LACKING, 100, .end = 100, ALONE, .tip.term = SHARED),
	CASE(LACKING, 50, .end = 100, .facts.unreplicated = true),
	CASE(LACKING, 50, .end = 100, .facts.diverged = true),
	CASE(LACKING, 50, .end = 100, .facts.peer_restored = true),
	CASE(LACKING, 100, .end = 100, .facts.chosen = true, EXACT(SHARED), .is_chosen = true),
	CASE(LACKING, 89, .end = 100, .facts.foreign_from = 90, EXACT(SHARED)),
};

static void only_a_shared_term_proves_that_the_peer_has_the_writes(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(comparisons) / sizeof(*comparisons); i++) {
		struct comparison_case row = comparisons[i];
		struct pair_history history = {
			.shared_term = SHARED, .peer_had = 50, .tip = row.tip};
		const struct lineage peer = {
			.terms.count = 2,
			.terms.list[0] = {.mark = SHARED, .began = 2},
			.terms.list[1] = {.mark = PEERS,
					  .began = row.end + 1,
					  .is_after_restart = !row.is_continuous},
			.cluster_id = row.is_chosen,
			.head = 200,
			.is_stale = row.is_stale,
			.is_chosen = row.is_chosen,
		};

		row.facts.epoch = 1;
		history.tip.head = row.tip.head ? row.tip.head : 100;
		history.repair =
			(struct repair_notes){.own_head = row.left, .can_accept = row.left};
		history.tip.settled = 98;
		if (repair_compare(&row.facts, &history, &peer) != row.coverage)
			fail_msg("line %d: wrong coverage", row.line);
		if (repair_common(&row.facts, &history, &peer) != row.common)
			fail_msg("line %d: wrong common revision", row.line);
	}
}

static void a_member_that_was_never_in_sync_has_no_writes_to_lose(void **state)
{
	const struct pair_history history = {.tip.head = 100};
	const struct lineage peer = {.head = 1};

	(void)state;
	assert_int_equal(repair_compare(&(struct election_facts){0}, &history, &peer),
			 COVERAGE_PROVEN);
	assert_int_equal(repair_compare(&(struct election_facts){.epoch = 1}, &history, &peer),
			 COVERAGE_LACKING);
}

/* The member already has the chosen database, so its own writes are newer than that choice. */
static void a_choice_of_the_own_cluster_does_not_give_up_later_writes(void **state)
{
	const struct election_facts facts = {.epoch = 1, .degraded = true};
	const struct pair_history history = {.cluster_id = 7, .tip.head = 100};
	const struct lineage peer = {.cluster_id = 7, .head = 50, .is_chosen = true};

	(void)state;
	assert_int_equal(repair_compare(&facts, &history, &peer), COVERAGE_LACKING);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_state_leads_to_its_step_and_action),
		cmocka_unit_test(only_the_member_with_the_best_copy_claims_it),
		cmocka_unit_test(only_a_shared_term_proves_that_the_peer_has_the_writes),
		cmocka_unit_test(a_member_that_was_never_in_sync_has_no_writes_to_lose),
		cmocka_unit_test(a_choice_of_the_own_cluster_does_not_give_up_later_writes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
