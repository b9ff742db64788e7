/* SPDX-License-Identifier: Apache-2.0 */
/* test_adoption.c - whole Helm releases in a Placement, and warnings about what no site gets. */
#include "shim/base/base64.h"
#include "sync/fleet/helm/helm_release.h"
#include "sync/fleet/records/rollout.h"
#include "tests/unit/fleet/memory_hub.h"

#include <zlib.h>

#define BERLIN FLEET_TWINS "berlin/registry/"
#define ROLE "roles/kube-system/election"
#define JOB "jobs/shop/migrate"
#define HOOK_ROLE "clusterroles/migrate"
#define DEFINITION "apiextensions.k8s.io/customresourcedefinitions/databases.example.com"
#define API_SERVICE "apiregistration.k8s.io/apiservices/v1.example.com"

#define OF_SHOP "'annotations':{'meta.helm.sh/release-namespace':'shop'},"
#define LABEL(name) "'labels':{'kedge.dev/placement':'" name "'},"
#define BY(name) "'managedFields':[{'apiVersion':'v1','manager':'" name "','operation':'Update'}],"
#define HOOK(events) "'annotations':{'helm.sh/hook':'" events "'},"
#define HOOKS \
	"'hooks':[{'kind':'ClusterRole','name':'migrate','path':'app/my hooks.yaml'}," \
	"{'kind':'Job','name':'migrate','path':'app/my hooks.yaml'}," \
	"{'kind':'Role','name':'election','path':'app/role.yaml'," \
	"'manifest':'metadata: {labels: {namespace: a}, namespace: kube-system}'}]"
#define SUBCHARTS "'chart':{'metadata':{'dependencies':[{'name':'crds'}]}}"

static struct bytes in_base64(struct bytes data)
{
	char *text = workspace_array(&work, BASE64_BYTES(data.size), 1);

	return bytes_of(text, base64_encode(text, data, BASE64_STANDARD));
}

static struct bytes in_gzip(struct bytes data)
{
	enum { PACKED_BYTES = 200000 };
	uint8_t *packed = workspace_array(&work, PACKED_BYTES, 1);
	z_stream stream = {.next_in = (Bytef *)data.data,
			   .avail_in = (uInt)data.size,
			   .next_out = packed,
			   .avail_out = PACKED_BYTES};

	deflateInit2(&stream, 1, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY);
	assert_int_equal(deflate(&stream, Z_FINISH), Z_STREAM_END);
	deflateEnd(&stream);
	return bytes_of(packed, stream.total_out);
}

static struct bytes at_fleet(const char *key)
{
	return hub_get(TEXT(FLEET_OBJECTS "%s", key));
}

/* An update keeps the time of creation. */
static void put(const char *key, const char *kind, const char *metadata, const char *fields)
{
	const char *created = field_of(at_fleet(key), "metadata.creationTimestamp");
	char now[KUBE_TIME_BYTES];

	kube_time(hub.now_ms, now);
	hub_put(TEXT(FLEET_OBJECTS "%s", key),
		object_of(kind, FLEET_UID,
			  TEXT("%s'creationTimestamp':'%s',", metadata, created[0] ? created : now),
			  fields));
}

static void put_plain(const char *key, const char *kind, const char *metadata)
{
	put(key, kind, metadata, "'spec':{'n':1}");
}

static void put_record(const char *namespace, int version, const char *status, const char *fields)
{
	struct bytes release =
		JSON("{'namespace':'%s','info':{'first_deployed':'1','last_deployed':'%d'},%s}",
		     namespace, version, fields);

	put(TEXT("secrets/%s/app.v%d", namespace, version), "Secret",
	    TEXT("'labels':{'name':'app','owner':'helm','status':'%s','version':'%d'},", status,
		 version),
	    TEXT("'data':{'release':'%s'}", in_base64(in_base64(in_gzip(release))).data));
}

static void put_placement(const char *name, const char *spec)
{
	hub_put(TEXT(FLEET_OBJECTS PLACEMENT_KEYS "%s", name),
		JSON("{'metadata':{'generation':1},'spec':{%s'siteSelector':{}}}", spec));
}

