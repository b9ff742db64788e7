/* SPDX-License-Identifier: Apache-2.0 */
/* test_lineage.c - how two histories compare, how a full list of terms makes room, and how lineage
 * and history are encoded. */
#include "shim/pair/lineage/lineage.h"
#include "shim/pair/record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define FIRST_MARK 101
#define SECOND_MARK 202
#define THIRD_MARK 303

/* A member that was in sync in the first term, and knows that all its writes were acknowledged. */
static struct lineage in_first_term(int64_t head)
{
	struct lineage lineage = {.cluster_id = 7, .head = head, .settled = head};

	terms_add(&lineage.terms, &(struct term){.epoch = 1, .mark = FIRST_MARK, .began = 2});
	return lineage;
}

/* The member leads alone from its head on, and writes up to `head`. */
static struct lineage led_on(struct lineage lineage, uint64_t mark, int64_t head)
{
	terms_add(&lineage.terms, &(struct term){.epoch = 2,
						 .mark = mark,
						 .began = lineage.head + 1,
						 .is_after_restart = lineage.has_restarted});
	lineage.head = lineage.settled = head;
	lineage.is_unreplicated = true;
	lineage.has_restarted = false;
	return lineage;
}

/* Also checks that the peer reaches the same result. */
static struct lineage_comparison compare(const struct lineage *own, const struct lineage *peer)
{
	struct lineage_comparison comparison = lineage_compare(own, peer),
				  mirror = lineage_compare(peer, own);

	assert_true(comparison.is_known);
	assert_int_equal(comparison.own, mirror.other);
	assert_int_equal(comparison.other, mirror.own);
	assert_int_equal(comparison.own_needs_file, mirror.other_needs_file);
	assert_int_equal(comparison.own_claims, mirror.other_claims);
	assert_int_equal(comparison.own_is_chosen, mirror.other_is_chosen);
	return comparison;
}

/* --- comparing -------------------------------------------------------------------------------- */

static void an_ancestor_has_no_surplus(void **state)
{
	struct lineage old = in_first_term(10), new = led_on(old, SECOND_MARK, 20);
	struct lineage_comparison comparison = compare(&old, &new);

	(void)state;
	assert_int_equal(lineage_common(&old, &new), 10);
	assert_int_equal(comparison.own, SURPLUS_NONE);
	assert_int_equal(comparison.other, SURPLUS_DATA);
	assert_true(comparison.other_claims && comparison.other_needs_file);
	assert_false(comparison.own_claims || comparison.own_needs_file ||
		     comparison.own_is_larger);
	assert_int_equal(compare(&new, &new).own, SURPLUS_NONE);
}

static void equal_epochs_and_revisions_prove_nothing(void **state)
{
	struct lineage one = led_on(in_first_term(10), SECOND_MARK, 20);
	struct lineage two = led_on(in_first_term(10), THIRD_MARK, 20);
	struct lineage_comparison comparison = compare(&one, &two);

	(void)state;
	assert_int_equal(lineage_common(&one, &two), 10);
	assert_int_equal(comparison.own, SURPLUS_DATA);
	assert_int_equal(comparison.other, SURPLUS_DATA);
}

static void only_an_empty_database_may_be_replaced_by_an_unrelated_one(void **state)
{
	struct lineage own = {.head = 1}, peer = in_first_term(10);

	(void)state;
	assert_int_equal(lineage_common(&own, &peer), -1);
	assert_int_equal(compare(&own, &peer).own, SURPLUS_NONE);
	assert_int_equal(compare(&own, &peer).other, SURPLUS_DATA);
	own.users_revision = 2;
	assert_int_equal(compare(&own, &peer).own, SURPLUS_DATA);
	own = (struct lineage){.head = 2};
	assert_int_equal(compare(&own, &peer).own, SURPLUS_DATA);
}

static void a_last_group_is_dropped_only_if_the_peer_did_not_restart(void **state)
{
	struct lineage own = in_first_term(11), waiting = in_first_term(10), leading;

	(void)state;
	own.settled = 10;
	leading = led_on(waiting, SECOND_MARK, 20);
	assert_int_equal(compare(&own, &waiting).own, SURPLUS_UNACKNOWLEDGED);
	leading.has_restarted = true; /* after it took over */
	assert_int_equal(compare(&own, &leading).own, SURPLUS_UNACKNOWLEDGED);
	waiting.has_restarted = true;
	leading = led_on(waiting, SECOND_MARK, 20);
	assert_int_equal(compare(&own, &waiting).own, SURPLUS_UNCONFIRMED);
	assert_int_equal(compare(&own, &leading).own, SURPLUS_UNCONFIRMED);
	assert_false(compare(&own, &leading).own_claims);
}

