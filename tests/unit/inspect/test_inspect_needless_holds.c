/* SPDX-License-Identifier: Apache-2.0 */
/* Ordinary deletions that must not wait for an operator, and similar ones that must. */
#include "tests/unit/inspect/twin_sides.h"

#define LEASE "/registry/leases/shop/leader"
#define POD "/registry/pods/shop/web"
#define HOOKS "/registry/validatingwebhookconfigurations/hook-"

static void delete_many(struct rig_site *server, const char *prefix, unsigned from, unsigned end)
{
	for (unsigned i = from; i < end; i++)
		rig_delete(server, numbered(prefix, i));
}

static void wait_for_review(void)
{
	for (int i = 0; i < 3; i++)
		run();
}

static void test_a_namespace_is_held_only_while_it_has_something_to_lose(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	put_at(site, LEASE, "Lease", "", "");
	put_at(site, POD, "Pod", DELETING, "");
	put_at(site, MAPS "0", "ConfigMap", "", "");
	deliver();
	put(SHOP, DELETING);
	deliver();
	wait_for_review();
	assert_true(is_intact(site, SHOP));
	ask(BERLIN, "pending list");
	says("(1): configmaps/shop/map-0");
	rig_delete(site, MAPS "0");
	wait_for_review();
	assert_false(is_intact(site, SHOP));
	expect_held(0);
	end();
}

static void test_an_empty_namespace_still_waits_for_another_gate(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin(HOLD("namespaces"));
	put_at(site, MAPS "0", "ConfigMap", "", "");
	deliver();
	put(SHOP, DELETING);
	deliver();
	rig_delete(site, MAPS "0");
	wait_for_review();
	assert_true(is_intact(site, SHOP));
	end();
}

static void test_webhooks_have_a_low_limit_only_if_the_file_states_it(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	for (int is_stated = 0; is_stated < 2; is_stated++) {
		start_twin(is_stated ? "{breaker: {cluster-scoped-deletes: 3}}" : "{}");
		put_many(HOOKS, 0, 3, "");
		deliver();
		delete_many(hub, HOOKS, 0, 3);
		deliver();
		expect_held(is_stated ? 3 : 0);
		end();
	}
}

static void test_new_objects_offset_deletions_unless_they_are_claims(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++)
		for (int is_claim = 0; is_claim < 2; is_claim++) {
			const char *prefix = is_claim ? CLAIMS : MAPS;
			struct conflict_counts counts;

			start_twin(BREAKER);
			put_many(prefix, 0, 12, "");
			deliver();
			delete_many(hub, prefix, 0, 12);
			put_many(prefix, 12, 24, "");
			deliver();
			assert_int_equal(engine_conflicts(site->engine, &counts), ERR_OK);
			assert_in_range(counts.held, is_claim ? 7 : 0, is_claim ? 12 : 0);
			end();
		}
}

static void test_earlier_messages_offset_only_older_objects(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	for (unsigned first = 0; first <= 10; first += 10) {
		start_twin(BREAKER);
		put_many(MAPS, 0, 10, "");
		deliver();
		meet();
		put_many(MAPS, 10, 20, "");
		settle();
		delete_many(hub, MAPS, first, first + 10);
		settle();
		expect_held(first ? 5 : 0);
		end();
	}
}

static void test_later_objects_release_deletions_unless_they_are_claims(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	for (int is_claim = 0; is_claim < 2; is_claim++) {
		const char *prefix = is_claim ? CLAIMS : MAPS;

		start_twin(BREAKER);
		put_many(prefix, 0, 12, "");
		meet();
		delete_many(hub, prefix, 0, 12);
		settle();
		put_many(prefix, 12, 18, "");
		wait_for_review();
		expect_held(7);
		put_many(prefix, 18, 19, "");
		wait_for_review();
		expect_held(is_claim ? 7 : 0);
		end();
	}
}

static void test_later_claims_do_not_offset_deleted_ones(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin(BREAKER);
	put_many(CLAIMS, 0, 8, "");
	meet();
	for (unsigned i = 0; i < 8; i++) {
		delete_many(hub, CLAIMS, i, i + 1);
		put_many(CLAIMS, 8 + i, 9 + i, "");
		settle();
	}
	expect_held(3);
	end();
}

static void test_a_restored_site_does_not_blame_the_hub(void **state)
{
	char snapshot[sizeof(site->dir) + 16];

	(void)state;
	transfer = BY_WINDOW;
	start_twin(BREAKER);
	put_many(MAPS, 0, 12, "");
	deliver();
	snprintf(snapshot, sizeof(snapshot), "%s.snapshot", site->dir);
	inspect_free(inspects[BERLIN]);
	rig_stop(site);
	rig_copy_folder(site->dir, snapshot);
	rig_start(site);
	delete_many(site, MAPS, 0, 12);
	deliver();
	rig_stop(site);
	rig_copy_folder(snapshot, site->dir);
	rig_remove_folder(snapshot);
	rig_start(site);
	begin_inspect(BERLIN);
	ask(HUB, "pending approve --all");
	rig_connect(&rig, HUB, BERLIN);
	settle();
	expect_held(12);
	ask(BERLIN, "pending list");
	says("this site was restored");
	end();
}

static void test_an_object_in_a_deleted_namespace_goes_to_the_journal(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++) {
		start_twin("{}");
		rig_delete(site, SHOP);
		rig_compact(site);
		put(MAPS "0", "");
		put("/registry/configmaps/absent/map", "");
		deliver();
		ask(HUB, "pending approve --all"); /* The hub of this rig has the guard too. */
		assert_null(rig_get(site, MAPS "0"));
		assert_null(rig_get(hub, MAPS "0"));
		assert_non_null(rig_get(site, "/registry/configmaps/absent/map"));
		ask(BERLIN, "conflicts list");
		says("configmaps/shop/map-0");
		ask(HUB, "conflicts list");
		says("configmaps/shop/map-0");
		put(MAPS "1", ""); /* The twin has seen the deletion, so this is no conflict. */
		deliver();
		assert_non_null(rig_get(site, MAPS "1"));
		finish();
	}
}

static void test_an_object_in_a_namespace_that_was_created_again_stays(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++) {
		start_twin("{}");
		rig_delete(site, SHOP);
		rig_delete(hub, SHOP);
		put(SHOP, "");
		put(MAPS "0", "");
		put(SHOP, LABEL);
		deliver();
		assert_non_null(rig_get(site, MAPS "0"));
		finish();
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_namespace_is_held_only_while_it_has_something_to_lose),
		cmocka_unit_test(test_an_empty_namespace_still_waits_for_another_gate),
		cmocka_unit_test(test_webhooks_have_a_low_limit_only_if_the_file_states_it),
		cmocka_unit_test(test_new_objects_offset_deletions_unless_they_are_claims),
		cmocka_unit_test(test_earlier_messages_offset_only_older_objects),
		cmocka_unit_test(test_later_objects_release_deletions_unless_they_are_claims),
		cmocka_unit_test(test_later_claims_do_not_offset_deleted_ones),
		cmocka_unit_test(test_a_restored_site_does_not_blame_the_hub),
		cmocka_unit_test(test_an_object_in_a_deleted_namespace_goes_to_the_journal),
		cmocka_unit_test(test_an_object_in_a_namespace_that_was_created_again_stays),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