static void put_api_service(const char *key, const char *group)
{
	hub_put(TEXT(FLEET_OBJECTS "%s", key),
		JSON("{'apiVersion':'apiregistration.k8s.io/v1','kind':'APIService',"
		     "'metadata':{" OF_SHOP "'name':'v1.%s','uid':'" FLEET_UID "'},"
		     "'spec':{'group':'%s','service':{'name':'a','namespace':'shop'},"
		     "'version':'v1'}}",
		     group, group));
}

static const char *entry_of(const char *key, const char *map, const char *name)
{
	struct stored_object object;

	assert_true(stored_open(&work, at_fleet(key), &object));
	return (const char *)WORKSPACE_JOIN(&work, stored_entry(&work, &object, map, name)).data;
}

#define assert_label(key, value) \
	assert_string_equal(entry_of(key, "labels", PLACEMENT_LABEL), value)
#define assert_hook(key, value) \
	assert_string_equal(entry_of(key, "annotations", "kedge.dev/hook"), value)

static bool is_marked(const char *key)
{
	return !strcmp(entry_of(key, "annotations", "kedge.dev/delivered"), "true");
}

static const char *warning_of(const char *name)
{
	return field_of(at_fleet(TEXT(PLACEMENT_KEYS "%s", name)), "status.warning");
}

static struct rollout shop_rollout(void)
{
	struct rollout rollout;

	rollout_read(hub_get(FLEET_ROLLOUTS "shop"), &rollout);
	return rollout;
}

static void make_placement_old(void)
{
	struct rollout rollout = shop_rollout();

	rollout.has_whole_releases = false;
	hub_put(FLEET_ROLLOUTS "shop", rollout_write(&work, &rollout));
}

static int start(void **state)
{
	(void)state;
	memset(&hub, 0, sizeof(hub));
	hub.now_ms = INT64_C(1800000000000);
	hub_restart_controller();
	hub_put(FLEET_OBJECTS "kedge.dev/sites/berlin",
		JSON("{'metadata':{},'spec':{'profile':'twin'},'status':{'state':'InSync'}}"));
	put_placement("shop", "");
	put_plain("configmaps/shop/a", "ConfigMap", "");
	hub_run(10);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	fleet_controller_free(hub.controller);
	return 0;
}

static void resources_in_other_namespaces_are_adopted_unless_they_belong_elsewhere(void **state)
{
	int64_t revision;

	(void)state;
	put_placement("team", "");
	put_plain(ROLE, "Role", OF_SHOP);
	put_plain("roles/team/a", "Role", OF_SHOP);
	put_plain("roles/default/a", "Role", OF_SHOP LABEL("none"));
	hub_run(10);
	assert_true(hub_get(BERLIN ROLE).size);
	assert_label("roles/team/a", "");
	assert_label("roles/default/a", "none");
	assert_string_equal(warning_of("shop"), "");
	revision = hub.revision;
	hub_restart_controller();
	hub_run(10);
	assert_int_equal(hub.revision, revision);
}

static void a_later_placement_gets_the_definitions_of_its_chart(void **state)
{
	struct bytes file = JSON("metadata: {name: a.b.c}\n---\nspec: {name: x}\nmetadata:\n  "
				 "name: databases.example.com\n");

	(void)state;
	put_plain(DEFINITION, "CustomResourceDefinition", BY("kubectl"));
	put_record("team", 1, "deployed",
		   TEXT("'chart':{'files':[{'name':'crds/a.yaml','data':'%s'}]}",
			in_base64(file).data));
	hub_run(10);
	assert_contains(warning_of("shop"), DEFINITION);
	put_placement("team", "");
	hub_run(10);
	assert_label(DEFINITION, "team");
	assert_string_equal(warning_of("shop"), "");
}

