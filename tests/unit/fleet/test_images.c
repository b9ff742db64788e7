/* SPDX-License-Identifier: Apache-2.0 */
/* test_images.c - the download of images before a release, at a site with the nodes a and b. */
#include "sync/fleet/images/image_holder.h"
#include "tests/unit/fleet/shop.h"
#include "tests/unit/fleet/wire_objects.h"

#define WEB "deployments/shop/web"
#define IMAGES "'siteSelector':{},'progressDeadline':'20s','images':{'deadline':'40s'%s}"
#define READY "{'type':'Ready','status':'True'}"
#define DEAD "{'type':'Ready','status':'Unknown'}"
#define FULL READY ",{'type':'DiskPressure','status':'True'}"
#define PULL_SECRET ",'imagePullSecrets':[{'name':'pull'}]"
#define LATE_S 50

static const char *missing; /* the image that the node b cannot pull */
static const char *nodes;   /* one letter for each node that runs Pods */

/* --- the site --------------------------------------------------------------------------------- */

static void put_changed(const char *key, struct bytes value)
{
	if (!bytes_equal(hub_get(key), value))
		hub_put(key, value);
}

static void put_status(const char *key, const char *text)
{
	json_t *object = stored_json_parse(hub_get(key));

	if (object) {
		json_object_set_new(object, "status", stored_json_parse(JSON("{%s}", text)));
		put_changed(key, stored_json_print(&work, object));
	}
	json_decref(object);
}

static void put_node(const char *name, const char *conditions, const char *spec)
{
	hub_put(TEXT(BERLIN "minions/%s", name), JSON("{'apiVersion':'v1','kind':'Node','metadata':"
						      "{'name':'%s','labels':{'id':'%s'}},"
						      "'spec':{%s},'status':{'conditions':[%s]}}",
						      name, name, spec, conditions));
}

static bool mentions(struct bytes value, const char *text)
{
	return strstr((const char *)value.data, (const char *)JSON("%s", text).data);
}

/* The holders, or other objects of theirs, that contain the text. */
static struct range_result find(const char *resource, const char *text)
{
	struct range_result found = {.kvs = workspace_array(&work, hub.count, sizeof(struct kv))};
	const char *prefix = TEXT(BERLIN "%s/shop/" HOLDER_PREFIX, resource);

	for (size_t i = 0; i < hub.count; i++)
		if (key_starts_with(hub.kvs[i].key, prefix) && mentions(hub.kvs[i].value, text))
			found.kvs[found.kv_count++] = hub.kvs[i];
	return found;
}

static size_t holders(const char *text)
{
	return find("daemonsets", text).kv_count;
}

static void put_pod(struct bytes holder, char node, const char *text)
{
	const char *name = field_of(holder, "metadata.name");

	put_changed(TEXT(BERLIN "pods/shop/%s-%c", name, node),
		    object_of("Pod", SITE_UID, TEXT("'generateName':'%s',", name),
			      TEXT("'spec':{'nodeName':'%c'},'status':{%s}", node, text)));
}

static void run_holders(void)
{
	struct range_result found = find("pods", "");
	const char *failure = TEXT("'phase':'Pending','containerStatuses':[{'image':'%s','state':{"
				   "'waiting':{'reason':'ErrImagePull'}}}]",
				   missing);

	for (size_t i = 0; i < found.kv_count; i++)
		if (!holders(field_of(found.kvs[i].value, "metadata.generateName")))
			hub_put((const char *)found.kvs[i].key.data, NO_OBJECT);
	found = find("daemonsets", "");
	for (size_t i = 0; i < found.kv_count; i++)
		for (const char *node = nodes; *node; node++) {
			put_status((const char *)found.kvs[i].key.data, "'numberReady':1");
			put_pod(found.kvs[i].value, *node,
				*node == 'b' && mentions(found.kvs[i].value, missing)
					? failure
					: "'phase':'Running'");
		}
}

static bool runs(const char *image)
{
	return mentions(hub_get(BERLIN WEB), TEXT("'image':'%s'", image));
}

