/* SPDX-License-Identifier: Apache-2.0 */
/* test_merge.c - what a revision does to one object at one site. */
#include "sync/fleet/edit/status_copy.h"
#include "sync/fleet/edit/stored_path.h"
#include "sync/fleet/merge/object_merge.h"
#include "sync/fleet/merge/object_update.h"
#include "sync/twin/query/object_health.h"
#include "tests/unit/fleet/objects.h"
#include "tests/unit/sync/stored.h"

#define SETTINGS "configmaps/shop/x"
#define NEW_UID "33333333-3333-3333-3333-333333333333"
#define DATABASE "example.com/databases/shop/x"
#define WEBHOOKS "validatingwebhookconfigurations/x"
#define HELM "{'apiVersion':'apps/v1','manager':'helm','operation':'Update'}"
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
	assert_string_equal(field_of(outcome.value, "metadata.uid"), SITE_UID);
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
	fleet = object_of("Secret", FLEET_UID, "", "'data':{'namespace':'Yg=='},'type':'Opaque'");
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

static struct bytes typed(const char *version, const char *kind, const char *uid,
			  const char *metadata, const char *fields)
{
	return JSON("{'apiVersion':'%s','kind':'%s','metadata':{%s'name':'x','uid':'%s'},%s}",
		    version, kind, metadata, uid, fields);
}

static struct bytes with_spec(const char *uid, const char *spec)
{
	return typed("example.com/v1", "Any", uid, "", TEXT("'spec':{%s}", spec));
}

static const char *printed(struct bytes value, const char *path)
{
	json_t *json = stored_json(value);
	struct bytes text = stored_json_print(&work, object_json_at(json, path));

	json_decref(json);
	return TEXT("%.*s", BYTES_ARGS(text));
}

static bool modified(const char *key, struct bytes delivered, struct bytes twin)
{
	return object_is_modified(&work, bytes_of_string(key), delivered, twin, NULL);
}

static struct bytes database_definition(void)
{
	return with_spec(
		FLEET_UID,
		"'versions':[{'name':'v0'},{'name':'v1','schema':{'openAPIV3Schema':{'properties':"
		"{'spec':{'x-kubernetes-validations':[{'rule':'oldSelf.b == self.b'}],'properties':"
		"{'a':{'x-kubernetes-validations':[{'rule':'self == oldSelf'}]},"
		"'n':{'x-kubernetes-validations':[{'rule':'self == oldSelf || self > 1'}]},"
		"'l':{'x-kubernetes-list-map-keys':['k'],"
		"'items':{'x-kubernetes-validations':[{'rule':'self==oldSelf'}]}}}}}}}}]");
}

