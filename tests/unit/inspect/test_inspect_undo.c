/* SPDX-License-Identifier: Apache-2.0 */
/* A restore, a rollback or a rejection at the hub destroys nothing at the site. */
#include "sync/core/ledger/former_owners.h"
#include "tests/unit/inspect/lifecycle_rig.h"

static char snapshot[512];

static void save(const struct rig_site *server)
{
	char problem[STORE_PROBLEM_BYTES];

	snprintf(snapshot, sizeof(snapshot), "%s.snapshot", server->dir);
	assert_int_equal(store_snapshot_save(server->dir, snapshot, problem), ERR_OK);
}

static void restore(size_t number, bool rolls_back)
{
	struct rig_site *server = &rig.sites[number];
	const struct restore_how how = {.rolls_back = rolls_back};
	char problem[STORE_PROBLEM_BYTES];

	inspect_free(inspects[number]);
	rig_stop(server);
	rig_remove_folder(server->dir);
	assert_int_equal(store_snapshot_restore(snapshot, server->dir, &how, problem), ERR_OK);
	remove(snapshot);
	server->watermark_bytes = 0;
	rig_start(server);
	begin_inspect(number);
	rig_connect(&rig, HUB, BERLIN);
	for (unsigned i = 0; i < 4; i++)
		settle();
}

static void test_on_reconnect_holds_a_rollback_but_no_later_write(void **state)
{
	static const char *const gates[] = {
		"{on-reconnect: hold-if, hold-if: {deletes-more-than: 2}}",
		"{on-reconnect: hold-if, hold-if: {deletes-more-than: 1}}",
		"{on-reconnect: hold-if, hold-if: {was-restored: true}}",
		"{on-reconnect: hold}",
	};

	(void)state;
	for (size_t i = 0; i < 4; i++) {
		start("{}");
		save(hub);
		put_many(MAPS, 0, 2, "");
		deliver();
		set_gates(BERLIN, gates[i]);
		restore(HUB, true);
		assert_int_equal(is_intact(site, MAPS "0"), i > 0);
		put(APP, "");
		run();
		assert_true(is_intact(site, APP));
		expect_held(i ? 2 : 0);
		decide("pending approve --all");
		part();
		finish();
	}
}

static void lose_retention(void)
{
	start("{}");
	rig_delete(hub, SHOP);
	deliver();
	save(site);
	put(SHOP, "");
	put(APP, "");
	put(CLAIM, OWNERS(REFERENCE("app")));
	put_volume("", "Delete");
	deliver();
	put_at(site, VOLUME, "PersistentVolume", LABEL, CLAIM_REF);
	put_volume("", "Retain");
}

static void test_a_restored_site_holds_a_volume_whose_retention_has_lost(void **state)
{
	static const char *const keys[] = {CLAIM, APP, SHOP};

	(void)state;
	for (int variant = 0; variant < 5; variant++) {
		lose_retention();
		if (variant < 3)
			put(keys[variant], DELETING);
		else
			rig_delete(hub, keys[variant - 3]);
		deliver();
		restore(BERLIN, false);
		decide("pending approve --all");
		assert_null(rig_get(site, VOLUME));
		ask(BERLIN, "pending list --output json");
		says("with the losing version");
		ask(variant % 2 ? HUB : BERLIN, "conflicts resolve " VOLUME " --take hub");
		settle();
		settle();
		assert_non_null(strstr(rig_get(site, VOLUME), "Retain"));
		part();
		finish();
	}
}

static void test_such_a_volume_stays_held_after_its_conflict_has_ended(void **state)
{
	(void)state;
	for (int approves = 0; approves < 2; approves++) {
		lose_retention();
		rig_delete(hub, CLAIM);
		deliver();
		restore(BERLIN, false);
		ask(HUB, "conflicts resolve " VOLUME " --take berlin");
		says("ends the reclaim policy Retain");
		ask(HUB, "conflicts resolve " VOLUME " --take berlin --accept-loss");
		for (unsigned i = 0; i < 3; i++) {
			put_volume(i % 2 ? LABEL : "", "Delete");
			settle();
		}
		assert_null(rig_get(site, VOLUME));
		if (approves)
			ask(BERLIN, "pending approve " VOLUME);
		else
			put_volume("", "Retain");
		settle();
		part();
		finish();
	}
}

static void test_a_restored_site_shows_such_a_volume_if_its_claim_is_intact(void **state)
{
	(void)state;
	lose_retention();
	deliver();
	restore(BERLIN, false);
	assert_true(is_intact(site, VOLUME) && is_intact(site, CLAIM));
	part();
	finish();
}

/* The claim is moved by the hub, by a client of the site, or by an approval. */
static void test_a_former_owner_returns_only_with_an_approval(void **state)
{
	(void)state;
	for (int variant = 0; variant < 3; variant++) {
		start("{}");
		put(APP, "");
		put(WIDGET, "");
		put(CLAIM, OWNER("app"));
		put(SECRET, OWNER("widget"));
		deliver();
		save(hub);
		put(WEB, "");
		put(SECRET, LABEL OWNER("widget"));
		deliver();
		set_gates(BERLIN, variant == 2 ? "{on-reconnect: hold}" : "{}");
		put_at(variant == 1 ? site : hub, CLAIM, "PersistentVolumeClaim", OWNER("web"), "");
		rig_delete(hub, APP);
		rig_delete(hub, WIDGET);
		rig_delete(hub, SECRET);
		deliver();
		decide("pending approve --all");
		set_gates(BERLIN, "{}");
		restore(HUB, true);
		assert_true(is_intact(site, WIDGET) && is_intact(site, SECRET));
		decide("pending approve --all --output json");
		says("Restart kube-controller-manager");
		assert_true(!is_intact(site, APP) && is_intact(site, WEB));
		assert_non_null(strstr(rig_get(site, CLAIM), OWNER("web")));
		decide("pending approve " APP);
		assert_non_null(strstr(rig_get(site, CLAIM), OWNER("app")));
		put(APP, LABEL);
		part();
		finish();
	}
}