static void pass(int seconds)
{
	for (; seconds; seconds--) {
		hub_run(1);
		if (hub.disconnected)
			continue;
		run_holders();
		put_status(BERLIN WEB, TEXT("'observedGeneration':99,'updatedReplicas':1,"
					    "'availableReplicas':%d",
					    !runs("crashes")));
		put_status(BERLIN "jobs/shop/hook",
			   "'conditions':[{'status':'True','type':'Complete'}]");
	}
}

/* --- the operator ----------------------------------------------------------------------------- */

static void put_web(const char *image, const char *metadata, const char *pod)
{
	hub_put(FLEET_OBJECTS WEB,
		object_of("Deployment", FLEET_UID, metadata,
			  TEXT("'spec':{'template':{'spec':{'containers':[{'image':'%s'}]%s}}}",
			       image, pod)));
}

static void release(const char *image, const char *pod)
{
	put_web(image, "", pod);
	pass(2 * SETTLE_S);
}

static void set_images(const char *fields)
{
	put_placement("shop", fields ? TEXT(IMAGES, fields) : "'siteSelector':{}");
	pass(SETTLE_S);
}

static void put_secret(const char *data)
{
	hub_put(FLEET_OBJECTS "secrets/shop/pull",
		object_of("Secret", FLEET_UID, "", TEXT("'data':{'k':'%s'}", data)));
}

static void put_hook(const char *image)
{
	hub_put(FLEET_OBJECTS "secrets/shop/sh.helm.release.v1.app.v1",
		object_of("Secret", FLEET_UID, "'labels':{'name':'app','owner':'helm'},",
			  "'type':'helm.sh/release.v1'"));
	hub_put(FLEET_OBJECTS "jobs/shop/hook",
		JSON("{'apiVersion':'batch/v1','kind':'Job','metadata':{'annotations':{'helm.sh/"
		     "hook':"
		     "'pre-upgrade','kedge.dev/hook':'upgrade app hook'},'name':'hook','uid':'%s'},"
		     "'spec':{'template':{'spec':{'containers':[{'image':'%s'}]}}}}",
		     new_uid(), image));
}

#define assert_site(text) assert_contains(site_summary("berlin"), text)
#define assert_problem(text) assert_contains(json_at(placement_object(), "status.problems"), text)

static struct bytes placement_object(void)
{
	return workspace_format(&work, "{\"apiVersion\":\"v1\",\"kind\":\"P\",%s",
				hub_get(SHOP).data + 1);
}

static int begin_empty(void **state)
{
	(void)state;
	workspace_fini(&work);
	workspace_init(&work);
	begin();
	hub_put(FLEET_OBJECTS "kedge.dev/sites/oslo", NO_OBJECT);
	put_placement("shop", TEXT(IMAGES, ""));
	put_node("a", READY, "");
	put_node("b", READY, "");
	missing = "app:2";
	nodes = "ab";
	return 0;
}

static int begin_running(void **state)
{
	begin_empty(state);
	release("app:1", "");
	return strcmp(status("phase"), "Complete") != 0 || holders("app:1") != 1;
}

/* --- the tests -------------------------------------------------------------------------------- */

static void a_failed_download_keeps_the_release_and_recovers(void **state)
{
	int64_t revision;

	(void)state;
	release("app:2", "");
	pass(SETTLE_S); /* beyond the progress deadline */
	assert_site("Downloading: ");
	assert_problem("Node b cannot pull the image app:2");
	assert_string_equal(status("phase"), "Progressing");
	assert_string_equal(status("sites.waiting"), "1");
	assert_string_equal(status("sitesDownloading"), "1");
	hub_restart_controller();
	pass(2 * SETTLE_S);
	assert_site("Blocked: ");
	assert_problem("Node b cannot pull the image app:2");
	assert_string_equal(status("phase"), "Halted");
	assert_true(runs("app:1"));
	revision = hub.revision;
	pass(2 * LATE_S);
	assert_int_equal(hub.revision, revision);
	connect_berlin(false);
	assert_site("Away: ");
	connect_berlin(true);
	missing = "nothing";
	pass(SETTLE_S);
	assert_true(runs("app:2"));
	assert_string_equal(status("phase"), "Complete");
}

