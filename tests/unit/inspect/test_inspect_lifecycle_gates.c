/* SPDX-License-Identifier: Apache-2.0 */
/* Gates count a deletion when it begins, and never separate changes that need each other. */
#include "tests/unit/inspect/lifecycle_rig.h"

static int64_t revision_of(const char *key)
{
	struct apply_row row;
	struct arena arena;

	arena_init(&arena, MIB);
	assert_int_equal(space_key_at(engine_own_reader(site->engine), bytes_of_string(key),
				      engine_revision(site->engine), &arena, &row),
			 ERR_OK);
	arena_fini(&arena);
	return row.visible_revision;
}

/* --- deletions -------------------------------------------------------------------------------- */

static void test_a_namespace_stays_until_its_spec_has_no_finalizers(void **state)
{
	(void)state;
	start("{}");
	put_at(site, SHOP, "Namespace", TIMESTAMP, "\"finalizers\":[\"kubernetes\"]");
	meet();
	assert_non_null(rig_get(hub, SHOP));
	put_at(site, SHOP, "Namespace", TIMESTAMP, "");
	run();
	assert_null(rig_get(hub, SHOP));
	end();
}

static void test_rejecting_a_namespace_deletion_keeps_claims_and_volumes(void **state)
{
	(void)state;
	start("{}");
	put_database();
	rig_put(hub, SECRET, "k8s:enc:aescbc:v1:key:intact");
	deliver();
	put_volume(DELETING, "Delete");
	put(CLAIM, OWNER("db") DELETING);
	rig_delete(hub, SET);
	rig_put(hub, SECRET, "k8s:enc:aescbc:v1:key:terminating");
	put(SHOP, DELETING);
	deliver();
	expect_held(5);
	decide("pending reject --all");
	assert_true(revision_of(SHOP) < revision_of(SET));
	assert_true(revision_of(SET) < revision_of(CLAIM));
	assert_true(revision_of(CLAIM) < revision_of(VOLUME));
	meet();
	assert_true(is_intact(hub, SHOP) && is_intact(hub, CLAIM) && is_intact(hub, VOLUME));
	assert_non_null(strstr(rig_get(hub, SET), "\"uid\":\"db\""));
	end();
}

static void test_a_rejection_restores_a_definition_before_its_objects(void **state)
{
	(void)state;
	start("{}");
	put(WIDGETS, "");
	put(WIDGET, "");
	deliver();
	put(WIDGET, DELETING);
	put(WIDGETS, DELETING);
	deliver();
	decide("pending reject " WIDGETS);
	assert_true(revision_of(WIDGETS) < revision_of(WIDGET));
	assert_true(is_intact(site, WIDGETS) && is_intact(site, WIDGET));
	finish();
}

static void test_the_guard_sees_a_held_edit_become_a_deletion(void **state)
{
	(void)state;
	start(HOLD("namespaces"));
	put(CLAIM, "");
	put(SHOP, ",\"labels\":{\"a\":\"b\"}");
	deliver();
	put(SHOP, DELETING);
	put(CLAIM, DELETING);
	deliver();
	assert_true(is_intact(site, CLAIM));
	decide("pending approve namespaces/shop");
	finish();
}

static void test_the_guard_holds_a_namespace_that_was_created_again(void **state)
{
	(void)state;
	for (int approves = 0; approves < 2; approves++) {
		start("{}");
		put(CLAIM, "");
		deliver();
		rig_delete(hub, CLAIM);
		rig_delete(hub, SHOP);
		rig_put(hub, SHOP, config_map("second", "red", "1"));
		deliver();
		expect_held(2);
		decide(approves ? "pending approve " SHOP : "pending reject " SHOP);
		meet();
		assert_int_equal(is_intact(hub, CLAIM), !approves);
		assert_int_equal(strstr(rig_get(site, SHOP), "second") != NULL, approves);
		expect_held(0);
		end();
	}
}

