/* SPDX-License-Identifier: Apache-2.0 */
/* A deletion waits for the changes that protect other objects from it. */
#include "tests/unit/inspect/lifecycle_rig.h"

/* A change of an owner reference writes the whole claim, so it wins against a concurrent move. */
#define BLOCKING_APP OWNERS("{\"name\":\"app\",\"uid\":\"app\",\"blockOwnerDeletion\":true}")

/* The deletion of `key` waits across a restart, and then follows the decision on both sides. */
static void expect_deletion_to_follow(const char *key, const char *decision, bool is_deleted)
{
	assert_true(is_intact(site, key));
	set_gates(BERLIN, "{secrets: hold}");
	run();
	assert_true(is_intact(site, key));
	decide(decision);
	assert_int_equal(is_intact(site, key), !is_deleted);
	deliver();
	assert_int_equal(is_intact(hub, key), !is_deleted);
	finish();
}

static void expect_app_to_follow_secret(bool approves)
{
	expect_deletion_to_follow(
		APP, approves ? "pending approve " SECRET : "pending reject " SECRET, approves);
}

static void test_an_owner_stays_until_the_second_owner_is_added(void **state)
{
	(void)state;
	for (int approves = 0; approves < 2; approves++) {
		start("{secrets: hold}");
		put(APP, "");
		put(CLAIM, OWNERS(REFERENCE("app")));
		deliver();
		put(SECRET, "");
		put(CLAIM, OWNERS(REFERENCE("app") "," REFERENCE("owner")));
		rig_delete(hub, APP);
		deliver();
		expect_app_to_follow_secret(approves);
	}
}

/* The chain has a cycle and a cluster-scoped owner. */
static void start_with_chain(void)
{
	start("{}");
	put(APP, OWNERS(REFERENCE("widget")));
	put(NODES "0", OWNERS(REFERENCE("app")));
	put(WIDGET, OWNERS(REFERENCE("missing") "," REFERENCE("node-0")));
	put(SECRET, OWNERS(REFERENCE("widget")));
	put(WEB, "");
	deliver();
	set_gates(BERLIN, "{secrets: hold}");
}

static void test_an_ancestor_stays_until_its_descendant_is_orphaned(void **state)
{
	(void)state;
	for (int variant = 0; variant < 4; variant++) {
		start_with_chain();
		put(SECRET, "");
		if (variant / 2)
			deliver();
		rig_delete(hub, APP);
		rig_delete(hub, WEB);
		deliver();
		assert_null(rig_get(site, WEB));
		expect_app_to_follow_secret(variant % 2);
	}
}

static void test_a_definition_stays_until_the_dependents_of_its_objects_are_orphaned(void **state)
{
	(void)state;
	start_with_chain();
	put(WIDGETS, "");
	deliver();
	put(SECRET, "");
	put(WIDGETS, DELETING);
	deliver();
	decide("pending approve " WIDGETS);
	expect_deletion_to_follow(WIDGETS, "pending approve " SECRET, true);
}

static void test_a_deleted_object_needs_no_protection(void **state)
{
	(void)state;
	start_with_chain();
	put(SECRET, "");
	rig_delete(hub, APP);
	deliver();
	rig_delete(hub, SECRET);
	deliver();
	assert_null(rig_get(site, APP));
	end();
}

static void test_an_owner_stays_if_the_move_of_its_claim_loses(void **state)
{
	(void)state;
	for (int variant = 0; variant < 4; variant++) {
		start("{}");
		put(APP, "");
		put(WEB, "");
		put(CLAIM, OWNER("app"));
		deliver();
		put_at(site, CLAIM, "PersistentVolumeClaim", BLOCKING_APP, "");
		put(CLAIM, OWNER("web"));
		if (variant / 2) {
			deliver();
			set_gates(BERLIN, "{}");
		}
		rig_delete(hub, APP);
		deliver();
		ask(BERLIN, "pending list --output json");
		says("which lost a conflict");
		expect_deletion_to_follow(APP,
					  variant % 2 ? "conflicts resolve " CLAIM " --take hub"
						      : "conflicts resolve " CLAIM " --take berlin",
					  variant % 2);
	}
}