static void a_long_download_writes_nothing_to_the_site(void **state)
{
	int64_t revision;

	(void)state;
	put_placement("shop", "'siteSelector':{},'images':{}");
	release("app:2", "");
	revision = hub.revision;
	pass(2 * LATE_S);
	assert_int_equal(hub.revision, revision);
}

static void a_revert_or_a_correction_ends_a_blocked_download(void **state)
{
	(void)state;
	for (int i = 0; i < 2; i++) {
		release("app:2", "");
		pass(LATE_S);
		assert_string_equal(status("phase"), "Halted");
		release(i ? "app:3" : "app:1", "");
		assert_string_equal(status("phase"), "Complete");
		assert_int_equal(holders("app:2"), 0);
	}
}

static void the_first_delivery_waits_too(void **state)
{
	(void)state;
	hub_put(FLEET_OBJECTS "namespaces/shop",
		stored_build(&work,
			     &(struct stored_parts){
				     .api_version = "v1",
				     .kind = "Namespace",
				     .name = BYTES_LITERAL("shop"),
				     .uid = BYTES_LITERAL(FLEET_UID),
				     .metadata = stored_map_entry(&work, METADATA_LABELS, "team",
								  BYTES_LITERAL("x")),
				     .fields = MESSAGE(2, STRING(1, "kubernetes"))}));
	release("app:2", "");
	assert_true(hub_get(BERLIN "namespaces/shop").size);
	assert_string_equal(setting_at(BERLIN), "");
	release("app:1", "");
	assert_site("Ready: ");
	assert_string_equal(field_of(hub_get(BERLIN "namespaces/shop"), "metadata.labels.team"),
			    "x");
	assert_string_equal(status("sitesWithReplacedChanges"), "0");
	assert_int_equal(holders(""), 1);
}

static void the_previous_good_images_stay_for_a_rollback(void **state)
{
	(void)state;
	release("app:3", "");
	release("crashes", "");
	release("app:4", "");
	put_setting(FLEET_OBJECTS, "a", "2");
	pass(SETTLE_S);
	assert_int_equal(holders(""), 2);
	nodes = ""; /* No new holder would start. */
	release("app:3", "");
	assert_true(runs("app:3"));
	hub_put(FLEET_OBJECTS WEB, NO_OBJECT);
	pass(SETTLE_S);
	assert_true(approve());
	pass(SETTLE_S);
	assert_int_equal(holders(""), 0);
}

static void a_dead_node_is_named_and_does_not_block(void **state)
{
	(void)state;
	put_node("a", DEAD, "");
	put_node("b", DEAD, "");
	nodes = "";
	release("app:3", "");
	assert_problem("No node is ready");
	put_node("a", READY, "");
	nodes = "a";
	pass(SETTLE_S);
	assert_string_equal(status("phase"), "Complete");
	assert_problem("Node b is not ready");
	put_node("b", READY, "");
	nodes = "ab";
	pass(SETTLE_S);
	assert_string_equal(json_at(placement_object(), "status.problems"), "[]");
}

static void only_the_nodes_of_a_workload_count(void **state)
{
	(void)state;
	nodes = "a";
	release("app:3", ",'nodeSelector':{'id':'a'}");
	assert_true(runs("app:3") && holders("'nodeSelector':{'id':'a'}"));
	release("app:4",
		",'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':"
		"{'nodeSelectorTerms':[{'matchExpressions':[{'key':'id','operator':'NotIn','values'"
		":['b']}]}]}}}");
	assert_true(runs("app:4"));
	put_node("b", READY, "'taints':[{'key':'gpu','effect':'NoSchedule'}]");
	release("app:5", "");
	release("app:6", ",'tolerations':[{'key':'gpu'}]");
	assert_site("Node b has not reported the image app:6");
	put_node("b", READY,
		 "'taints':[{'key':'node.kubernetes.io/unreachable','effect':'NoSchedule'}]");
	pass(SETTLE_S);
	assert_true(runs("app:5"));
}

