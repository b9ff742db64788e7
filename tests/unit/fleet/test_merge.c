/* SPDX-License-Identifier: Apache-2.0 */
/* test_merge.c - what a revision does to one object at one site. */
#include "sync/fleet/object_merge.h"
#include "sync/fleet/status_copy.h"
#include "tests/unit/fleet/objects.h"
#include "tests/unit/sync/stored.h"

#define SETTINGS "configmaps/shop/x"
#define OWNED_BY_SITE "'annotations':{'sync.kedge.dev/owner':'site'},"
#define FINALIZER "'finalizers':['example.com/keep'],"

static struct stored stored;

static struct merge_request request_of(const char *key, struct bytes before, struct bytes after,
				       struct bytes twin)
{
	return (struct merge_request){.rules = rules,
				      .site = "berlin",
				      .key = bytes_of_string(key),
				      .before = before,
				      .after = after,
				      .twin = twin,
				      .uid_seed = BYTES_LITERAL("seed"),
				      .now_ms = 1000000};
}

static struct merge_outcome merge(const char *key, struct bytes before, struct bytes after,
				  struct bytes twin)
{
	struct merge_request request = request_of(key, before, after, twin);

	return object_merge(&work, &request);
}

static struct bytes fleet_map(const char *data)
{
	return config_map(FLEET_UID, "", data);
}

static struct bytes site_map(const char *data)
{
	return config_map(SITE_UID, "", data);
}

static void a_new_job_has_its_new_uid_in_its_selector_too(void **state)
{
	struct bytes job = stored_find(&stored, "jobs");
	struct merge_outcome outcome = merge("jobs/batch/x", NO_OBJECT, job, NO_OBJECT);
	const char *old = field_of(job, "metadata.uid");

	(void)state;
	assert_int_equal(outcome.action, MERGE_PUT);
	assert_null(memmem(outcome.value.data, outcome.value.size, old, strlen(old)));
	assert_int_equal(strlen(field_of(outcome.value, "metadata.uid")), strlen(old));
	assert_false(
		object_is_modified(&work, BYTES_LITERAL("jobs/batch/x"), job, outcome.value, NULL));
}

static void a_local_change_of_another_field_stays(void **state)
{
	struct merge_outcome outcome =
		merge(SETTINGS, fleet_map("'a':'1','b':'1'"), fleet_map("'a':'2','b':'1'"),
		      site_map("'a':'1','b':'local'"));

	(void)state;
	assert_string_equal(field_of(outcome.value, "data.a"), "2");
	assert_string_equal(field_of(outcome.value, "data.b"), "local");
	assert_string_equal(field_of(outcome.value, "metadata.uid"), SITE_UID);
	assert_false(outcome.replaces_local || outcome.keeps_local);
}

static void the_fleet_wins_the_same_field_and_the_local_value_is_saved(void **state)
{
	struct merge_outcome outcome = merge(SETTINGS, fleet_map("'a':'1'"), fleet_map("'a':'2'"),
					     site_map("'a':'local'"));

	(void)state;
	assert_string_equal(field_of(outcome.value, "data.a"), "2");
	assert_true(outcome.replaces_local);
}

static void the_owner_annotation_keeps_the_local_value_until_a_reset(void **state)
{
	struct merge_request request =
		request_of(SETTINGS, fleet_map("'a':'1'"), fleet_map("'a':'2'"),
			   config_map(SITE_UID, OWNED_BY_SITE, "'a':'local'"));
	struct merge_outcome outcome = object_merge(&work, &request);

	(void)state;
	assert_int_equal(outcome.action, MERGE_KEEP);
	assert_true(outcome.keeps_local);
	request.is_reset = true;
	outcome = object_merge(&work, &request);
	assert_string_equal(field_of(outcome.value, "data.a"), "2");
	assert_true(outcome.replaces_local);
}

