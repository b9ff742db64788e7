/* SPDX-License-Identifier: Apache-2.0 */
/* Gates count a deletion when it begins, and never separate changes that need each other.  Each
 * test runs with windows, with a full resync of one commit, and with one of many commits. */
#include "sync/engine/key_report.h"
#include "tests/unit/inspect/inspect_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define SHOP "/registry/namespaces/shop"
#define SET "/registry/statefulsets/shop/db"
#define CLAIMS "/registry/persistentvolumeclaims/shop/data-db-"
#define CLAIM CLAIMS "0"
#define VOLUME "/registry/persistentvolumes/disk"
#define SECRET "/registry/secrets/shop/owner"
#define WIDGETS "/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.acme.io"
#define WIDGET "/registry/acme.io/widgets/shop/widget"
#define MAPS "/registry/configmaps/shop/map-"
#define NODES "/registry/minions/node-"

#define TIMESTAMP ",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\""
#define DELETING TIMESTAMP ",\"finalizers\":[\"keep\"]"
#define OWNER(uid) ",\"ownerReferences\":[{\"uid\":\"" uid "\"}]"
#define HOLD(kinds) "{on-reconnect: hold-if, hold-if: {changes-to: [{kinds: [" kinds "]}]}}"
#define FORBID(kinds) "{others-may-not-write: [{kinds: [" kinds "]}]}"
#define BREAKER "{breaker: {deletes: 5, percent: 25}}"

static struct rig_site *const hub = &rig.sites[HUB], *const site = &rig.sites[BERLIN];
static enum { BY_WINDOW, BY_ONE_COMMIT, BY_MANY_COMMITS } transfer;

/* The UID of an object is its name. */
static void put_at(struct rig_site *server, const char *key, const char *kind, const char *metadata,
		   const char *spec)
{
	const char *name = strrchr(key, '/') + 1;
	char text[1024];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"%s\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\","
		 "\"namespace\":\"shop\",\"uid\":\"%s\"%s},\"spec\":{%s}}",
		 kind, name, name, metadata, spec);
	rig_put(server, key, text);
}

static void put(const char *key, const char *metadata)
{
	put_at(hub, key, strstr(key, CLAIMS) ? "PersistentVolumeClaim" : "Thing", metadata, "");
}

static void put_volume(const char *metadata, const char *policy)
{
	char spec[128];

	snprintf(spec, sizeof(spec),
		 "\"claimRef\":{\"uid\":\"data-db-0\"},\"persistentVolumeReclaimPolicy\":\"%s\"",
		 policy);
	put_at(hub, VOLUME, "PersistentVolume", metadata, spec);
}

/* Creates one of a StatefulSet, its claim and its volume. */
static void put_database_part(unsigned number)
{
	if (number == 0)
		put_at(hub, SET, "StatefulSet", "",
		       "\"volumeClaimTemplates\":[{\"metadata\":{\"name\":\"data\"}}]");
	else if (number == 1)
		put(CLAIM, OWNER("db"));
	else
		put_volume("", "Delete");
}

static void put_database(void)
{
	for (unsigned i = 0; i < 3; i++)
		put_database_part(i);
}

static const char *numbered(const char *prefix, unsigned number)
{
	static char key[128];

	snprintf(key, sizeof(key), "%s%u", prefix, number);
	return key;
}

static void put_many(const char *prefix, unsigned from, unsigned end, const char *metadata)
{
	for (unsigned i = from; i < end; i++)
		put(numbered(prefix, i), metadata);
}

static bool is_intact(struct rig_site *server, const char *key)
{
	const char *value = rig_get(server, key);

	return value && !strstr(value, "deletionTimestamp");
}

static void expect_held(int64_t count)
{
	struct conflict_counts counts;

	assert_int_equal(engine_conflicts(site->engine, &counts), ERR_OK);
	assert_int_equal(counts.held, count);
}

/* After every commit, a site that shows a StatefulSet or a volume must show the claim too. */
static void run(void)
{
	for (unsigned i = 0; i < 4; i++) {
		while (rig_step(&rig))
			if (rig_get(site, SET) || rig_get(site, VOLUME))
				assert_non_null(rig_get(site, CLAIM));
		rig.now_ms += 1000;
		engine_tick(hub->engine);
		engine_tick(site->engine);
	}
}

/* Connects the site, and disconnects it when the hub's changes have arrived. */
static void deliver(void)
{
	unsigned resyncs = site->notices[NOTICE_SESSION_DONE];

	if (transfer != BY_WINDOW) {
		for (unsigned i = 0; i < 4; i++)
			rig_put(hub, "/local", "filler");
		run();
		rig_compact(hub);
	}
	rig_connect(&rig, HUB, BERLIN);
	run();
	if (transfer != BY_WINDOW)
		assert_true(site->notices[NOTICE_SESSION_DONE] > resyncs);
	part();
	rig.link_count = 0;
}

static void start(const char *gates)
{
	begin();
	hub->config.hold_revisions = transfer == BY_WINDOW ? 0 : 1;
	site->config.reveal_keys = transfer == BY_MANY_COMMITS ? 1 : 0;
	site->config.page_keys = 1;
	set_gates(HUB, "{}");
	set_gates(BERLIN, gates);
	put(SHOP, "");
	meet();
	part();
}

static void decide(const char *command)
{
	ask(BERLIN, command);
	assert_int_equal(status, ANSWER_OK);
	run();
}

static void finish(void)
{
	meet();
	expect_held(0);
	end();
}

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

static void test_only_earlier_creations_offset_deletions(void **state)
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
	put_many(MAPS, 10, 40, "");
	put_many(MAPS, 62, 72, DELETING);
	deliver();
	expect_held(9);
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
	ask(BERLIN, "pending list -o json");
	says("deletes it");
	decide("pending approve --all");
	for (unsigned i = 0; i < 3; i++)
		rig_delete(hub, numbered(CLAIMS, i));
	deliver();
	finish();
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
	char owner[64];

	(void)state;
	start("{secrets: hold}");
	put(CLAIM, OWNER("app"));
	put(APP, "");
	for (unsigned i = 0; i < length; i++) {
		snprintf(owner, sizeof(owner), OWNER("map-%u"), i + 1);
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
	decide("pending approve " CLAIM " -o json");
	says("\"dependent\"");
	expect_held(3);
	decide("pending approve " SET " -o json");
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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_namespace_stays_until_its_spec_has_no_finalizers),
		cmocka_unit_test(test_rejecting_a_namespace_deletion_keeps_claims_and_volumes),
		cmocka_unit_test(test_a_rejection_restores_a_definition_before_its_objects),
		cmocka_unit_test(test_the_guard_sees_a_held_edit_become_a_deletion),
		cmocka_unit_test(test_the_breaker_counts_each_deletion_once),
		cmocka_unit_test(test_only_earlier_creations_offset_deletions),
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
		cmocka_unit_test(test_rejecting_an_owner_undoes_an_adoption_at_the_hub),
		cmocka_unit_test(test_an_owner_stays_until_all_its_dependents_are_orphaned),
		cmocka_unit_test(test_a_claim_stays_until_its_volume_is_retained),
		cmocka_unit_test(
			test_an_owner_that_has_become_unreadable_keeps_its_dependents_held),
	};
	int failed = 0;

	for (transfer = BY_WINDOW; transfer <= BY_MANY_COMMITS; transfer++)
		failed += cmocka_run_group_tests(tests, NULL, NULL);
	return failed;
}