static void disk_pressure_stops_only_new_images(void **state)
{
	(void)state;
	nodes = "a";
	put_pod(find("daemonsets", "").kvs->value, 'b', "'phase':'Failed','reason':'Evicted'");
	pass(2);
	assert_problem("Node b has stopped the holder of app:1: Evicted");
	put_node("b", FULL, "");
	put_setting(FLEET_OBJECTS, "a", "2");
	pass(SETTLE_S);
	assert_string_equal(setting_at(BERLIN), "2");
	release("app:3", "");
	pass(LATE_S);
	assert_site("Blocked: ");
	assert_problem("Node b has DiskPressure");
	assert_int_equal(holders("app:3"), 0);
	put_node("b", READY, "");
	nodes = "ab";
	pass(SETTLE_S);
	assert_true(runs("app:3"));
}

static void a_bad_helper_is_named_and_removes_no_holder(void **state)
{
	(void)state;
	nodes = "";
	set_images(",'helper':'empty'");
	put_pod(find("daemonsets", "'empty'").kvs->value, 'a',
		"'initContainerStatuses':[{'image':'empty','state':{'terminated':{'exitCode':128}}}"
		"]");
	pass(LATE_S);
	assert_problem("Node a cannot run BusyBox in the image empty");
	assert_int_equal(holders("app:1"), 2);
	nodes = "ab";
	set_images(",'helper':'other'");
	assert_string_equal(status("phase"), "Complete");
	assert_int_equal(holders(""), 1);
	set_images(",'helper':''");
	assert_string_equal(status("phase"), "Invalid");
	assert_int_equal(holders(""), 1);
}

static void a_download_uses_a_copy_of_the_new_pull_secret(void **state)
{
	(void)state;
	put_secret("b2xk");
	release("app:3", PULL_SECRET);
	put_secret("bmV3");
	release("app:2", PULL_SECRET);
	assert_string_equal(field_of(hub_get(BERLIN "secrets/shop/pull"), "data.k"), "b2xk");
	assert_int_equal(find("secrets", "bmV3").kv_count, 1);
	assert_int_equal(holders(field_of(find("secrets", "").kvs->value, "metadata.name")), 2);
	nodes = "";
	release("app:3", PULL_SECRET);
	assert_site("Downloading: "); /* Each kubelet must see the new credentials. */
	nodes = "ab";
	release("app:4", "");
	assert_int_equal(find("secrets", "").kv_count, 1);
	release("app:5", "");
	assert_int_equal(find("secrets", "").kv_count, 0);
}

static void a_site_that_encrypts_secrets_gets_no_copy(void **state)
{
	(void)state;
	put_secret("b2xk");
	pass(SETTLE_S);
	hub_put(BERLIN "secrets/default/x", BYTES_LITERAL("k8s:enc:aescbc:v1:"));
	release("app:3", PULL_SECRET);
	assert_problem("encrypts Secrets");
	assert_int_equal(find("secrets", "").kv_count, 0);
}

static void holders_follow_templates_accounts_and_limits(void **state)
{
	(void)state;
	hub_put(FLEET_OBJECTS "cronjobs/shop/night",
		object_of("CronJob", FLEET_UID, "",
			  "'spec':{'jobTemplate':{'spec':{'template':{'spec':{'serviceAccountName':"
			  "'own',"
			  "'containers':[{'image':'night','imagePullPolicy':'Never'}]}}}}}"));
	release("app:1", ",'initContainers':[{'image':'prepare'}],"
			 "'volumes':[{'emptyDir':{}},{'image':{'reference':'model'}}]");
	assert_true(holders("'image':'model'") && !holders("'image':''"));
	assert_true(holders("'night','imagePullPolicy':'Never'") && holders("prepare"));
	assert_true(holders("'postStart':{'exec':{'command':['/kedge-images/busybox','sync'"));
	hub_put(BERLIN "serviceaccounts/shop/own",
		object_of("ServiceAccount", SITE_UID, "", "'imagePullSecrets':[{'name':'local'}]"));
	pass(SETTLE_S);
	assert_int_equal(holders("'local'"), 1);
	hub_put(BERLIN "limitranges/shop/x",
		object_of("LimitRange", SITE_UID, "",
			  "'spec':{'limits':[{'min':{'memory':'1Gi'},'max':{'cpu':'50m'}}]}"));
	set_images(",'also':['postgres']");
	assert_true(mentions(find("daemonsets", "postgres").kvs->value, "'local'"));
	assert_true(holders(
		"{'limits':{'cpu':'50m','memory':'1Gi'},'requests':{'cpu':'1m','memory':'1Gi'}}"));
}