static void test_the_breaker_counts_each_deletion_once(void **state)
{
	(void)state;
	start(BREAKER);
	put_many(CLAIMS, 0, 32, "");
	deliver();
	for (unsigned i = 0; i < 12; i += 2) {
		put_many(CLAIMS, i, i + 2, DELETING);
		deliver();
	}
	expect_held(4);
	for (unsigned i = 0; i < 8; i++)
		rig_delete(hub, numbered(CLAIMS, i));
	deliver();
	expect_held(4);
	decide("pending reject --all");
	assert_true(is_intact(site, CLAIMS "8"));
	finish();
}

static void test_the_breaker_outlasts_a_restart_but_not_its_period(void **state)
{
	(void)state;
	for (int is_later = 0; is_later < 2; is_later++) {
		start(BREAKER);
		put_many(CLAIMS, 0, 12, "");
		deliver();
		put_many(CLAIMS, 0, 5, DELETING);
		deliver();
		rig.now_ms += is_later ? BREAKER_PERIOD_MS : 0;
		set_gates(BERLIN, BREAKER);
		put_many(CLAIMS, 5, 8, DELETING);
		deliver();
		expect_held(is_later ? 0 : 3);
		if (!is_later)
			decide("pending approve --all");
		set_gates(BERLIN, BREAKER);
		put_many(CLAIMS, 8, 10, DELETING);
		deliver();
		finish();
	}
}

static void test_the_breaker_judges_a_resync_as_a_whole(void **state)
{
	(void)state;
	start(BREAKER);
	put_many(CLAIMS, 0, 8, "");
	put_many(MAPS, 0, 5, "");
	deliver();
	put_many(CLAIMS, 0, 8, DELETING);
	put_many(MAPS, 0, 5, DELETING);
	deliver();
	expect_held(transfer == BY_WINDOW ? 3 : 8);
	end();
}

static void test_hold_if_does_not_bypass_the_breaker(void **state)
{
	static const struct {
		const char *prefix;
		unsigned count;
		unsigned held;
	} cases[] = {{CLAIMS, 5, 0}, {CLAIMS, 6, 6 + 5}, {NODES, 1, 1 + 5}};

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		start("{on-reconnect: hold-if, hold-if: {changes-more-than: 50}, "
		      "breaker: {deletes: 5}}");
		for (int deletes = 0; deletes < 2; deletes++) {
			put_many(MAPS, 0, 5, deletes ? DELETING : "");
			put_many(cases[i].prefix, 0, cases[i].count, deletes ? DELETING : "");
			deliver();
		}
		expect_held(cases[i].held);
		end();
	}
}

static void test_each_creation_offsets_one_deletion(void **state)
{
	(void)state;
	start(BREAKER);
	put_many(MAPS, 50, 60, "");
	for (unsigned i = 50; i < 62; i += 4) {
		put_many(MAPS, i + 10, i + 14, "");
		deliver();
		put_many(MAPS, i, i + 4, DELETING);
		deliver();
	}
	expect_held(0);
	put_many(MAPS, 10, 12, "");
	put_many(MAPS, 62, 72, DELETING);
	deliver();
	expect_held(transfer == BY_WINDOW ? 7 : 10);
	end();
}

static void test_cluster_scoped_deletions_are_held_together(void **state)
{
	(void)state;
	start("{}");
	put_many(NODES, 0, 6, "");
	deliver();
	put_many(NODES, 0, 4, DELETING);
	deliver();
	expect_held(4);
	end();
}

static void test_a_terminating_node_does_not_count_as_the_last_one(void **state)
{
	(void)state;
	start("{}");
	put_many(NODES, 0, 2, "");
	deliver();
	for (unsigned i = 0; i < 2; i++) {
		put(numbered(NODES, i), DELETING);
		deliver();
		expect_held(i);
	}
	end();
}