static void the_definition_of_a_subchart_needs_an_unambiguous_install(void **state)
{
	(void)state;
	put_record("earlier", 1, "deployed", SUBCHARTS ",'manifest':'apiVersion: example.com/v1'");
	hub_run(1);
	put_plain(DEFINITION, "CustomResourceDefinition", BY("helm"));
	put_plain(DEFINITION ".au", "CustomResourceDefinition", BY("kubectl"));
	put_record("shop", 1, "deployed", SUBCHARTS);
	put_record("team", 1, "deployed", SUBCHARTS);
	hub_run(10);
	assert_label(DEFINITION, "");
	assert_contains(warning_of("shop"), DEFINITION ",");
	put_record("shop", 1, "deployed",
		   SUBCHARTS ",'manifest':'apiGroups: [example.com, example.com.au]'");
	hub_run(10);
	assert_label(DEFINITION, "shop");
	assert_label(DEFINITION ".au", "");
}

static void hooks_are_matched_with_the_record(void **state)
{
	(void)state;
	put_record("shop", 1, "superseded", HOOKS);
	put_record("shop", 2, "deployed", HOOKS);
	put_plain(HOOK_ROLE, "ClusterRole", HOOK("pre-install, pre-upgrade,pre-delete"));
	put_plain(ROLE, "Role", HOOK("test"));
	put_plain("roles/default/election", "Role", HOOK("pre-upgrade"));
	hub_run(1);
	assert_label(HOOK_ROLE, "shop");
	assert_hook(HOOK_ROLE, "upgrade app app/my_hooks.yaml#0");
	assert_label(ROLE, "shop");
	assert_hook(ROLE, "");
	assert_label("roles/default/election", "");
	put_record("shop", 2, "uninstalling", HOOKS);
	put_plain(JOB, "Job", HOOK("pre-upgrade,pre-delete"));
	hub_run(1);
	assert_hook(JOB, "delete app app/my_hooks.yaml#1");
	assert_label(JOB, "");
}

static void the_record_of_another_team_does_not_withdraw_a_hook(void **state)
{
	(void)state;
	put_record("shop", 1, "pending-install", HOOKS);
	put_record("team", 2, "uninstalled",
		   "'hooks':[{'kind':'Job','name':'migrate','path':'other.yaml',"
		   "'manifest':'metadata: {namespace: shop}'}]");
	put_plain(JOB, "Job", HOOK("pre-install") BY("helm"));
	hub_run(1);
	assert_label(JOB, "");
	assert_hook(JOB, "install app app/my_hooks.yaml#1");
}

static void a_placed_hook_that_helm_did_not_write_ignores_other_teams(void **state)
{
	(void)state;
	put_record("team", 1, "uninstalled",
		   "'hooks':[{'kind':'Job','name':'migrate','path':'other.yaml',"
		   "'manifest':'metadata: {namespace: shop}'}]");
	put_plain(JOB, "Job", HOOK("pre-install") BY("kubectl"));
	hub_run(1);
	assert_label(JOB, "");
	assert_hook(JOB, "");
}

static void a_role_of_kedge_is_not_delivered_even_with_a_label(void **state)
{
	(void)state;
	put_plain("clusterroles/kedge:viewer", "ClusterRole",
		  "'labels':{'kedge.dev/built-in':'true','kedge.dev/placement':'shop'},");
	put_plain("clusterroles/kedge:other", "ClusterRole", LABEL("shop"));
	hub_run(10);
	assert_true(hub_get(BERLIN "clusterroles/kedge:other").size);
	assert_false(hub_get(BERLIN "clusterroles/kedge:viewer").size);
}

static void a_hook_that_only_the_scan_finds_is_in_the_same_revision(void **state)
{
	const struct rollout before = shop_rollout();
	struct rollout after;

	(void)state;
	put_record("shop", 1, "pending-install", HOOKS);
	put_plain(JOB, "Job", HOOK("pre-install"));
	hub_run(1);
	put_plain(HOOK_ROLE, "ClusterRole", HOOK("pre-install"));
	hub.changed_count = 0;
	hub_run(10);
	assert_true(hub_get(BERLIN HOOK_ROLE).size);
	after = shop_rollout();
	assert_string_equal(after.history[0], before.current);
}