static void too_many_holders_block_the_site(void **state)
{
	(void)state;
	for (int i = 0; i < 16; i++)
		hub_put(TEXT(FLEET_OBJECTS "pods/shop/%d", i),
			object_of(
				"Pod", FLEET_UID, "",
				TEXT("'spec':{'containers':[{'image':'x'}],'nodeName':'%d'}", i)));
	pass(SETTLE_S);
	assert_site("Blocked: ");
	assert_int_equal(holders(""), 1);
}

static void an_image_from_a_site_value_is_downloaded_first(void **state)
{
	(void)state;
	put_site("berlin", "'annotations':{'values.kedge.dev/IMAGE':'app:3'}", "twin");
	put_web("placeholder",
		"'annotations':{'kedge.dev/site-fields':"
		"'{\\'/spec/template/spec/containers/0/image\\':\\'IMAGE\\'}'},",
		"");
	pass(2 * SETTLE_S);
	put_site("berlin", "'annotations':{'values.kedge.dev/IMAGE':'app:2'}", "twin");
	pass(2 * LATE_S);
	assert_true(runs("app:3") && !holders("placeholder"));
	assert_site("Blocked: ");
	put_site("berlin", "'annotations':{'values.kedge.dev/IMAGE':'app:4'}", "twin");
	pass(2 * SETTLE_S);
	assert_true(runs("app:4") && holders("app:3") && !holders("app:2"));
}

static void a_hook_waits_for_its_image_and_displaces_none(void **state)
{
	(void)state;
	release("app:3", "");
	put_hook("app:2");
	pass(2 * SETTLE_S);
	put_setting(FLEET_OBJECTS, "a", "2"); /* The next revision finds the holder in place. */
	pass(SETTLE_S);
	assert_false(hub_get(BERLIN "jobs/shop/hook").size);
	missing = "nothing";
	pass(2 * SETTLE_S);
	assert_string_equal(status("phase"), "Complete");
	assert_true(hub_get(BERLIN "jobs/shop/hook").size);
	assert_true(holders("app:1") && holders("app:3") && !holders("app:2"));
}

static void a_missed_hook_waits_for_the_images_of_the_release(void **state)
{
	(void)state;
	put_placement("shop", TEXT(IMAGES ",'stages':[{'name':'all','minReady':0}]", ""));
	connect_berlin(false);
	put_hook("migrate");
	pass(SETTLE_S);
	hub_put(FLEET_OBJECTS "jobs/shop/hook", NO_OBJECT);
	release("app:2", "");
	connect_berlin(true);
	for (int i = 0; i < 2; i++) {
		missing = i ? "migrate" : "app:2";
		run_holders();
		pass(SETTLE_S);
		assert_problem(missing);
		assert_false(hub_get(BERLIN "jobs/shop/hook").size);
	}
	missing = "nothing";
	pass(2 * SETTLE_S);
	assert_true(runs("app:2") && holders("app:1") && holders("") == 2);
}