static void test_a_resolved_conflict_holds_no_deletion(void **state)
{
	(void)state;
	start("{}");
	put(APP, "");
	put(CLAIM, OWNER("app"));
	deliver();
	put_at(site, CLAIM, "PersistentVolumeClaim", BLOCKING_APP, "");
	put(CLAIM, "");
	deliver();
	decide("conflicts resolve " CLAIM " --take berlin");
	deliver();
	rig_delete(hub, APP);
	deliver();
	assert_null(rig_get(site, APP));
	finish();
}

static void test_a_claim_stays_if_the_retention_of_its_volume_loses(void **state)
{
	(void)state;
	for (int deletes_volume = 0; deletes_volume < 2; deletes_volume++) {
		start("{}");
		put_database();
		deliver();
		put_at(site, VOLUME, "PersistentVolume", LABEL, CLAIM_REF);
		put_volume(deletes_volume ? DELETING : "", "Retain");
		put(CLAIM, OWNER("db") DELETING);
		deliver();
		expect_deletion_to_follow(CLAIM, "conflicts resolve " VOLUME " --take hub", true);
	}
}

static void test_an_approval_after_a_rejection_destroys_nothing(void **state)
{
	static const char *const refusals[] = {"pending reject " WEB, "pending reject " CLAIM,
					       "conflicts resolve " CLAIM " --take berlin"};

	(void)state;
	for (int variant = 0; variant < 6; variant++) {
		bool is_forbidden = variant / 3;

		start("{}");
		put(APP, "");
		put(CLAIM, OWNER("app"));
		deliver();
		set_gates(BERLIN, is_forbidden ? FORBID("configmaps, deployments")
					       : "{on-reconnect: hold}");
		if (variant % 3 == 2)
			put_at(site, CLAIM, "PersistentVolumeClaim", BLOCKING_APP, "");
		put(CLAIM, OWNER("web"));
		rig_delete(hub, APP);
		put(WEB, "");
		deliver();
		decide(refusals[variant % 3]);
		expect_held((variant % 3 != 0) + is_forbidden);
		decide("pending approve --all");
		deliver();
		assert_true(is_intact(site, APP) && is_intact(hub, APP));
		assert_non_null(strstr(rig_get(site, CLAIM),
				       variant % 3 == 2 ? BLOCKING_APP : OWNER("app")));
		finish();
	}
}

static void test_a_claim_does_not_get_an_owner_that_lost_to_a_namesake(void **state)
{
	(void)state;
	for (int variant = 0; variant < 4; variant++) {
		start("{}");
		put(SECRET, "");
		deliver();
		rig_put(site, APP, config_map("local", "red", "1"));
		rig_put(hub, APP, config_map("remote", variant % 2 ? "red" : "blue", "1"));
		if (variant / 2) {
			deliver();
			set_gates(BERLIN, "{}");
		}
		put(SECRET, OWNER("remote"));
		put(CLAIM, OWNER("remote"));
		put(WEB, OWNER("remote"));
		deliver();
		expect_held(2);
		ask(BERLIN, "pending list --output json");
		says("lost to another object");
		put(CLAIM, OWNER("local"));
		deliver();
		assert_true(is_intact(site, CLAIM));
		decide("conflicts resolve " APP " --take berlin --output json");
		says_not("deletes");
		assert_null(strstr(rig_get(site, SECRET), "ownerReferences"));
		finish();
	}
}

static void test_taking_a_namesake_warns_of_the_deletion(void **state)
{
	(void)state;
	start("{}");
	rig_put(site, APP, config_map("local", "red", "1"));
	rig_put(hub, APP, config_map("remote", "blue", "1"));
	put(CLAIM, OWNER("remote"));
	put_volume("", "Delete");
	deliver();
	ask(BERLIN, "pending list --output json");
	says("lost to another object");
	decide("conflicts resolve " APP " --take hub --dry-run --output json");
	says("deletes the effective object");
	decide("conflicts resolve " APP " --take hub");
	assert_true(is_intact(site, CLAIM));
	finish();
}