static void test_hold_if_counts_each_deletion_once(void **state)
{
	(void)state;
	start("{on-reconnect: hold-if, hold-if: {deletes-more-than: 2}}");
	put_many(CLAIMS, 0, 3, "");
	deliver();
	put_many(CLAIMS, 0, 3, DELETING);
	deliver();
	expect_held(3);
	ask(BERLIN, "pending list --output json");
	says("deletes it");
	decide("pending approve --all");
	for (unsigned i = 0; i < 3; i++)
		rig_delete(hub, numbered(CLAIMS, i));
	deliver();
	finish();
}

/* The site's namespace replaces that of the hub, until an operator chooses the other one. */
static void test_a_namespace_that_both_sides_have_created_is_no_deletion(void **state)
{
	const char *key = "/registry/namespaces/bank";

	(void)state;
	start("{}");
	rig_put(site, key, config_map("local", "red", "1"));
	put_at(site, "/registry/configmaps/bank/a", "ConfigMap", "", "");
	rig_put(hub, key, config_map("remote", "blue", "1"));
	put("/registry/configmaps/bank/b", "");
	deliver();
	assert_non_null(strstr(rig_get(hub, key), "local"));
	ask(HUB, "conflicts resolve namespaces/bank --take hub");
	deliver();
	assert_non_null(strstr(rig_get(site, key), "remote"));
	finish();
}

static void test_the_guard_does_not_hold_the_successor_of_a_terminating_namespace(void **state)
{
	(void)state;
	start("{}");
	put(APP, "");
	deliver();
	put(SHOP, DELETING);
	deliver();
	decide("pending approve " SHOP);
	rig_delete(hub, SHOP);
	rig_put(hub, SHOP, config_map("second", "red", "1"));
	deliver();
	assert_non_null(strstr(rig_get(site, SHOP), "second"));
	finish();
}

/* The key /registry/health is no object, and precedes the Pods. */
static void test_the_guard_counts_only_objects_that_somebody_has_created(void **state)
{
	static const char *const keys[] = {NULL, "/registry/serviceaccounts/shop/web",
					   "/registry/pods/shop/web"};

	(void)state;
	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
		start("{}");
		rig_put(site, "/registry/health", "{}");
		put_at(site, "/registry/configmaps/shop/kube-root-ca.crt", "ConfigMap", "", "");
		put_at(site, "/registry/events/shop/started", "Event", "", "");
		put_at(site, "/registry/serviceaccounts/shop/default", "ServiceAccount", "", "");
		if (keys[i])
			put_at(site, keys[i], "Thing", "", "");
		put(SHOP, DELETING);
		deliver();
		assert_int_equal(is_intact(site, SHOP), keys[i] != NULL);
		end();
	}
}

static void test_each_limit_for_cluster_scoped_kinds_works_without_the_other(void **state)
{
	static const struct {
		const char *gates;
		unsigned nodes, deletes, held;
	} cases[] = {
		{"{breaker: {cluster-scoped-deletes: 0}}", 6, 5, 0},
		{"{breaker: {cluster-scoped-deletes: 0}}", 6, 6, 6},
		{"{breaker: {hold-last-node: false}}", 1, 1, 0},
		{"{breaker: {hold-last-node: false}}", 6, 4, 4},
		{"{breaker: {cluster-scoped-deletes: 0, hold-last-node: false}}", 6, 6, 0},
		{"{breaker: {cluster-scoped-percent: 50}}", 8, 4, 0},
		{"{breaker: {cluster-scoped-percent: 50}}", 8, 5, 5},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		start(cases[i].gates);
		put_many(NODES, 0, cases[i].nodes, "");
		deliver();
		put_many(NODES, 0, cases[i].deletes, DELETING);
		deliver();
		expect_held(cases[i].held);
		end();
	}
}

/* The rig's clock stands still, so the last folders replace each other and are never counted. */
static void test_the_last_node_is_held_among_more_folders_than_the_breaker_tracks(void **state)
{
	char key[64];

	(void)state;
	start("{}");
	for (int deletes = 0; deletes < 2; deletes++) {
		for (unsigned i = 0; i < BREAKER_FOLDERS_MAX + 8; i++) {
			snprintf(key, sizeof(key), "/registry/configmaps/n%u/a", i);
			put(key, deletes ? DELETING : "");
		}
		put(NODES "0", deletes ? DELETING : "");
		put("/registry/pods/shop/a", deletes ? DELETING : "");
		deliver();
	}
	assert_true(is_intact(site, NODES "0"));
	expect_held(1);
	end();
}