static void an_update_is_refused_for_an_immutable_field_only(void **state)
{
	static const char *const cases[][4] = {
		{"statefulsets/", "'spec':{'replicas':1}", "'spec':{'replicas':2}", ""},
		{"statefulsets/", "'spec':{}", "'spec':{'serviceName':'b'}", "spec.serviceName"},
		{"configmaps/", "'data':{'a':'1'}", "'immutable':true", ""},
		{"configmaps/", "'data':{'a':'1'},'immutable':true", "'immutable':true", "data"},
		{"secrets/", "'type':'a'", "'type':'b'", "type"},
		{"services/specs/", "'spec':{'clusterIP':'a'}", "'spec':{}", ""},
		{"services/specs/", "'spec':{'clusterIP':'a'}", "'spec':{'clusterIP':'b'}",
		 "spec.clusterIP"},
		{"jobs/", "'spec':{'selector':'" FLEET_UID "'}",
		 "'spec':{'selector':'" NEW_UID "'}", ""},
		{"jobs/", "'spec':{'template':{'spec':{}}}",
		 "'spec':{'template':{'spec':{'tolerations':[]}}}", "spec.template"},
		{"jobs/", "'spec':{'suspend':true,'template':{'spec':{}}}",
		 "'spec':{'template':{'spec':{'tolerations':[]}}}", ""},
		{"pods/", "'spec':{}", "'spec':{'tolerations':[{'key':'a'}]}", ""},
		{"pods/", "'spec':{'tolerations':[{'key':'a'}]}", "'spec':{}", "spec.tolerations"},
		{"pods/", "'spec':{}", "'spec':{'hostPID':true}", "spec"},
		{DATABASE, "'spec':{'n':1}", "'spec':{'a':1,'n':2}", ""},
		{DATABASE, "'spec':{'a':1}", "'spec':{'a':2}", "spec.a"},
		{DATABASE, "'spec':{'b':1}", "'spec':{'b':2}", "spec"},
		{DATABASE, "'spec':{'l':[{'k':1}]}", "'spec':{'l':[{'k':2},{'k':1}]}", ""},
		{DATABASE, "'spec':{'l':[{'k':1}]}", "'spec':{'l':[{'k':1,'v':1}]}", "spec.l"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const char *field = object_update_refusal(
			&work, bytes_of_string(cases[i][0]),
			typed("example.com/v1", "Any", FLEET_UID, "", cases[i][1]),
			typed("example.com/v1", "Any", NEW_UID, "", cases[i][2]),
			database_definition());

		assert_string_equal(field ? field : "", cases[i][3]);
	}
}

static void a_database_is_recreated_only_if_necessary_and_approved(void **state)
{
	struct merge_request request =
		request_of(DATABASE, with_spec(FLEET_UID, "'a':1"),
			   with_spec(NEW_UID, "'a':1,'n':2"), with_spec(SITE_UID, "'a':1"));
	struct merge_outcome outcome;

	(void)state;
	request.definition = database_definition();
	assert_string_equal(field_of(object_merge(&work, &request).value, "metadata.uid"),
			    SITE_UID);
	request.after = with_spec(NEW_UID, "'a':2");
	request.replaces_existing = true;
	assert_int_equal(object_merge(&work, &request).action, MERGE_BLOCK);
	request.may_recreate = true;
	outcome = object_merge(&work, &request);
	assert_string_equal(field_of(outcome.value, "spec.a"), "2");
	assert_string_not_equal(field_of(outcome.value, "metadata.uid"), SITE_UID);
	request.orphans = true;
	outcome = object_merge(&work, &request);
	assert_true(outcome.must_wait);
	assert_string_equal(printed(outcome.value, "metadata.finalizers"), "[\"orphan\"]");
}

static void a_database_that_the_site_recreated_or_encrypted_needs_a_reset(void **state)
{
	const struct bytes twins[] = {with_spec(SITE_UID, "'a':9"), BYTES_LITERAL("k8s:enc:x")};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct merge_request request =
			request_of(DATABASE, with_spec(FLEET_UID, "'a':1"),
				   with_spec(FLEET_UID, "'a':1,'n':2"), twins[i]);
		struct bytes value;

		request.definition = database_definition();
		request.replaces_existing = true;
		assert_int_equal(object_merge(&work, &request).action, MERGE_BLOCK);
		request.is_reset = true;
		value = object_merge(&work, &request).value;
		assert_string_equal(field_of(value, "spec.a"), "1");
		assert_string_not_equal(field_of(value, "metadata.uid"), SITE_UID);
	}
}

static void an_orphaning_deletion_is_left_to_the_garbage_collector(void **state)
{
	struct bytes real = stored_find(&stored, "deployments");
	struct merge_request request = request_of("deployments/load/x", real, NO_OBJECT, real);

	(void)state;
	request.orphans = true;
	assert_string_equal(printed(object_merge(&work, &request).value, "metadata.finalizers"),
			    "[\"orphan\"]");
	request.twin = config_map(SITE_UID, "'finalizers':['foregroundDeletion','a/b'],", "");
	assert_string_equal(printed(object_merge(&work, &request).value, "metadata.finalizers"),
			    "[\"a/b\",\"orphan\"]");
	request.twin = BYTES_LITERAL("k8s:enc:x");
	assert_int_equal(object_merge(&work, &request).action, MERGE_BLOCK);
}

static void a_definition_keeps_its_scope_and_its_stored_versions(void **state)
{
	const char *both = "'versions':[{'name':'v0'},{'name':'v1'}]";
	struct bytes twin = typed("example.com/v1", "Any", SITE_UID, "",
				  TEXT("'spec':{%s},'status':{'storedVersions':['v0']}", both));

	(void)state;
	for (int i = 0; i < 4; i++) {
		struct merge_request request = request_of(
			KEYS_OF_DEFINITIONS "x", i & 1 ? with_spec(FLEET_UID, both) : NO_OBJECT,
			with_spec(FLEET_UID, "'versions':[{'name':'v1'}]"), twin);

		request.is_reset = i & 2;
		request.replaces_existing = request.may_recreate = true;
		assert_int_equal(object_merge(&work, &request).action, MERGE_BLOCK);
		request.after = with_spec(NEW_UID, TEXT("'scope':'Cluster',%s", both));
		assert_int_equal(object_merge(&work, &request).action, MERGE_BLOCK);
		request.after = with_spec(NEW_UID, "'versions':[{'name':'v0'}]");
		assert_int_equal(object_merge(&work, &request).action, MERGE_PUT);
	}
}