static void a_last_group_that_may_be_acknowledged_is_data(void **state)
{
	struct lineage own = in_first_term(11), peer = in_first_term(10);

	(void)state;
	assert_int_equal(compare(&own, &peer).own, SURPLUS_DATA);
	own.settled = 10;
	own.is_unreplicated = true;
	assert_int_equal(compare(&own, &peer).own, SURPLUS_DATA);
	own = led_on(peer, SECOND_MARK, 11); /* in a term that the peer never saw */
	own.settled = 10;
	own.is_unreplicated = false;
	assert_int_equal(compare(&own, &peer).own, SURPLUS_DATA);
}

static void a_change_to_users_is_surplus_without_a_revision(void **state)
{
	struct lineage own = in_first_term(10), peer = own;

	(void)state;
	own.users_revision = 1;
	assert_int_equal(compare(&own, &peer).own, SURPLUS_UNACKNOWLEDGED);
	assert_int_equal(compare(&own, &peer).other, SURPLUS_NONE);
	own.is_unreplicated = true;
	assert_int_equal(compare(&own, &peer).own, SURPLUS_DATA);
}

static void a_stale_or_yielding_member_claims_nothing(void **state)
{
	struct lineage peer = in_first_term(10), own = led_on(peer, SECOND_MARK, 20);

	(void)state;
	own.is_stale = true;
	assert_int_equal(compare(&own, &peer).own, SURPLUS_DATA);
	assert_false(compare(&own, &peer).own_claims);
	own.is_stale = false;
	own.is_set_aside = true;
	assert_false(compare(&own, &peer).own_claims);
}

static void a_merge_needs_a_peer_that_has_everything_before_the_split(void **state)
{
	struct lineage own = led_on(in_first_term(10), SECOND_MARK, 20);
	struct lineage peer = led_on(in_first_term(10), THIRD_MARK, 30);

	(void)state;
	own.noted_from = 10;
	assert_false(compare(&own, &peer).own_needs_file);
	own.release = (struct lineage_release){0, THIRD_MARK, 31}; /* the peer lost a batch */
	assert_true(compare(&own, &peer).own_needs_file);
	own.release = (struct lineage_release){0};
	peer = led_on(in_first_term(9), THIRD_MARK, 30);
	assert_true(compare(&own, &peer).own_needs_file);
	own.release.at = 10;
	assert_false(compare(&own, &peer).own_needs_file);
}

static void a_kept_file_releases_only_the_revisions_in_it(void **state)
{
	struct lineage peer = in_first_term(10), own = led_on(peer, SECOND_MARK, 20);

	(void)state;
	own.release.at = 20;
	assert_int_equal(compare(&own, &peer).own, SURPLUS_NONE);
	own.head = 21;
	assert_int_equal(compare(&own, &peer).own, SURPLUS_DATA);
}

static void a_merge_releases_a_database_only_while_the_peer_has_it(void **state)
{
	struct lineage own = led_on(in_first_term(10), SECOND_MARK, 20);
	struct lineage before = led_on(in_first_term(10), THIRD_MARK, 29);
	struct lineage peer = led_on(in_first_term(10), THIRD_MARK, 30);

	(void)state;
	own.release = (struct lineage_release){20, THIRD_MARK, 30};
	assert_int_equal(compare(&own, &peer).own, SURPLUS_NONE);
	assert_int_equal(compare(&own, &before).own, SURPLUS_DATA);
	peer = led_on(before, 404, 99); /* restored, and has written on */
	peer.is_leading = true;
	assert_int_equal(compare(&own, &peer).own, SURPLUS_DATA);
	peer = in_first_term(10);
	assert_int_equal(compare(&own, &peer).own, SURPLUS_DATA);
	before.is_leading = true; /* it sent this lineage before it merged */
	assert_int_equal(compare(&own, &before).own, SURPLUS_NONE);
}

static void a_restore_is_chosen_until_the_peer_has_taken_it(void **state)
{
	struct lineage own = in_first_term(10), peer = own;

	(void)state;
	own.is_chosen = true;
	assert_false(compare(&own, &peer).own_is_chosen);
	own.cluster_id++;
	assert_true(compare(&own, &peer).own_is_chosen);
	assert_false(compare(&own, &peer).other_is_chosen);
}

/* --- a full list of terms --------------------------------------------------------------------- */

/* Every term has ten revisions. */
static void add_term(struct lineage *lineage, uint64_t epoch)
{
	terms_add(&lineage->terms, &(struct term){.epoch = epoch,
						  .mark = (uint64_t)lineage->head * 7919,
						  .began = lineage->head + 1});
	lineage->settled = lineage->head += 10;
}