static void a_hook_is_not_abandoned_because_the_watch_lags(void **state)
{
	(void)state;
	put_record("shop", 1, "uninstalling", HOOKS);
	hub.changed_count = 0;
	put_plain(JOB, "Job", HOOK("pre-delete") BY("helm"));
	hub_run(1);
	assert_label(JOB, "");
}

static void a_refused_write_is_repeated(void **state)
{
	(void)state;
	hub.is_full = true;
	put_plain(ROLE, "Role", OF_SHOP);
	hub_run(10);
	hub.is_full = false;
	hub_run(20);
	assert_true(hub_get(BERLIN ROLE).size);
}

static void a_failed_hook_stays_until_the_next_operation(void **state)
{
	(void)state;
	put_record("shop", 2, "pending-upgrade", HOOKS);
	put_plain(JOB, "Job", HOOK("pre-upgrade"));
	hub_run(10);
	put_record("shop", 2, "failed", HOOKS);
	put_record("team", 3, "deployed", HOOKS);
	hub_run(10);
	assert_label(JOB, "");
	put_record("shop", 3, "deployed", HOOKS);
	hub_run(1);
	assert_label(JOB, "none");
}

static void only_unfinished_hooks_leave_with_their_release(void **state)
{
	(void)state;
	put_record("shop", 1, "pending-install",
		   "'hooks':[{'kind':'Job','manifest':'metadata: {generateName: migrate}'}]");
	put_plain(JOB, "Job", HOOK("pre-install"));
	put(JOB "-done", "Job", HOOK("pre-install"),
	    "'status':{'conditions':[{'status':'True','type':'Complete'}]}");
	put_plain("jobs/shop/printed", "Job", HOOK("pre-install") BY("kubectl"));
	hub_run(1);
	hub_put(FLEET_OBJECTS "secrets/shop/app.v1", NO_OBJECT);
	hub_run(1);
	assert_label(JOB, "none");
	assert_label(JOB "-done", "");
	assert_label("jobs/shop/printed", "");
}

static void a_delete_hook_is_recognized_although_the_record_is_malformed(void **state)
{
	(void)state;
	put_record("shop", 1, "uninstalling", "]");
	put_plain(JOB, "Job", HOOK("pre-delete"));
	hub_run(1);
	assert_hook(JOB, "delete app " JOB);
}

static void an_older_placement_adopts_only_on_request(void **state)
{
	(void)state;
	make_placement_old();
	put_record("shop", 1, "superseded", HOOKS);
	put_plain(JOB, "Job", HOOK("pre-install"));
	hub.now_ms += 1000;
	put_record("shop", 2, "deployed", HOOKS);
	put_plain(ROLE, "Role", OF_SHOP);
	put_api_service(API_SERVICE, "example.com");
	hub_run(10);
	assert_label(JOB, "");
	assert_hook(JOB, "");
	assert_false(hub_get(BERLIN ROLE).size || is_marked(API_SERVICE));
	assert_contains(warning_of("shop"), "spec.adoptReleases");
	assert_contains(warning_of("shop"), API_SERVICE ", " ROLE);
	put_record("shop", 3, "pending-rollback", HOOKS);
	put_plain(HOOK_ROLE, "ClusterRole", HOOK("pre-rollback"));
	hub_run(1);
	assert_hook(HOOK_ROLE, "rollback app app/my_hooks.yaml#0");
	assert_label(HOOK_ROLE, "");
	put_placement("shop", "'adoptReleases':true,");
	hub_run(10);
	assert_label(ROLE, "shop");
	assert_true(is_marked(API_SERVICE));
	assert_null(strstr(warning_of("shop"), "spec.adoptReleases"));
}