static struct bytes text_field(uint32_t number, const char *text)
{
	return text ? workspace_field(&work, number, bytes_of_string(text)) : NO_OBJECT;
}

static void a_pod_gets_a_new_image_on_its_node_and_is_deleted_gracefully(void **state)
{
	struct bytes old = stored_path_set(&work, stored_find(&stored, "pods"), "spec.nodeName",
					   text_field(10, ""));
	struct bytes new =
		stored_path_set(&work, old, "spec.containers.*.image", text_field(2, "app:2"));
	struct bytes twin = stored_path_set(&work, old, "spec.nodeName", text_field(10, "till"));
	struct bytes value = merge("pods/shop/x", old, new, twin).value;

	(void)state;
	assert_contains(printed(value, "spec.containers"), "app:2");
	assert_string_equal(field_of(value, "spec.nodeName"), "till");
	twin = stored_path_set(&work, twin, "status.phase", text_field(1, "Running"));
	assert_string_equal(field_of(merge("pods/shop/x", old, NO_OBJECT, twin).value,
				     "metadata.deletionTimestamp"),
			    "1970-01-01T00:17:10Z");
	assert_string_equal(field_of(status_copy_succeeded(&work, twin), "status.phase"),
			    "Succeeded");
}

static enum object_health_state health_of(struct bytes value)
{
	json_t *json = stored_json(value);
	enum object_health_state health = object_health_of(json).state;

	assert_non_null(json);
	json_decref(json);
	return health;
}

static void a_job_without_its_ttl_is_the_same_job(void **state)
{
	const struct bytes jobs[] = {object_job_set_ttl(&work, stored_find(&stored, "jobs"), 300),
				     typed("batch/v1", "Job", FLEET_UID, "",
					   "'spec':{'template':{'a':'\\'},'},'"
					   "ttlSecondsAfterFinished':300,'suspend':false}")};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct bytes twin = object_job_set_ttl(&work, jobs[i], -1);

		assert_string_equal(field_of(jobs[i], "spec.ttlSecondsAfterFinished"), "300");
		assert_null(strstr(printed(twin, "spec"), "ttlSeconds"));
		assert_true(bytes_equal(object_job_set_ttl(&work, twin, 300), jobs[i]));
		assert_false(modified("jobs/shop/x", jobs[i], twin));
		assert_true(object_has_content(&work, jobs[i], twin));
		assert_false(
			object_has_content(&work, jobs[i], object_job_set_ttl(&work, twin, 0)));
		assert_int_equal(merge("jobs/shop/x", NO_OBJECT, jobs[i], twin).action, MERGE_KEEP);
	}
}

static void a_job_is_marked_as_complete_once(void **state)
{
	const struct bytes jobs[] = {
		stored_path_set(&work, stored_find(&stored, "jobs"), "status", NO_OBJECT),
		typed("batch/v1", "Job", FLEET_UID, "", "'spec':{'completions':3}")};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct bytes done = status_copy_succeeded(&work, jobs[i]);

		assert_int_equal(health_of(done), OBJECT_READY);
		assert_string_equal(field_of(done, "status.succeeded"),
				    field_of(done, "spec.completions"));
		assert_int_equal(status_copy_succeeded(&work, done).size, 0);
	}
}

static struct bytes webhook(const char *name, const char *bundle, const char *policy)
{
	struct bytes client = WORKSPACE_JOIN(&work, text_field(2, bundle), text_field(3, "url"));

	return workspace_field(&work, 2,
			       WORKSPACE_JOIN(&work, text_field(1, name),
					      workspace_field(&work, 2, client),
					      text_field(4, policy)));
}

