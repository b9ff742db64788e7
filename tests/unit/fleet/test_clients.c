/* SPDX-License-Identifier: Apache-2.0 */
/* test_clients.c - what Helm and Flux rely on.  tests/fleet/clients.sh runs the real programs. */
#include "sync/fleet/edit/status_copy.h"
#include "sync/fleet/records/revision.h"
#include "tests/unit/fleet/memory_hub.h"

#define SHOP FLEET_OBJECTS PLACEMENT_KEYS "shop"
#define LABEL(name) "'labels':{'kedge.dev/placement':'" name "'},"
#define SETTINGS "configmaps/shop/a"

/* In protobuf, as an apiserver stores it: counts of zero are present. */
static struct bytes deployment(int64_t replicas, int64_t available)
{
	enum { SPEC = 2, STATUS = 3, SPEC_REPLICAS = 1 };
	enum { OBSERVED = 1, REPLICAS = 2, UPDATED = 3, AVAILABLE = 4, READY = 7 };
	struct bytes spec = workspace_number(&work, SPEC_REPLICAS, replicas);
	struct bytes status = WORKSPACE_JOIN(&work, workspace_number(&work, OBSERVED, 1),
					     workspace_number(&work, REPLICAS, available),
					     workspace_number(&work, UPDATED, available),
					     workspace_number(&work, AVAILABLE, available),
					     workspace_number(&work, READY, available));
	const struct stored_parts parts = {
		.api_version = "apps/v1",
		.kind = "Deployment",
		.name = BYTES_LITERAL("web"),
		.uid = BYTES_LITERAL(FLEET_UID),
		.generation = 1,
		.fields = WORKSPACE_JOIN(&work, workspace_field(&work, SPEC, spec),
					 workspace_field(&work, STATUS, status)),
	};

	return stored_build(&work, &parts);
}

static const char *copied_counts(struct bytes twin)
{
	struct bytes copied = status_copy(&work, deployment(2, 0), twin);

	return TEXT("%s %s %s %s", field_of(copied, "status.replicas"),
		    field_of(copied, "status.updatedReplicas"),
		    field_of(copied, "status.availableReplicas"),
		    field_of(copied, "status.readyReplicas"));
}

static void a_scaled_site_that_is_ready_gives_the_fleets_counts(void **state)
{
	(void)state;
	assert_string_equal(copied_counts(deployment(5, 5)), "2 2 2 2");
	assert_string_equal(copied_counts(deployment(0, 0)), "2 2 2 2");
	assert_string_equal(copied_counts(deployment(5, 1)), "1 1 1 1");
}

static const char *placement_with_finalizer(const char *finalizer)
{
	struct bytes key = BYTES_LITERAL("helm.toolkit.fluxcd.io/helmreleases/shop/x");
	const char *metadata = TEXT("'finalizers':['%s'],", finalizer);
	struct fleet_member member;

	revision_classify(&work, rules, key,
			  object_of("HelmRelease", FLEET_UID, metadata, "'spec':{'n':1}"), &member);
	return TEXT("%s", member.placement);
}

static void an_object_that_flux_reconciles_at_the_fleet_is_not_delivered(void **state)
{
	(void)state;
	assert_string_equal(placement_with_finalizer("finalizers.fluxcd.io"), "");
	assert_string_equal(placement_with_finalizer("example.com/keep"), "shop");
}

/* The clock stands still after the change, so no pause between two writes of the status ends. */
static void assert_change_ends_phase(const char *phase, const char *data)
{
	hub_run(10);
	hub_step();
	assert_string_equal(field_of(hub_get(SHOP), "status.phase"), phase);
	hub_put(FLEET_OBJECTS SETTINGS, config_map(FLEET_UID, "", data));
	hub_step();
	assert_string_equal(field_of(hub_get(SHOP), "status.phase"), "Collecting");
}

static void a_change_ends_a_final_phase_at_once(void **state)
{
	(void)state;
	hub_restart_controller();
	hub_put(FLEET_OBJECTS "kedge.dev/sites/berlin",
		JSON("{'metadata':{},'spec':{'profile':'twin'},'status':{'state':'InSync'}}"));
	hub_put(FLEET_TWINS "berlin/registry/" SETTINGS, config_map(SITE_UID, "", "'v':'local'"));
	hub_put(FLEET_OBJECTS SETTINGS, config_map(FLEET_UID, "", "'v':'1'"));
	hub_put(SHOP, JSON("{'metadata':{'generation':1},'spec':{'siteSelector':{}}}"));
	assert_change_ends_phase("Halted", "'v':'local'");
	assert_change_ends_phase("Complete", "'v':'2'");
	fleet_controller_free(hub.controller);
	hub.controller = NULL;
}

#define WEB FLEET_OBJECTS "deployments/shop/web"

static void apply_placement(int generation, const char *fields)
{
	json_t *object = stored_json_parse(JSON(
		"{'metadata':{'generation':%d},'spec':{%s'siteSelector':{}}}", generation, fields));
	json_t *old = stored_json_parse(hub_get(SHOP));

	json_object_set(object, "status", json_object_get(old, "status"));
	hub_put(SHOP, stored_json_print(&work, object));
	json_decref(object);
	json_decref(old);
}