static void an_api_service_is_marked_unless_its_group_is_built_in(void **state)
{
	(void)state;
	put_placement("team", "");
	put_api_service(API_SERVICE, "example.com");
	put_api_service("apiregistration.k8s.io/apiservices/v1.apps", "apps");
	hub_run(10);
	assert_true(is_marked(API_SERVICE));
	assert_false(is_marked("apiregistration.k8s.io/apiservices/v1.apps"));
	assert_contains(warning_of("shop"), "v1.apps");
	assert_string_equal(warning_of("team"), "");
}

static void only_the_objects_of_users_cause_a_warning(void **state)
{
	(void)state;
	put_plain("namespaces/default", "Namespace", "");
	put_plain("ipaddresses/10.0.0.1", "IPAddress", "");
	put_plain("clusterroles/new", "ClusterRole", BY("kube-apiserver"));
	put_plain("secrets/flux-system/git", "Secret", "");
	hub_run(10);
	assert_string_equal(warning_of("shop"), "");
	put_plain(ROLE, "Role", LABEL("shpo"));
	hub_run(10);
	assert_contains(warning_of("shop"), ROLE);
	hub_put(FLEET_OBJECTS ROLE, NO_OBJECT);
	hub_run(10);
	assert_string_equal(warning_of("shop"), "");
}

static void malformed_site_fields_prevent_the_release(void **state)
{
	(void)state;
	put_plain("configmaps/shop/a", "ConfigMap", "'annotations':{'kedge.dev/site-fields':'['},");
	hub_run(10);
	assert_string_equal(field_of(at_fleet(PLACEMENT_KEYS "shop"), "status.phase"), "Refused");
}

static bool is_readable(struct bytes packed)
{
	json_t *summary = helm_release_summarize(
		config_map(FLEET_UID, "", TEXT("'release':'%s'", in_base64(packed).data)));
	bool has_summary = summary != NULL;

	json_decref(summary);
	return has_summary;
}

static void a_record_that_is_cut_or_too_large_is_not_read(void **state)
{
	struct bytes packed = in_gzip(JSON("{" HOOKS "}")), values = JSON("0,");

	(void)state;
	assert_true(is_readable(packed));
	assert_true(is_readable(JSON("{'config':100000000000000000000}")));
	while (packed.size--)
		assert_false(is_readable(packed));
	assert_false(is_readable(in_gzip(JSON("{%*s", HELM_RELEASE_BYTES_MAX, "}"))));
	while (values.size / 2 < OBJECT_JSON_VALUES_MAX)
		values = WORKSPACE_JOIN(&work, values, values);
	assert_false(is_readable(in_gzip(JSON("{'config':[%s0]}", values.data))));
}

#define WITH_HUB(test) cmocka_unit_test_setup_teardown(test, start, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_HUB(resources_in_other_namespaces_are_adopted_unless_they_belong_elsewhere),
		WITH_HUB(a_later_placement_gets_the_definitions_of_its_chart),
		WITH_HUB(the_definition_of_a_subchart_needs_an_unambiguous_install),
		WITH_HUB(hooks_are_matched_with_the_record),
		WITH_HUB(the_record_of_another_team_does_not_withdraw_a_hook),
		WITH_HUB(a_placed_hook_that_helm_did_not_write_ignores_other_teams),
		WITH_HUB(a_role_of_kedge_is_not_delivered_even_with_a_label),
		WITH_HUB(a_hook_that_only_the_scan_finds_is_in_the_same_revision),
		WITH_HUB(a_hook_is_not_abandoned_because_the_watch_lags),
		WITH_HUB(a_refused_write_is_repeated),
		WITH_HUB(a_failed_hook_stays_until_the_next_operation),
		WITH_HUB(only_unfinished_hooks_leave_with_their_release),
		WITH_HUB(a_delete_hook_is_recognized_although_the_record_is_malformed),
		WITH_HUB(an_older_placement_adopts_only_on_request),
		WITH_HUB(an_api_service_is_marked_unless_its_group_is_built_in),
		WITH_HUB(only_the_objects_of_users_cause_a_warning),
		WITH_HUB(malformed_site_fields_prevent_the_release),
		WITH_HUB(a_record_that_is_cut_or_too_large_is_not_read),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