static struct lineage with_full_list(void)
{
	struct lineage lineage = {.head = 1};

	for (uint64_t epoch = 1; epoch <= TERMS_MAX; epoch++)
		add_term(&lineage, epoch);
	return lineage;
}

static void a_full_list_of_epochs_drops_the_oldest(void **state)
{
	struct lineage away = with_full_list(), leader = away;

	(void)state;
	for (uint64_t epoch = TERMS_MAX + 1; epoch < 2 * TERMS_MAX; epoch++)
		add_term(&leader, epoch);
	assert_int_equal(leader.terms.count, TERMS_MAX);
	assert_int_equal(leader.terms.list[0].epoch, TERMS_MAX);
	assert_int_equal(compare(&away, &leader).own, SURPLUS_NONE);
	add_term(&leader, 2 * TERMS_MAX);
	assert_int_equal(compare(&away, &leader).own, SURPLUS_DATA);
}

static void restarts_of_a_leader_do_not_drop_the_term_of_its_peer(void **state)
{
	struct lineage away = with_full_list(), leader = away;

	(void)state;
	for (int restart = 0; restart < 10 * TERMS_MAX; restart++) {
		add_term(&leader, TERMS_MAX + 1);
		assert_int_equal(leader.terms.count, TERMS_MAX);
		assert_int_equal(lineage_common(&away, &leader), away.head);
	}
}

/* An image has the first of two terms that are merged later, and writes on in that term. */
static void a_merged_term_is_not_taken_for_one_of_its_parts(void **state)
{
	struct lineage leader = with_full_list(), image;
	int64_t parted_at;

	(void)state;
	add_term(&leader, TERMS_MAX + 1);
	image = leader;
	parted_at = image.head;
	image.settled = image.head += 5;
	for (int restart = 0; restart < 4; restart++) {
		add_term(&leader, TERMS_MAX + 1);
		assert_true(lineage_common(&image, &leader) <= parted_at);
		assert_int_equal(compare(&image, &leader).own, SURPLUS_DATA);
	}
}

/* --- encoding --------------------------------------------------------------------------------- */

static void assert_survives_encoding(const struct lineage *sent)
{
	struct buffer message = BUFFER_INIT(TERMS_BYTES_MAX);
	struct lineage got;

	assert_true(lineage_encode(sent, &message));
	assert_true(lineage_decode(buffer_bytes(&message), &got));
	assert_int_equal(got.terms.count, sent->terms.count);
	for (size_t i = 0; i < got.terms.count; i++) {
		const struct term *a = &got.terms.list[i], *b = &sent->terms.list[i];

		assert_true(a->epoch == b->epoch && a->mark == b->mark && a->began == b->began);
		assert_true(a->member == b->member && a->is_after_restart == b->is_after_restart);
	}
	assert_true(got.cluster_id == sent->cluster_id && got.head == sent->head);
	assert_true(got.settled == sent->settled && got.noted_from == sent->noted_from);
	assert_int_equal(got.users_revision, sent->users_revision);
	assert_memory_equal(&got.release, &sent->release, sizeof(got.release));
	assert_true(got.is_leading == sent->is_leading && got.has_restarted == sent->has_restarted);
	assert_true(got.is_unreplicated == sent->is_unreplicated && got.is_stale == sent->is_stale);
	assert_true(got.is_chosen == sent->is_chosen && got.is_set_aside == sent->is_set_aside);
	assert_false(lineage_decode(bytes_of(buffer_bytes(&message).data, 9), &got));
	buffer_fini(&message);
}

static void every_field_of_a_lineage_is_sent(void **state)
{
	struct lineage sent = with_full_list();
	bool *const flags[] = {&sent.is_leading, &sent.has_restarted, &sent.is_unreplicated,
			       &sent.is_stale,	 &sent.is_chosen,     &sent.is_set_aside};

	(void)state;
	sent.terms.list[3] = (struct term){UINT64_MAX, UINT64_MAX - 1, INT64_MAX, 1, true};
	sent.cluster_id = UINT64_MAX;
	sent.settled = 3;
	sent.noted_from = 4;
	sent.users_revision = 5;
	sent.release = (struct lineage_release){6, UINT64_MAX - 2, 8};
	for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
		*flags[i] = true;
		assert_survives_encoding(&sent);
		*flags[i] = false;
	}
}