static void adopt_secret(unsigned owner)
{
	char metadata[128];

	snprintf(metadata, sizeof(metadata), OWNER("map-%u"), owner, owner);
	put_at(site, SECRET, "Thing", metadata, "");
}

static void test_a_site_forgets_the_owner_that_it_lost_longest_ago(void **state)
{
	(void)state;
	start("{}");
	for (unsigned i = 0; i < FORMER_OWNERS_MAX; i++)
		adopt_secret(i);
	adopt_secret(0);
	adopt_secret(FORMER_OWNERS_MAX);
	put_at(site, SECRET, "Thing", "", "");
	put_many(MAPS, 0, 3, "");
	deliver();
	assert_true(is_intact(site, MAPS "1"));
	expect_held(2);
	end();
}

static void test_a_rejection_at_the_hub_restores_what_the_object_needs(void **state)
{
	static const char *const keys[] = {SET, CLAIM, VOLUME, SHOP, APP};

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		char command[128];

		start("{}");
		put_database();
		put(APP, "");
		deliver();
		set_gates(HUB, FORBID("statefulsets, pvc, pv, namespaces, configmaps"));
		for (size_t j = 0; j < 5; j++)
			rig_delete(site, keys[j]);
		deliver();
		snprintf(command, sizeof(command), "pending reject %s --output json", keys[i]);
		ask(HUB, command);
		says("includes the changes");
		deliver();
		for (size_t j = 0; j < 5; j++)
			assert_int_equal(is_intact(site, keys[j]), j < 4);
		end();
	}
}

static void test_a_rejection_at_the_hub_deletes_no_other_object(void **state)
{
	(void)state;
	start("{}");
	set_gates(HUB, "{on-reconnect: hold}");
	put_at(site, APP, "Thing", "", "");
	put_at(site, WEB, "Thing", OWNER("app"), "");
	deliver();
	ask(HUB, "pending reject " WEB);
	deliver();
	assert_true(is_intact(site, APP) && !is_intact(site, WEB));
	end();
}

static void test_the_hub_takes_retain_back_only_together_with_the_deletion(void **state)
{
	(void)state;
	for (int accepts_deletion = 0; accepts_deletion < 2; accepts_deletion++) {
		const char *claim = CLAIM_REF;
		char retained[256];

		start("{}");
		put(CLAIM, "");
		put_at(hub, VOLUME, "PersistentVolume", "", claim);
		deliver();
		if (accepts_deletion)
			rig_delete(hub, CLAIM);
		set_gates(HUB, FORBID("pv, pvc"));
		snprintf(retained, sizeof(retained),
			 "%s,\"persistentVolumeReclaimPolicy\":\"Retain\"", claim);
		put_at(site, VOLUME, "PersistentVolume", "", retained);
		rig_delete(site, CLAIM);
		rig_connect(&rig, HUB, BERLIN);
		settle();
		ask(HUB, "pending reject " VOLUME " --output json");
		says(accepts_deletion ? "the site would delete" : "includes the changes");
		while (rig_step(&rig))
			assert_true(is_intact(site, CLAIM) ||
				    strstr(rig_get(site, VOLUME), "Retain"));
		assert_int_equal(is_intact(site, CLAIM), !accepts_deletion);
		end();
	}
}

static void test_the_hub_warns_of_a_rejection_that_cannot_last(void **state)
{
	(void)state;
	for (int variant = 0; variant < 2; variant++) {
		start("{}");
		put(APP, "");
		put(CLAIM, OWNER("app"));
		deliver();
		set_gates(HUB, HOLD("pvc"));
		rig_delete(site, CLAIM);
		rig_delete(hub, variant ? SHOP : APP);
		deliver();
		ask(HUB, "pending reject " CLAIM " --output json");
		says("may delete the object again");
		end();
	}
}

static void test_a_held_volume_appears_when_the_owner_of_its_claim_returns(void **state)
{
	(void)state;
	lose_retention();
	rig_delete(hub, APP);
	deliver();
	restore(BERLIN, false);
	expect_held(2);
	put(APP, "");
	settle();
	assert_true(is_intact(site, VOLUME));
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_on_reconnect_holds_a_rollback_but_no_later_write),
		cmocka_unit_test(test_a_restored_site_holds_a_volume_whose_retention_has_lost),
		cmocka_unit_test(test_such_a_volume_stays_held_after_its_conflict_has_ended),
		cmocka_unit_test(test_a_restored_site_shows_such_a_volume_if_its_claim_is_intact),
		cmocka_unit_test(test_a_former_owner_returns_only_with_an_approval),
		cmocka_unit_test(test_a_site_forgets_the_owner_that_it_lost_longest_ago),
		cmocka_unit_test(test_a_rejection_at_the_hub_restores_what_the_object_needs),
		cmocka_unit_test(test_a_rejection_at_the_hub_deletes_no_other_object),
		cmocka_unit_test(test_the_hub_takes_retain_back_only_together_with_the_deletion),
		cmocka_unit_test(test_the_hub_warns_of_a_rejection_that_cannot_last),
		cmocka_unit_test(test_a_held_volume_appears_when_the_owner_of_its_claim_returns),
	};
	int failed = 0;

	for (transfer = BY_WINDOW; transfer <= BY_MANY_COMMITS; transfer++)
		failed += cmocka_run_group_tests(tests, NULL, NULL);
	return failed;
}
