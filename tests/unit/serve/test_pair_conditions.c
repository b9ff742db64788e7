/* SPDX-License-Identifier: Apache-2.0 */
/* test_pair_conditions.c - which conditions follow from the state of a pair. */
#include "shim/app/pair/paired_conditions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct pair_view view;
static struct pair_status *const status = &view.status;
static struct {
	char names[512];
	char texts[4 * CONDITION_TEXT_BYTES];
	bool needs_operator;
} found;

static void collect(void *context, const struct pair_condition *condition)
{
	const struct condition_kind *kind = &condition_kinds[condition->id];
	size_t names = strlen(found.names), texts = strlen(found.texts);

	(void)context;
	assert_true(condition->cause[0] && condition->remedy[0]);
	snprintf(found.names + names, sizeof(found.names) - names, "%s%s", names ? " " : "",
		 kind->name);
	snprintf(found.texts + texts, sizeof(found.texts) - texts, "%s %s\n", condition->cause,
		 condition->remedy);
	found.needs_operator |= severity_needs_operator(problem_kinds[kind->problem].severity);
}

static const char *conditions(void)
{
	memset(&found, 0, sizeof(found));
	pair_conditions(&view, collect, NULL);
	return found.names;
}

#define SET(field, text) snprintf(field, sizeof(field), "%s", text)
#define EXPECT(names) assert_string_equal(conditions(), names)
#define EXPECT_TEXT(text) assert_non_null(strstr(found.texts, text))

static int be_healthy_leader(void **state)
{
	(void)state;
	view = (struct pair_view){.has_space = true};
	*status = (struct pair_status){.witness = "10.0.0.9:2393",
				       .role = PAIR_LEADER,
				       .facts = {.epoch = 3, .in_sync = true},
				       .other = {.number = 1, .epoch = 3, .role = PAIR_FOLLOWER},
				       .witness_ms = 1,
				       .witness_epoch = 3};
	return 0;
}

static void disconnect(enum pair_role role)
{
	status->role = role;
	status->facts.degraded = role == PAIR_DEGRADED;
	status->other = (struct peer_state){0};
}

static void test_a_healthy_pair_has_no_condition(void **state)
{
	(void)state;
	EXPECT("");
	status->role = PAIR_FOLLOWER;
	status->other.role = PAIR_LEADER;
	EXPECT("");
	status->witness[0] = 0;
	EXPECT("");
}

static void test_a_leader_without_a_follower_is_degraded(void **state)
{
	(void)state;
	disconnect(PAIR_DEGRADED);
	SET(status->transport.problem, "LINK-ERROR");
	EXPECT("degraded");
	EXPECT_TEXT("LINK-ERROR");
	EXPECT_TEXT("`kedge pair replace`");
	status->facts.unfenced = true;
	EXPECT("degraded leading-without-quorum");
	status->other = (struct peer_state){.number = 1, .role = PAIR_DEGRADED, .degraded = true};
	EXPECT("split-brain");
	status->other = (struct peer_state){.number = 1, .role = PAIR_CATCHING_UP};
	EXPECT("degraded");
	assert_null(strstr(found.texts, "`kedge pair replace`"));
	view.has_space = false;
	EXPECT("degraded");
	EXPECT_TEXT("disk is almost full");
}

static void test_the_check_after_a_start_needs_no_operator(void **state)
{
	(void)state;
	disconnect(PAIR_WAITING);
	status->facts.degraded = true;
	EXPECT("starting");
	assert_false(found.needs_operator);
}

static void test_only_a_member_that_is_not_behind_is_advised_a_plain_promotion(void **state)
{
	(void)state;
	disconnect(PAIR_WAITING);
	EXPECT("no-quorum");
	EXPECT_TEXT("`kedge pair promote`");
	status->is_behind = true;
	status->witness_epoch = 4;
	EXPECT("behind");
	EXPECT_TEXT("witness");
	EXPECT_TEXT("--dry-run");
	assert_null(strstr(found.texts, "`kedge pair promote`"));
	status->witness_epoch = 3;
	EXPECT("behind");
	assert_null(strstr(found.texts, "witness"));
	status->facts.diverged = true;
	EXPECT("unmerged");
	status->facts.stale = true;
	EXPECT("stale");
	status->facts.epoch = 0;
	EXPECT("no-data");
	assert_null(strstr(found.texts, "promote"));
}

static void test_a_full_disk_is_the_cause_only_if_the_member_stands_back(void **state)
{
	(void)state;
	view.has_space = false;
	status->role = PAIR_WAITING;
	EXPECT("no-space");
	status->cannot_save = true;
	SET(status->problem, "SAVE-ERROR");
	EXPECT("cannot-save");
	EXPECT_TEXT("SAVE-ERROR");
	status->cannot_save = false;
	disconnect(PAIR_WAITING);
	EXPECT("no-quorum fault");
}