static void assert_survives_storing(const struct member_record *member)
{
	struct buffer record = BUFFER_INIT(SLOT_BYTES);
	const struct pair_history *stored = &member->history, *got;
	struct member_record read;
	uint32_t version;

	assert_int_equal(member_record_encode(member, &record), ERR_OK);
	assert_int_equal(member_record_decode(buffer_bytes(&record), &read, &version), ERR_OK);
	assert_int_equal(version, 3); /* the newest that release 0.7.0 opens */
	got = &read.history;
	assert_true(got->cluster_id == stored->cluster_id && got->settled == stored->settled);
	assert_true(got->noted_from == stored->noted_from && got->serial == stored->serial);
	assert_true(got->peer_serial == stored->peer_serial && got->peer_had == stored->peer_had);
	assert_int_equal(got->noted_users, stored->noted_users);
	assert_int_equal(got->witness_epoch, stored->witness_epoch);
	assert_int_equal(got->incidents, stored->incidents);
	assert_int_equal(got->is_adopting, stored->is_adopting);
	assert_memory_equal(&got->release, &stored->release, sizeof(got->release));
	assert_memory_equal(&got->skip, &stored->skip, sizeof(got->skip));
	assert_true(read.facts.stale == member->facts.stale &&
		    read.facts.chosen == member->facts.chosen);
	assert_int_equal(read.facts.unreplicated, member->facts.unreplicated);
	assert_int_equal(read.facts.peer_restored, member->facts.peer_restored);
	buffer_fini(&record);
}

static void every_field_of_a_history_is_stored(void **state)
{
	struct member_record member = {
		.history = {.cluster_id = UINT64_MAX,
			    .settled = 2,
			    .noted_from = 3,
			    .noted_users = 11,
			    .release = {4, UINT64_MAX - 1, 6},
			    .skip = {12, 13},
			    .serial = 7,
			    .peer_serial = 8,
			    .peer_had = 9,
			    .witness_epoch = 10,
			    .incidents = INCIDENT_DATA_KEPT | INCIDENT_CLONE}};
	bool *const flags[] = {&member.history.is_adopting, &member.facts.stale,
			       &member.facts.chosen, &member.facts.unreplicated,
			       &member.facts.peer_restored};

	(void)state;
	for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
		*flags[i] = true;
		assert_survives_storing(&member);
		*flags[i] = false;
	}
	assert_false(history_decode(BYTES_LITERAL("\x08"), &member.history, &member.facts));
}

/* Encoded with the PairMember of release 0.3.0: a second member that leads alone in epoch 7. */
static void a_state_of_release_0_3_0_keeps_its_rights_and_has_no_history(void **state)
{
	struct bytes record =
		BYTES_LITERAL("\010\001\022\0200123456789abcdef\030\001\042\020"
			      "ABCDEFGHIJKLMNOP2\005a key\240\001\007\260\001\001\270\001\001");
	struct member_record member;
	uint32_t version;

	(void)state;
	memset(&member, 1, sizeof(member));
	assert_int_equal(member_record_decode(record, &member, &version), ERR_OK);
	assert_true(member.index == 1 && member.facts.epoch == 7 && member.facts.in_sync &&
		    member.facts.degraded);
	assert_false(member.facts.stale || member.facts.chosen || member.facts.peer_restored);
	assert_false(member.history.cluster_id || member.history.settled ||
		     member.history.is_adopting);
	assert_false(member.history.release.at || member.history.peer_serial ||
		     member.history.peer_had);
	assert_false(member.history.witness_epoch || member.history.incidents);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_ancestor_has_no_surplus),
		cmocka_unit_test(equal_epochs_and_revisions_prove_nothing),
		cmocka_unit_test(only_an_empty_database_may_be_replaced_by_an_unrelated_one),
		cmocka_unit_test(a_last_group_is_dropped_only_if_the_peer_did_not_restart),
		cmocka_unit_test(a_last_group_that_may_be_acknowledged_is_data),
		cmocka_unit_test(a_change_to_users_is_surplus_without_a_revision),
		cmocka_unit_test(a_stale_or_yielding_member_claims_nothing),
		cmocka_unit_test(a_merge_needs_a_peer_that_has_everything_before_the_split),
		cmocka_unit_test(a_kept_file_releases_only_the_revisions_in_it),
		cmocka_unit_test(a_merge_releases_a_database_only_while_the_peer_has_it),
		cmocka_unit_test(a_restore_is_chosen_until_the_peer_has_taken_it),
		cmocka_unit_test(a_full_list_of_epochs_drops_the_oldest),
		cmocka_unit_test(restarts_of_a_leader_do_not_drop_the_term_of_its_peer),
		cmocka_unit_test(a_merged_term_is_not_taken_for_one_of_its_parts),
		cmocka_unit_test(every_field_of_a_lineage_is_sent),
		cmocka_unit_test(every_field_of_a_history_is_stored),
		cmocka_unit_test(a_state_of_release_0_3_0_keeps_its_rights_and_has_no_history),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