static struct bytes webhooks(const char *manager, struct bytes first, struct bytes second)
{
	struct bytes owned = text_field(1, "{\"f:caBundle\":{},\"f:failurePolicy\":{}}");
	struct bytes entry =
		WORKSPACE_JOIN(&work, text_field(1, manager), workspace_field(&work, 7, owned));
	const struct stored_parts parts = {
		.api_version = "admissionregistration.k8s.io/v1",
		.kind = "ValidatingWebhookConfiguration",
		.uid = BYTES_LITERAL(FLEET_UID),
		.metadata =
			WORKSPACE_JOIN(&work, workspace_field(&work, 17, text_field(1, "fleet")),
				       workspace_field(&work, 17, entry)),
		.fields = WORKSPACE_JOIN(&work, first, second),
	};

	return stored_build(&work, &parts);
}

static void what_an_injector_wrote_stays_with_its_webhook(void **state)
{
	struct bytes blank = webhook("a", NULL, "Ignore"), filled = webhook("a", "foo", "Fail");
	struct bytes other = webhook("b", NULL, "Ignore"), own = webhook("a", "bar", "Fail");
	struct bytes old = webhooks("helm", blank, NO_OBJECT), new = webhooks("helm", other, blank);
	struct bytes twin = webhooks("certgen", filled, NO_OBJECT);
	struct merge_outcome outcome = merge(WEBHOOKS, old, new, twin);

	(void)state;
	assert_false(modified(WEBHOOKS, old, twin) || outcome.replaces_local);
	assert_string_equal(printed(outcome.value, "webhooks"),
			    printed(webhooks("helm", other, filled), "webhooks"));
	assert_false(modified(WEBHOOKS, new, outcome.value));
	assert_true(modified(WEBHOOKS, old, webhooks("kubectl-edit", filled, NO_OBJECT)));
	new = webhooks("helm", own, NO_OBJECT);
	assert_string_equal(printed(merge(WEBHOOKS, old, new, twin).value, "webhooks"),
			    printed(new, "webhooks"));
	assert_true(modified(WEBHOOKS, new, webhooks("kubectl-edit", filled, NO_OBJECT)));
}

static struct bytes api_service(const char *spec)
{
	return typed("apiregistration.k8s.io/v1", "APIService", FLEET_UID, "",
		     TEXT("'spec':{%s}", spec));
}

static void an_api_service_keeps_its_bundle_while_it_verifies(void **state)
{
	const char *key = "apiregistration.k8s.io/apiservices/x";
	struct bytes old = api_service("'n':1"), twin = api_service("'caBundle':'Zm9v','n':1");
	struct bytes insecure = api_service("'insecureSkipTLSVerify':true");

	(void)state;
	assert_false(modified(key, old, twin) || object_may_own_data(bytes_of_string(key)));
	assert_string_equal(
		field_of(merge(key, old, api_service("'n':2"), twin).value, "spec.caBundle"),
		"Zm9v");
	assert_true(bytes_equal(merge(key, old, insecure, twin).value, insecure));
}

static struct bytes scaled_by(const char *manager)
{
	return object_of("Deployment", SITE_UID,
			 TEXT("'managedFields':[" HELM ",{'fieldsV1':{'f:spec':{'f:replicas':{}}},"
			      "'manager':'%s','operation':'Update','subresource':'scale'}],",
			      manager),
			 "'spec':{'n':1,'replicas':5}");
}

static void only_an_autoscalers_replicas_are_no_local_change(void **state)
{
	const char *key = "deployments/shop/x";
	struct bytes old = managed_by("helm", "'spec':{'n':1,'replicas':1}");
	struct bytes new = managed_by("helm", "'spec':{'n':2,'replicas':1}");
	struct bytes value = merge(key, old, new, scaled_by("kube-controller-manager")).value;

	(void)state;
	assert_string_equal(field_of(value, "spec.replicas"), "5");
	assert_false(modified(key, new, value));
	assert_true(modified(key, old, scaled_by("kubectl")));
}

static struct bytes database_of(const char *managers, const char *spec)
{
	return typed("example.com/v1", "Database", FLEET_UID,
		     TEXT("'managedFields':[%s],", managers), TEXT("'spec':{%s}", spec));
}

#define SETS_B(name) "{'fieldsV1':{'f:spec':{'f:a':{'f:b':{}}}},'manager':'" name "'}"