static void test_connected_members_that_both_wait(void **state)
{
	(void)state;
	status->role = status->other.role = PAIR_WAITING;
	status->facts.in_sync = false;
	EXPECT("electing");
	status->facts.stale = status->other.stale = true;
	EXPECT("stale");
	EXPECT_TEXT("`kedge pair promote --force`");
	status->other.stale = false;
	EXPECT("electing");
	status->comparison.own = SURPLUS_DATA;
	EXPECT("stale");
	status->facts.stale = false;
	status->other.stale = true;
	status->comparison = (struct lineage_comparison){.other = SURPLUS_DATA};
	EXPECT("behind");
}

static void test_the_witness_and_each_setting_are_reported(void **state)
{
	(void)state;
	status->witness_epoch = 4;
	EXPECT("witness-ahead");
	SET(status->witness_problem, "WITNESS-ERROR");
	view.mismatch_count = 2;
	view.mismatches[0] = (struct setting_mismatch){"max-txn-ops", "64", "128"};
	view.mismatches[1] = (struct setting_mismatch){"bcrypt-cost", "4", "10"};
	EXPECT("witness-unavailable setting-mismatch setting-mismatch");
	EXPECT_TEXT("WITNESS-ERROR");
	EXPECT_TEXT("128");
}

static void test_each_incident_of_either_member_needs_an_acknowledgement(void **state)
{
	static const char *const names[] = {"diverged",	     "rolled-back", "restored",
					    "clone",	     "vote-used",   "witness-restored",
					    "writes-missing"};

	(void)state;
	for (unsigned i = 0; i < 2 * sizeof(names) / sizeof(*names); i++) {
		status->incidents = i % 2 ? 0 : 1u << i / 2;
		status->peer_incidents = i % 2 ? 1u << i / 2 : 0;
		EXPECT(names[i / 2]);
		EXPECT_TEXT("`kedge pair acknowledge`");
		assert_true(found.needs_operator);
	}
}

static void test_a_kept_file_without_an_incident_is_a_notice(void **state)
{
	(void)state;
	view.kept[KEPT_DIVERGED].count = view.kept[KEPT_UNCONFIRMED].count = 1;
	SET(view.kept[KEPT_DIVERGED].last_path, "/d/kedge.db.apart-1");
	SET(view.kept[KEPT_UNCONFIRMED].last_path, "/d/kedge.db.unconfirmed-1");
	EXPECT("diverged-file unconfirmed-file");
	EXPECT_TEXT("/d/kedge.db.unconfirmed-1");
	EXPECT_TEXT("that was probably never acknowledged");
	status->defers = true;
	EXPECT("diverged-file unconfirmed-file");
	EXPECT_TEXT("Deferred writes that were only in memory are lost.");
	assert_false(found.needs_operator);
	status->incidents = INCIDENT_DATA_KEPT;
	EXPECT("diverged unconfirmed-file");
	EXPECT_TEXT("/d/kedge.db.apart-1");
}

static void test_no_state_without_a_follower_goes_unexplained(void **state)
{
	static const enum pair_role roles[] = {PAIR_WAITING, PAIR_DEGRADED, PAIR_HANDING_OVER,
					       PAIR_CATCHING_UP};

	(void)state;
	for (unsigned bits = 0; bits < 4u << 9; bits++) {
		status->role = roles[bits >> 9];
		status->facts = (struct election_facts){.epoch = bits & 1,
							.in_sync = bits & 2,
							.degraded = bits & 4,
							.unfenced = bits & 8,
							.diverged = bits & 16,
							.stale = bits & 32};
		status->is_behind = bits & 64;
		status->other.number = bits & 128;
		view.has_space = bits & 256;
		assert_true(conditions()[0]);
		if (status->role != PAIR_HANDING_OVER &&
		    !(status->role == PAIR_WAITING && status->facts.degraded))
			assert_true(found.needs_operator);
	}
}

static void test_every_kind_but_a_notice_has_an_alert(void **state)
{
	(void)state;
	for (int id = 0; id < CONDITION_COUNT; id++)
		assert_int_equal(problem_kinds[condition_kinds[id].problem].severity ==
					 SEVERITY_INFO,
				 !problem_kinds[condition_kinds[id].problem].name[0]);
}

#define TEST(fn) cmocka_unit_test_setup(fn, be_healthy_leader)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_healthy_pair_has_no_condition),
		TEST(test_a_leader_without_a_follower_is_degraded),
		TEST(test_the_check_after_a_start_needs_no_operator),
		TEST(test_only_a_member_that_is_not_behind_is_advised_a_plain_promotion),
		TEST(test_a_full_disk_is_the_cause_only_if_the_member_stands_back),
		TEST(test_connected_members_that_both_wait),
		TEST(test_the_witness_and_each_setting_are_reported),
		TEST(test_each_incident_of_either_member_needs_an_acknowledgement),
		TEST(test_a_kept_file_without_an_incident_is_a_notice),
		TEST(test_no_state_without_a_follower_goes_unexplained),
		TEST(test_every_kind_but_a_notice_has_an_alert),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