/* --- dependent changes ------------------------------------------------------------------------ */

static void test_a_database_is_held_as_a_whole_in_any_order(void **state)
{
	static const char *const cases[][2] = {
		{HOLD("statefulsets"), "pending approve " SET},
		{FORBID("persistentvolumeclaims"), "pending approve " CLAIM},
		{HOLD("persistentvolumes"), "pending approve " VOLUME},
	};

	(void)state;
	for (unsigned i = 0; i < (transfer == BY_WINDOW ? 18 : 3); i++) {
		start(cases[i % 3][0]);
		for (unsigned j = 0; j < 3; j++)
			put_database_part((i / 3 + j * (1 + i / 9)) % 3);
		put(APP, "");
		deliver();
		expect_held(3);
		assert_true(is_intact(site, APP));
		decide(cases[i % 3][1]);
		finish();
	}
}

static void test_a_dependent_waits_for_a_new_uid_across_restarts(void **state)
{
	(void)state;
	start("{}");
	rig_put(hub, SECRET, config_map("former", "red", "1"));
	deliver();
	set_gates(BERLIN, "{secrets: hold}");
	put(SECRET, "");
	deliver();
	set_gates(BERLIN, "{secrets: hold}");
	put(CLAIM, OWNER("owner"));
	deliver();
	set_gates(BERLIN, "{secrets: hold}");
	run();
	assert_null(rig_get(site, CLAIM));
	decide("pending approve " SECRET);
	finish();
}

static void test_a_long_chain_is_held_and_other_dependents_are_not(void **state)
{
	const unsigned length = transfer == BY_WINDOW ? 20 : 150; /* It must arrive in one merge. */
	char owner[128];

	(void)state;
	start("{secrets: hold}");
	put(CLAIM, OWNER("app"));
	put(APP, "");
	for (unsigned i = 0; i < length; i++) {
		snprintf(owner, sizeof(owner), OWNER("map-%u"), i + 1, i + 1);
		put(numbered(MAPS, i), i + 1 < length ? owner : OWNER("owner"));
	}
	put(SECRET, "");
	deliver();
	expect_held(length + 1);
	decide("pending approve --all");
	for (unsigned i = 0; i + 1 < length; i++) {
		int64_t revision = revision_of(numbered(MAPS, i));

		assert_true(revision > revision_of(numbered(MAPS, i + 1)));
	}
	finish();
}

static void test_an_approval_waits_for_the_approval_of_its_prerequisites(void **state)
{
	(void)state;
	start("{on-reconnect: hold}");
	put_database();
	deliver();
	decide("pending approve " VOLUME);
	decide("pending approve " CLAIM " --output json");
	says("\"dependent\"");
	expect_held(3);
	decide("pending approve " SET " --output json");
	says_not("\"dependent\"");
	finish();
}

static void test_an_approval_does_not_cover_later_changes(void **state)
{
	(void)state;
	start(FORBID("secrets, configmaps"));
	put(SECRET, "");
	put(APP, OWNER("owner"));
	deliver();
	decide("pending approve " APP);
	put_at(hub, APP, "Thing", OWNER("owner"), "\"later\":1");
	deliver();
	decide("pending approve " SECRET);
	assert_null(rig_get(site, APP));
	end();
}

static void test_hold_if_releases_owners_first(void **state)
{
	(void)state;
	start("{on-reconnect: hold-if, hold-if: {changes-more-than: 10}}");
	put_database();
	deliver();
	assert_true(revision_of(SET) < revision_of(CLAIM));
	finish();
}