static void the_daemon_set_decides_without_pods_or_nodes(void **state)
{
	(void)state;
	nodes = "";
	for (int i = 3; i < 5; i++) {
		const char *image = TEXT("app:%d", i);

		release(image, "");
		for (int ready = 1; ready <= 2; ready++) {
			put_status((const char *)find("daemonsets", image).kvs->key.data,
				   TEXT("'observedGeneration':1,'desiredNumberScheduled':2,'"
					"updatedNumberScheduled':2,"
					"'numberReady':%d,'numberAvailable':%d",
					ready, ready));
			pass(SETTLE_S);
			assert_int_equal(runs(image), ready == 2);
		}
		hub_put(BERLIN "minions/a", NO_OBJECT);
		hub_put(BERLIN "minions/b", NO_OBJECT);
	}
}

static void the_setting_changes_no_revision(void **state)
{
	const char *revision = status("revision");
	int64_t written = hub_find(BYTES_LITERAL(BERLIN WEB)).mod_revision;

	(void)state;
	put_placement("shop", "'siteSelector':{},'paused':true");
	pass(SETTLE_S);
	assert_int_equal(holders(""), 1);
	set_images(NULL);
	assert_int_equal(holders(""), 0);
	set_images("");
	hub_put((const char *)find("daemonsets", "").kvs->key.data, NO_OBJECT);
	pass(SETTLE_S);
	assert_int_equal(holders(""), 1);
	assert_string_equal(status("revision"), revision);
	assert_int_equal(hub_find(BYTES_LITERAL(BERLIN WEB)).mod_revision, written);
	release("app:2", "");
	pass(LATE_S);
	set_images(NULL);
	assert_true(runs("app:2") && !holders(""));
}

static void only_a_removal_deletes_the_holders_of_a_placement(void **state)
{
	(void)state;
	hub_put(FLEET_OBJECTS "configmaps/shop/team",
		config_map(FLEET_UID, "'labels':{'kedge.dev/placement':'team'},", ""));
	put_placement("team", TEXT(IMAGES, ",'also':['app:1']"));
	hub_put(SHOP, NO_OBJECT);
	pass(2 * SETTLE_S);
	assert_int_equal(holders("app:1"), 2);
	assert_true(request("berlin", REQUEST_REMOVE));
	for (int i = 0; i < SETTLE_S; i++) {
		pass(1);
		assert_int_equal(holders("'team'"), 1);
	}
	assert_true(!runs("app:1") && holders("") == 1);
}

static void the_status_warns_of_pods_that_need_a_registry(void **state)
{
	(void)state;
	assert_string_equal(status("imageWarning"), "");
	release("app:1", ",'initContainers':[{'image':'tool','imagePullPolicy':'Always'}]");
	assert_contains(status("imageWarning"), "tool has the imagePullPolicy Always");
	set_images(NULL);
	assert_contains(status("imageWarning"), "spec.images");
	hub_put(BERLIN "minions/b", NO_OBJECT);
	pass(2);
	assert_string_equal(status("imageWarning"), "");
}

static void a_rollback_does_not_wait_for_a_full_node(void **state)
{
	(void)state;
	release("app:3", "");
	nodes = "a";
	put_pod(find("daemonsets", "app:1").kvs->value, 'b', "'phase':'Failed'");
	put_node("b", FULL, "");
	release("app:1", "");
	assert_true(runs("app:1"));
	assert_problem("Node b has DiskPressure");
}

static void the_running_images_are_held_if_the_setting_comes_with_a_release(void **state)
{
	(void)state;
	set_images(NULL);
	nodes = "a";
	put_placement("shop", TEXT(IMAGES, ""));
	release("app:3", "");
	assert_true(runs("app:1") && holders("app:1"));
	missing = "app:1";
	nodes = "ab";
	pass(SETTLE_S);
	assert_true(runs("app:3") && holders("app:1"));
}

static void a_deleted_holder_does_not_extend_the_deadline(void **state)
{
	(void)state;
	release("app:2", "");
	for (int i = 0; i < 3; i++) {
		hub_put((const char *)find("daemonsets", "app:2").kvs->key.data, NO_OBJECT);
		pass(SETTLE_S);
	}
	assert_string_equal(status("phase"), "Halted");
}