static void a_new_spec_raises_the_sites_generation_and_keeps_its_status(void **state)
{
	struct merge_outcome outcome =
		merge("deployments/shop/x",
		      object_of("Deployment", FLEET_UID, "'generation':1,", "'spec':{'n':1}"),
		      object_of("Deployment", FLEET_UID, "'generation':2,", "'spec':{'n':2}"),
		      object_of("Deployment", SITE_UID, "'generation':7,",
				"'spec':{'n':1},'status':{'replicas':3}"));

	(void)state;
	assert_string_equal(field_of(outcome.value, "spec.n"), "2");
	assert_string_equal(field_of(outcome.value, "metadata.generation"), "8");
	assert_string_equal(field_of(outcome.value, "status.replicas"), "3");
}

static struct bytes managed_by(const char *manager, const char *spec)
{
	return object_of("Deployment", SITE_UID,
			 TEXT("'managedFields':[{'apiVersion':'apps/"
			      "v1','manager':'%s','operation':'Update'}],",
			      manager),
			 spec);
}

static void only_another_manager_makes_other_bytes_a_local_change(void **state)
{
	const struct bytes key = BYTES_LITERAL("deployments/shop/x");
	struct bytes delivered = managed_by("helm", "'spec':{'n':1,'unknown':1}");

	(void)state;
	assert_false(object_is_modified(&work, key, delivered, managed_by("helm", "'spec':{'n':1}"),
					NULL));
	assert_true(object_is_modified(&work, key, delivered, managed_by("edit", "'spec':{'n':1}"),
				       NULL));
}

static void other_replicas_are_a_local_change_without_another_manager(void **state)
{
	(void)state;
	assert_true(object_is_modified(&work, BYTES_LITERAL("deployments/shop/x"),
				       managed_by("helm", "'spec':{'n':1,'replicas':1}"),
				       managed_by("helm", "'spec':{'n':1,'replicas':5}"), NULL));
}

static void an_existing_object_is_taken_over_only_if_it_is_equal(void **state)
{
	struct merge_request request =
		request_of(SETTINGS, NO_OBJECT, fleet_map("'a':'1'"), site_map("'a':'1'"));
	struct merge_outcome outcome;

	(void)state;
	assert_int_equal(object_merge(&work, &request).action, MERGE_KEEP);
	request.twin = site_map("'a':'local'");
	assert_int_equal(object_merge(&work, &request).action, MERGE_BLOCK);
	request.replaces_existing = true;
	outcome = object_merge(&work, &request);
	assert_string_equal(field_of(outcome.value, "data.a"), "1");
	assert_string_not_equal(field_of(outcome.value, "metadata.uid"), SITE_UID);
	assert_true(outcome.replaces_local);
}

static void pruning_saves_local_changes_and_respects_finalizers(void **state)
{
	struct bytes before = fleet_map("'a':'1'");
	struct merge_outcome outcome = merge(SETTINGS, before, NO_OBJECT, site_map("'a':'local'"));

	(void)state;
	assert_int_equal(outcome.action, MERGE_DELETE);
	assert_true(outcome.replaces_local);
	outcome = merge(SETTINGS, before, NO_OBJECT, config_map(SITE_UID, FINALIZER, "'a':'1'"));
	assert_int_equal(outcome.action, MERGE_PUT);
	assert_string_equal(field_of(outcome.value, "metadata.deletionTimestamp"),
			    "1970-01-01T00:16:40Z");
	assert_false(outcome.replaces_local);
	assert_true(merge(SETTINGS, NO_OBJECT, before, outcome.value).must_wait);
}

static void a_token_that_the_site_fills_in_is_no_local_change(void **state)
{
	const char *type = "'type':'kubernetes.io/service-account-token'";
	const char *data = "'data':{'ca.crt':'YQ==','namespace':'Yg=='}";
	struct bytes key = BYTES_LITERAL("secrets/shop/x");
	struct bytes fleet = object_of("Secret", FLEET_UID, "", type);
	struct bytes twin = object_of("Secret", SITE_UID, "", TEXT("%s,%s", data, type));

	(void)state;
	assert_false(object_is_modified(&work, key, fleet, twin, NULL));
	assert_int_equal(merge("secrets/shop/x", NO_OBJECT, fleet, twin).action, MERGE_KEEP);
	fleet = object_of("Secret", FLEET_UID, "", "'type':'Opaque'");
	twin = object_of("Secret", SITE_UID, "", TEXT("%s,'type':'Opaque'", data));
	assert_true(object_is_modified(&work, key, fleet, twin, NULL));
}