static void test_rejecting_an_owner_does_not_apply_an_adoption(void **state)
{
	(void)state;
	start("{secrets: hold}");
	put(CLAIM, "");
	deliver();
	put(SECRET, "");
	put(CLAIM, OWNER("owner"));
	deliver();
	decide("pending reject " SECRET);
	put_at(hub, CLAIM, "PersistentVolumeClaim", OWNER("owner"), "\"later\":1");
	deliver();
	assert_null(strstr(rig_get(site, CLAIM), "ownerReferences"));
	finish();
}

static void test_a_held_adoption_can_arrive_before_its_rejected_owner(void **state)
{
	(void)state;
	start("{}");
	put(CLAIM, "");
	deliver();
	set_gates(BERLIN, "{on-reconnect: hold}");
	put(CLAIM, OWNER("web"));
	put(WEB, "");
	deliver();
	decide("pending reject " WEB);
	assert_null(strstr(rig_get(site, CLAIM), "ownerReferences"));
	finish();
}

/* A site that is restored later must not find the adoption at the hub. */
static void test_rejecting_an_owner_undoes_an_adoption_at_the_hub(void **state)
{
	(void)state;
	start("{secrets: hold}");
	put(CLAIM, "");
	deliver();
	put(SECRET, "");
	put(CLAIM, OWNER("owner"));
	deliver();
	decide("pending reject " SECRET);
	deliver();
	assert_null(strstr(rig_get(hub, CLAIM), "ownerReferences"));
	decide("conflicts show " CLAIM);
	finish();
}

static void test_an_owner_stays_until_all_its_dependents_are_orphaned(void **state)
{
	(void)state;
	for (unsigned overwritten = 0; overwritten < 3; overwritten++) {
		start("{}");
		put(APP, "");
		put_many(CLAIMS, 0, 2, OWNER("app"));
		deliver();
		set_gates(BERLIN, FORBID("persistentvolumeclaims"));
		put_many(CLAIMS, 0, 2, "");
		rig_delete(hub, APP);
		deliver();
		expect_held(3);
		if (overwritten < 2)
			put_at(site, numbered(CLAIMS, overwritten), "PersistentVolumeClaim",
			       OWNER("app"), "\"local\":1");
		decide("pending approve --all --kind persistentvolumeclaims");
		assert_int_equal(is_intact(site, APP), overwritten < 2);
		end();
	}
}

static void test_a_claim_stays_until_its_volume_is_retained(void **state)
{
	(void)state;
	start("{}");
	put_database();
	deliver();
	set_gates(BERLIN, HOLD("persistentvolumes"));
	put_volume("", "Retain");
	put(CLAIM, OWNER("db") DELETING);
	deliver();
	assert_true(is_intact(site, CLAIM));
	decide("pending approve " VOLUME);
	finish();
}

static void test_a_namespace_stays_until_its_volumes_are_retained(void **state)
{
	(void)state;
	start("{}");
	put_database();
	deliver();
	set_gates(BERLIN, HOLD("persistentvolumes"));
	put_volume("", "Retain");
	put(SHOP, DELETING);
	deliver();
	decide("pending approve " SHOP);
	assert_true(is_intact(site, SHOP));
	decide("pending approve " VOLUME);
	assert_false(is_intact(site, SHOP));
	finish();
}

static void test_an_owner_that_has_become_unreadable_keeps_its_dependents_held(void **state)
{
	(void)state;
	start("{secrets: hold}");
	put(SECRET, "");
	rig_put(hub, WEB,
		"{\"kind\":\"A\",\"apiVersion\":\"apps/v9\",\"metadata\":{\"uid\":\"web\"" OWNER(
			"owner") "}}");
	put(CLAIM, OWNER("web"));
	put(APP, OWNER("owner"));
	deliver();
	set_gates(BERLIN, "{cannot-read: [apps/v9]}");
	decide("pending approve " SECRET);
	assert_true(is_intact(site, APP));
	expect_held(2);
	end();
}