/* The site is blocked by a ConfigMap, so a commit that repairs this leaves the Deployment alone. */
static void halt_rollout(const char *fields)
{
	hub.count = 0;
	hub_restart_controller();
	hub_put(FLEET_OBJECTS "kedge.dev/sites/berlin",
		JSON("{'metadata':{},'spec':{'profile':'twin'},'status':{'state':'InSync'}}"));
	hub_put(FLEET_TWINS "berlin/registry/" SETTINGS, config_map(SITE_UID, "", "'v':'local'"));
	hub_put(FLEET_OBJECTS SETTINGS, config_map(FLEET_UID, "", "'v':'1'"));
	hub_put(WEB, deployment(2, 0));
	apply_placement(1, fields);
	hub_run(10);
	assert_string_equal(field_of(hub_get(SHOP), "status.phase"), "Halted");
}

static bool has_failed(const char *key)
{
	json_t *object = stored_json(hub_get(key));
	bool has = object_health_of(object).state == OBJECT_FAILED;

	json_decref(object);
	return has;
}

static int stop_controller(void **state)
{
	(void)state;
	fleet_controller_free(hub.controller);
	hub.controller = NULL;
	return 0;
}

static void an_unchanged_deployment_loses_its_failure_when_the_halt_ends(void **state)
{
	(void)state;
	for (int restarts = 0; restarts < 2; restarts++) {
		halt_rollout("");
		assert_true(has_failed(WEB));
		hub_put(FLEET_OBJECTS SETTINGS, config_map(FLEET_UID, "", "'v':'local'"));
		if (restarts)
			hub_restart_controller();
		hub_run(1);
		assert_false(has_failed(WEB));
	}
}

/* A client ignores the status while observedGeneration is behind.  Here it applies the Placement
 * before the repair, which the controller's watch then fails to report. */
static void a_recheck_is_answered_only_for_the_objects_that_were_applied_with_it(void **state)
{
	(void)state;
	halt_rollout("'recheck':'Requested',");
	assert_string_equal(field_of(hub_get(SHOP), "spec.recheck"), "Done");
	assert_false(has_failed(WEB));
	apply_placement(2, "'recheck':'Requested',");
	hub_run(1);
	assert_string_equal(field_of(hub_get(SHOP), "status.observedGeneration"), "1");
	hub_put(FLEET_OBJECTS SETTINGS, config_map(FLEET_UID, "", "'v':'local'"));
	hub.changed_count = 0;
	hub_run(3);
	assert_string_equal(field_of(hub_get(SHOP), "status.observedGeneration"), "2");
	assert_string_equal(field_of(hub_get(SHOP), "status.phase"), "Collecting");
	assert_string_equal(field_of(hub_get(SHOP), "spec.recheck"), "Done");
}

static void a_recheck_without_a_change_repeats_the_result(void **state)
{
	(void)state;
	halt_rollout("'recheck':'Requested',");
	apply_placement(2, "'recheck':'Requested',");
	hub_run(4);
	assert_string_equal(field_of(hub_get(SHOP), "status.observedGeneration"), "2");
	assert_string_equal(field_of(hub_get(SHOP), "status.phase"), "Halted");
	assert_string_equal(field_of(hub_get(SHOP), "spec.recheck"), "Done");
}

/* The chart of metrics-server has an APIService, for example. */
static void an_object_that_the_rules_exclude_is_reported(void **state)
{
	const char *key = FLEET_OBJECTS "apiregistration.k8s.io/apiservices/v1.example.com";

	(void)state;
	hub_restart_controller();
	hub_put(SHOP, JSON("{'metadata':{'generation':2},'spec':{'siteSelector':{}}}"));
	hub_run(10);
	hub_put(key, object_of("APIService", FLEET_UID, LABEL("shop"), "'spec':{'n':1}"));
	hub_run(10);
	assert_non_null(strstr(field_of(hub_get(SHOP), "status.warning"), "v1.example.com"));
	hub_put(key, object_of("APIService", FLEET_UID, LABEL("none"), "'spec':{'n':1}"));
	hub_run(10);
	assert_string_equal(field_of(hub_get(SHOP), "status.warning"), "");
	fleet_controller_free(hub.controller);
	hub.controller = NULL;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_scaled_site_that_is_ready_gives_the_fleets_counts),
		cmocka_unit_test(an_object_that_flux_reconciles_at_the_fleet_is_not_delivered),
		cmocka_unit_test(a_change_ends_a_final_phase_at_once),
		cmocka_unit_test(an_object_that_the_rules_exclude_is_reported),
		cmocka_unit_test_teardown(
			an_unchanged_deployment_loses_its_failure_when_the_halt_ends,
			stop_controller),
		cmocka_unit_test_teardown(
			a_recheck_is_answered_only_for_the_objects_that_were_applied_with_it,
			stop_controller),
		cmocka_unit_test_teardown(a_recheck_without_a_change_repeats_the_result,
					  stop_controller),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