static void what_an_operator_adds_to_a_spec_stays(void **state)
{
	const char *filled = "'a':{'b':7},'n':1";
	struct bytes old = database_of(HELM, "'a':{},'n':1"),
		     new = database_of(HELM, "'a':{},'n':2");
	struct bytes twin = database_of(HELM "," SETS_B("operator"), filled);
	struct bytes value = merge(DATABASE, old, new, twin).value;

	(void)state;
	assert_string_equal(printed(value, "spec"), "{\"a\":{\"b\":7},\"n\":2}");
	assert_false(modified(DATABASE, old, twin) || modified(DATABASE, new, value));
	assert_true(modified(DATABASE, old, database_of(HELM "," SETS_B("kubectl-edit"), filled)));
	assert_true(modified(DATABASE, database_of(HELM, "'a':{'b':1},'n':1"), twin));
	twin = database_of(SETS_B("argocd"), filled);
	assert_int_equal(merge(DATABASE, NO_OBJECT, old, twin).action, MERGE_BLOCK);
}

static void entries_in_an_empty_map_survive_a_reset_and_are_saved_at_its_removal(void **state)
{
	struct bytes empty = object_of("Secret", FLEET_UID, "", "'type':'Opaque'");
	struct bytes twin =
		object_of("Secret", SITE_UID, "", "'data':{'a':'YQ=='},'type':'Opaque'");
	struct merge_request request = request_of("secrets/shop/x", empty, empty, twin);

	(void)state;
	assert_false(modified("secrets/shop/x", empty, twin));
	request.is_reset = true;
	assert_int_equal(object_merge(&work, &request).action, MERGE_KEEP);
	assert_true(merge("secrets/shop/x", empty, NO_OBJECT, twin).replaces_local);
	assert_int_equal(merge("secrets/shop/x", NO_OBJECT, empty, twin).action, MERGE_BLOCK);
}

static void an_annotation_raises_the_generation_of_a_deployment(void **state)
{
	struct bytes old = object_of("Deployment", FLEET_UID, "'generation':1,", "'spec':{}");
	struct bytes new = object_of("Deployment", FLEET_UID,
				     "'annotations':{'a':'b'},'generation':2,", "'spec':{}");

	(void)state;
	assert_string_equal(
		field_of(merge("deployments/shop/x", old, new, old).value, "metadata.generation"),
		"2");
}

static void a_stale_condition_counts_neither_at_the_site_nor_in_its_copy(void **state)
{
	static const struct {
		const char *type;
		int observed;
		enum object_health_state health;
	} cases[] = {
		{"Ready", 9, OBJECT_READY},
		{"Ready", 8, OBJECT_PROGRESSING},
		{"Stalled", 9, OBJECT_FAILED},
		{"Stalled", 8, OBJECT_PROGRESSING},
		{"Reconciling", 9, OBJECT_PROGRESSING},
	};
	struct bytes fleet = object_of("Any", FLEET_UID, "'generation':2,", "'spec':{}");

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct bytes twin =
			object_of("Any", SITE_UID, "'generation':9,",
				  TEXT("'status':{'conditions':[{'observedGeneration':%d,"
				       "'status':'True','type':'%s'}]}",
				       cases[i].observed, cases[i].type));

		assert_int_equal(health_of(twin), cases[i].health);
		assert_int_equal(health_of(status_copy(&work, fleet, twin)), cases[i].health);
	}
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
		cmocka_unit_test(an_update_is_refused_for_an_immutable_field_only),
		cmocka_unit_test(a_database_is_recreated_only_if_necessary_and_approved),
		cmocka_unit_test(a_database_that_the_site_recreated_or_encrypted_needs_a_reset),
		cmocka_unit_test(an_orphaning_deletion_is_left_to_the_garbage_collector),
		cmocka_unit_test(a_definition_keeps_its_scope_and_its_stored_versions),
		cmocka_unit_test(a_pod_gets_a_new_image_on_its_node_and_is_deleted_gracefully),
		cmocka_unit_test(a_job_without_its_ttl_is_the_same_job),
		cmocka_unit_test(a_job_is_marked_as_complete_once),
		cmocka_unit_test(what_an_injector_wrote_stays_with_its_webhook),
		cmocka_unit_test(an_api_service_keeps_its_bundle_while_it_verifies),
		cmocka_unit_test(only_an_autoscalers_replicas_are_no_local_change),
		cmocka_unit_test(
			entries_in_an_empty_map_survive_a_reset_and_are_saved_at_its_removal),
		cmocka_unit_test(an_annotation_raises_the_generation_of_a_deployment),
		cmocka_unit_test(a_stale_condition_counts_neither_at_the_site_nor_in_its_copy),
		cmocka_unit_test(what_an_operator_adds_to_a_spec_stays),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