static void test_a_site_with_another_etcd_prefix_has_all_gates(void **state)
{
	(void)state;
	start("{}");
	site->config.ledger.space = BYTES_LITERAL("/k0s");
	site->config.ledger.records = BYTES_LITERAL("/k0s/");
	site->watermark_bytes = 0;
	set_gates(BERLIN, "{secrets: hold}");
	put(APP, "");
	put(SECRET, "");
	put(CLAIM, OWNER("owner"));
	deliver();
	assert_null(rig_get(site, "/k0s/persistentvolumeclaims/shop/data-db-0"));
	put(SHOP, DELETING);
	deliver();
	assert_true(is_intact(site, "/k0s/namespaces/shop"));
	ask(BERLIN, "pending approve " APP);
	says("`kedge pending list`");
	decide("pending approve " SECRET);
	assert_true(is_intact(site, "/k0s/persistentvolumeclaims/shop/data-db-0"));
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_namespace_stays_until_its_spec_has_no_finalizers),
		cmocka_unit_test(test_rejecting_a_namespace_deletion_keeps_claims_and_volumes),
		cmocka_unit_test(test_a_rejection_restores_a_definition_before_its_objects),
		cmocka_unit_test(test_the_guard_sees_a_held_edit_become_a_deletion),
		cmocka_unit_test(test_the_guard_holds_a_namespace_that_was_created_again),
		cmocka_unit_test(test_the_breaker_counts_each_deletion_once),
		cmocka_unit_test(test_the_breaker_outlasts_a_restart_but_not_its_period),
		cmocka_unit_test(test_the_breaker_judges_a_resync_as_a_whole),
		cmocka_unit_test(test_hold_if_does_not_bypass_the_breaker),
		cmocka_unit_test(test_each_creation_offsets_one_deletion),
		cmocka_unit_test(test_cluster_scoped_deletions_are_held_together),
		cmocka_unit_test(test_a_terminating_node_does_not_count_as_the_last_one),
		cmocka_unit_test(test_hold_if_counts_each_deletion_once),
		cmocka_unit_test(test_a_database_is_held_as_a_whole_in_any_order),
		cmocka_unit_test(test_a_dependent_waits_for_a_new_uid_across_restarts),
		cmocka_unit_test(test_a_long_chain_is_held_and_other_dependents_are_not),
		cmocka_unit_test(test_an_approval_waits_for_the_approval_of_its_prerequisites),
		cmocka_unit_test(test_an_approval_does_not_cover_later_changes),
		cmocka_unit_test(test_hold_if_releases_owners_first),
		cmocka_unit_test(test_rejecting_an_owner_does_not_apply_an_adoption),
		cmocka_unit_test(test_a_held_adoption_can_arrive_before_its_rejected_owner),
		cmocka_unit_test(test_rejecting_an_owner_undoes_an_adoption_at_the_hub),
		cmocka_unit_test(test_an_owner_stays_until_all_its_dependents_are_orphaned),
		cmocka_unit_test(test_a_claim_stays_until_its_volume_is_retained),
		cmocka_unit_test(test_a_namespace_stays_until_its_volumes_are_retained),
		cmocka_unit_test(
			test_an_owner_that_has_become_unreadable_keeps_its_dependents_held),
		cmocka_unit_test(test_a_site_with_another_etcd_prefix_has_all_gates),
		cmocka_unit_test(test_a_namespace_that_both_sides_have_created_is_no_deletion),
		cmocka_unit_test(
			test_the_guard_does_not_hold_the_successor_of_a_terminating_namespace),
		cmocka_unit_test(test_the_guard_counts_only_objects_that_somebody_has_created),
		cmocka_unit_test(test_each_limit_for_cluster_scoped_kinds_works_without_the_other),
		cmocka_unit_test(
			test_the_last_node_is_held_among_more_folders_than_the_breaker_tracks),
	};
	int failed = 0;

	for (transfer = BY_WINDOW; transfer <= BY_MANY_COMMITS; transfer++)
		failed += cmocka_run_group_tests(tests, NULL, NULL);
	return failed;
}