static void the_download_of_an_earlier_revision_halts_nothing(void **state)
{
	(void)state;
	put_placement(
		"shop",
		TEXT(IMAGES ",'stages':[{'name':'all','minReady':0,'approval':'Manual'}]", ""));
	connect_berlin(false);
	release("app:2", "");
	assert_true(approve());
	pass(2);
	release("app:3", "");
	connect_berlin(true);
	pass(LATE_S);
	assert_problem("app:2");
	assert_string_equal(status("sitesDownloading"), "0");
	assert_true(approve());
	pass(SETTLE_S);
	assert_true(runs("app:3"));
}

static void images_are_downloaded_before_the_window(void **state)
{
	(void)state;
	close_window();
	release("app:2", "");
	assert_site("Downloading");
	missing = "none";
	pass(LATE_S);
	assert_site("Scheduled");
	assert_true(runs("app:1") && holders("app:2") == 1);
	release("app:1", ",'hostname':'x'");
	assert_site("Scheduled");
	assert_false(mentions(hub_get(BERLIN WEB), "hostname"));
}

static void an_automatic_rollback_waits_for_no_download(void **state)
{
	(void)state;
	put_placement("shop", TEXT(IMAGES ",'onFailure':'RollBack'", ""));
	release("crashes", "");
	missing = "app:1";
	pass(LATE_S);
	assert_site("RolledBack");
	assert_true(runs("app:1") && holders("app:1") == 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_failed_download_keeps_the_release_and_recovers,
				       begin_running),
		cmocka_unit_test_setup(a_long_download_writes_nothing_to_the_site, begin_running),
		cmocka_unit_test_setup(a_revert_or_a_correction_ends_a_blocked_download,
				       begin_running),
		cmocka_unit_test_setup(the_first_delivery_waits_too, begin_empty),
		cmocka_unit_test_setup(the_previous_good_images_stay_for_a_rollback, begin_running),
		cmocka_unit_test_setup(a_dead_node_is_named_and_does_not_block, begin_running),
		cmocka_unit_test_setup(only_the_nodes_of_a_workload_count, begin_running),
		cmocka_unit_test_setup(disk_pressure_stops_only_new_images, begin_running),
		cmocka_unit_test_setup(a_bad_helper_is_named_and_removes_no_holder, begin_running),
		cmocka_unit_test_setup(a_download_uses_a_copy_of_the_new_pull_secret,
				       begin_running),
		cmocka_unit_test_setup(a_site_that_encrypts_secrets_gets_no_copy, begin_running),
		cmocka_unit_test_setup(holders_follow_templates_accounts_and_limits, begin_running),
		cmocka_unit_test_setup(too_many_holders_block_the_site, begin_running),
		cmocka_unit_test_setup(an_image_from_a_site_value_is_downloaded_first,
				       begin_running),
		cmocka_unit_test_setup(a_hook_waits_for_its_image_and_displaces_none,
				       begin_running),
		cmocka_unit_test_setup(a_missed_hook_waits_for_the_images_of_the_release,
				       begin_running),
		cmocka_unit_test_setup(the_daemon_set_decides_without_pods_or_nodes, begin_running),
		cmocka_unit_test_setup(the_setting_changes_no_revision, begin_running),
		cmocka_unit_test_setup(only_a_removal_deletes_the_holders_of_a_placement,
				       begin_running),
		cmocka_unit_test_setup(the_status_warns_of_pods_that_need_a_registry,
				       begin_running),
		cmocka_unit_test_setup(a_rollback_does_not_wait_for_a_full_node, begin_running),
		cmocka_unit_test_setup(
			the_running_images_are_held_if_the_setting_comes_with_a_release,
			begin_running),
		cmocka_unit_test_setup(a_deleted_holder_does_not_extend_the_deadline,
				       begin_running),
		cmocka_unit_test_setup(the_download_of_an_earlier_revision_halts_nothing,
				       begin_running),
		cmocka_unit_test_setup(images_are_downloaded_before_the_window, begin_running),
		cmocka_unit_test_setup(an_automatic_rollback_waits_for_no_download, begin_running),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