static void a_claim_is_neither_updated_nor_deleted(void **state)
{
	const char *key = "persistentvolumeclaims/shop/x", *kind = "PersistentVolumeClaim";
	struct bytes before = object_of(kind, FLEET_UID, "", "'spec':{'n':1}");
	struct bytes after = object_of(kind, FLEET_UID, "", "'spec':{'n':2}");
	struct bytes bound = object_of(kind, SITE_UID, "", "'spec':{'n':1,'volumeName':'v'}");

	(void)state;
	assert_int_equal(merge(key, before, after, bound).action, MERGE_KEEP);
	assert_int_equal(merge(key, before, NO_OBJECT, bound).action, MERGE_KEEP);
}

static void an_encrypted_value_is_saved_and_replaced_as_a_whole(void **state)
{
	struct merge_outcome outcome = merge(SETTINGS, fleet_map("'a':'1'"), fleet_map("'a':'2'"),
					     BYTES_LITERAL("k8s:enc:aescbc:v1:key:0123"));

	(void)state;
	assert_string_equal(field_of(outcome.value, "data.a"), "2");
	assert_true(outcome.replaces_local);
}

/* A site can put any bytes into its twin, and that must not fail the workspace. */
static void a_truncated_or_corrupt_twin_can_be_merged(void **state)
{
	struct bytes real = stored_find(&stored, "deployments");

	(void)state;
	for (size_t i = 1; i < real.size; i++) {
		struct merge_request request = request_of("deployments/load/x", real, real, real);
		struct workspace own;
		uint8_t *copy;

		workspace_init(&own);
		copy = (uint8_t *)WORKSPACE_JOIN(&own, real).data;
		copy[i] ^= (uint8_t)(1 << i % 8);
		request.twin = bytes_of(copy, i % 5 ? real.size : i);
		request.is_reset = i % 2;
		object_merge(&own, &request);
		assert_false(own.failed);
		workspace_fini(&own);
	}
}

static void a_copied_status_has_the_generation_of_the_fleets_object(void **state)
{
	struct bytes fleet =
		object_of("Deployment", FLEET_UID, "'generation':2,", "'spec':{'n':1}");
	struct bytes twin =
		object_of("Deployment", SITE_UID, "'generation':9,",
			  "'spec':{'n':1},'status':{'observedGeneration':9,'replicas':3}");
	struct bytes copied = status_copy(&work, fleet, twin);

	(void)state;
	assert_string_equal(field_of(copied, "status.observedGeneration"), "2");
	assert_string_equal(field_of(copied, "status.replicas"), "3");
	assert_int_equal(status_copy(&work, copied, twin).size, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_job_has_its_new_uid_in_its_selector_too),
		cmocka_unit_test(a_local_change_of_another_field_stays),
		cmocka_unit_test(the_fleet_wins_the_same_field_and_the_local_value_is_saved),
		cmocka_unit_test(the_owner_annotation_keeps_the_local_value_until_a_reset),
		cmocka_unit_test(a_new_spec_raises_the_sites_generation_and_keeps_its_status),
		cmocka_unit_test(only_another_manager_makes_other_bytes_a_local_change),
		cmocka_unit_test(other_replicas_are_a_local_change_without_another_manager),
		cmocka_unit_test(an_existing_object_is_taken_over_only_if_it_is_equal),
		cmocka_unit_test(pruning_saves_local_changes_and_respects_finalizers),
		cmocka_unit_test(a_token_that_the_site_fills_in_is_no_local_change),
		cmocka_unit_test(a_claim_is_neither_updated_nor_deleted),
		cmocka_unit_test(an_encrypted_value_is_saved_and_replaced_as_a_whole),
		cmocka_unit_test(a_truncated_or_corrupt_twin_can_be_merged),
		cmocka_unit_test(a_copied_status_has_the_generation_of_the_fleets_object),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