static void test_a_guarded_deletion_remembers_a_retention_that_has_lost(void **state)
{
	(void)state;
	for (int retains = 0; retains < 2; retains++) {
		start("{}");
		put(APP, "");
		put_many(MAPS, 0, 200, "");
		put_database();
		deliver();
		put_at(site, VOLUME, "PersistentVolume", LABEL, CLAIM_REF);
		put_volume("", "Retain");
		put(SHOP, DELETING);
		put_many(MAPS, 0, 200, DELETING);
		rig_delete(hub, APP);
		put(CLAIM, OWNER("db") DELETING);
		deliver();
		put_at(site, SHOP, "Thing", LABEL, "");
		set_gates(BERLIN, "{}");
		decide(retains ? "conflicts resolve " VOLUME " --take hub"
			       : "conflicts resolve " VOLUME " --take berlin");
		expect_held(retains ? 203 : 0);
		decide("pending approve --all");
		assert_int_equal(is_intact(site, SHOP), !retains);
		assert_int_equal(is_intact(site, CLAIM), !retains);
		deliver();
		finish();
	}
}

static void test_a_rejection_reports_the_rejections_that_follow(void **state)
{
	(void)state;
	start_with_chain();
	put(SECRET, "");
	rig_delete(hub, APP);
	deliver();
	decide("pending reject " SECRET " --output json");
	says("rejected automatically");
	finish();
}

/* Retain is rejected, or loses a conflict that a write ends.  The hub may have learned that. */
static void test_a_deletion_that_relied_on_a_withdrawn_retention_is_rejected(void **state)
{
	(void)state;
	for (int variant = 0; variant < 8; variant++) {
		bool is_rejected = variant & 1, hub_knows = variant & 2;
		const char *key = variant & 4 ? SHOP : CLAIM;

		start("{}");
		put_database();
		deliver();
		if (is_rejected)
			set_gates(BERLIN, HOLD("pv"));
		else
			put_at(site, VOLUME, "PersistentVolume", LABEL, CLAIM_REF);
		put_volume("", "Retain");
		deliver();
		if (is_rejected)
			decide("pending reject " VOLUME);
		else
			put_at(site, VOLUME, "PersistentVolume", "", CLAIM_REF);
		set_gates(BERLIN, "{}");
		if (hub_knows)
			deliver();
		put(key, DELETING);
		deliver();
		decide("pending approve --all");
		assert_int_equal(is_intact(site, key), !hub_knows);
		finish();
	}
}

static void test_a_withdrawn_retention_counts_while_the_hub_holds_the_rejection(void **state)
{
	(void)state;
	for (int approves = 0; approves < 2; approves++) {
		start("{}");
		put_database();
		deliver();
		set_gates(BERLIN, HOLD("pv"));
		set_gates(HUB, HOLD("pv"));
		put_volume("", "Retain");
		deliver();
		decide("pending reject " VOLUME);
		deliver();
		if (approves)
			ask(HUB, "pending approve " VOLUME);
		rig.now_ms += 10000;
		deliver();
		put(CLAIM, DELETING);
		deliver();
		assert_int_equal(is_intact(site, CLAIM), !approves);
		end();
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_owner_stays_until_the_second_owner_is_added),
		cmocka_unit_test(test_an_ancestor_stays_until_its_descendant_is_orphaned),
		cmocka_unit_test(
			test_a_definition_stays_until_the_dependents_of_its_objects_are_orphaned),
		cmocka_unit_test(test_a_deleted_object_needs_no_protection),
		cmocka_unit_test(test_an_owner_stays_if_the_move_of_its_claim_loses),
		cmocka_unit_test(test_a_resolved_conflict_holds_no_deletion),
		cmocka_unit_test(test_a_claim_stays_if_the_retention_of_its_volume_loses),
		cmocka_unit_test(test_an_approval_after_a_rejection_destroys_nothing),
		cmocka_unit_test(test_a_claim_does_not_get_an_owner_that_lost_to_a_namesake),
		cmocka_unit_test(test_taking_a_namesake_warns_of_the_deletion),
		cmocka_unit_test(test_a_guarded_deletion_remembers_a_retention_that_has_lost),
		cmocka_unit_test(test_a_rejection_reports_the_rejections_that_follow),
		cmocka_unit_test(test_a_deletion_that_relied_on_a_withdrawn_retention_is_rejected),
		cmocka_unit_test(
			test_a_withdrawn_retention_counts_while_the_hub_holds_the_rejection),
	};
	int failed = 0;

	for (transfer = BY_WINDOW; transfer <= BY_MANY_COMMITS; transfer++)
		failed += cmocka_run_group_tests(tests, NULL, NULL);
	return failed;
}
