/* SPDX-License-Identifier: Apache-2.0 */
/* test_controller.c - the fleet controller and its commands, on a store in memory. */
#include "tests/unit/fleet/shop.h"

static void begin_delivered(void)
{
	begin();
	assert_string_equal(settle(), "Complete");
	assert_string_equal(status("sites.ready"), "2");
}

static json_t *replaced_problem(struct fleet_controller *command, const char *name, char *message)
{
	json_decref(fleet_report_replaced(command, name, message));
	return json_pack("{ss}", "message", message);
}

/* berlin is blocked and has no objects, also for a new controller, and oslo is not affected. */
static void assert_only_berlin_is_blocked(const char *why)
{
	for (int i = 0; i < 2; i++) {
		assert_string_equal(settle(), "Complete");
		assert_string_equal(status("sites.blocked"), "1");
		hub_restart_controller();
	}
	assert_contains(site_summary("berlin"), "Blocked: ");
	assert_contains(site_summary("berlin"), why);
	assert_string_equal(setting_at(BERLIN), "");
	assert_string_equal(setting_at(OSLO), "1");
}

static struct bytes too_large(void)
{
	return workspace_format(&work, "%*s", HUB_READ_BYTES_MAX + 1, "");
}

static void a_second_controller_finds_nothing_to_write(void **state)
{
	int64_t revision;

	(void)state;
	begin_delivered();
	assert_string_equal(field_of(hub_get(OSLO "configmaps/shop/site"), "data.SITE_NAME"),
			    "oslo");
	revision = hub.revision;
	hub_restart_controller();
	hub_run(70);
	assert_int_equal(hub.revision, revision);
}

static void a_site_that_does_not_answer_gets_no_objects(void **state)
{
	(void)state;
	begin();
	put_site("silent", "", "twin");
	assert_string_equal(settle(), "Progressing");
	hub_run(RECEIPT_FRESH_MS / 1000);
	assert_string_equal(status("phase"), "Complete");
	assert_contains(site_summary("silent"), "Away: ");
	assert_string_equal(setting_at(FLEET_TWINS "silent/registry/"), "");
}

static void a_partial_twin_is_not_ready_and_gets_no_objects(void **state)
{
	(void)state;
	begin_delivered();
	put_berlin("'state':'CatchingUp','partialTwin':true");
	settle();
	assert_string_equal(status("sites.ready"), "1");
	put_setting(FLEET_OBJECTS, "a", "2");
	assert_string_equal(settle(), "Progressing");
	assert_string_equal(setting_at(OSLO), "2");
	assert_string_equal(setting_at(BERLIN), "1");
	put_berlin("'state':'Stalled','linkedSince':'x','partialTwin':true");
	assert_string_equal(settle(), "Complete");
	put_berlin("'state':'InSync'");
	settle();
	assert_string_equal(setting_at(BERLIN), "2");
	assert_string_equal(status("sites.ready"), "2");
}

/* The profile no longer exists, but stored Site objects can have it. */
static void a_shared_site_is_not_selected(void **state)
{
	(void)state;
	begin();
	put_site("old", "", "shared");
	settle();
	assert_string_equal(status("sites.selected"), "2");
}

static void a_replaced_local_change_is_reported_and_can_be_recovered(void **state)
{
	(void)state;
	begin_delivered();
	put_setting(BERLIN, "a", "emergency");
	settle();
	assert_string_equal(status("sites.modified"), "1");
	put_setting(FLEET_OBJECTS, "a", "2");
	settle();
	assert_string_equal(setting_at(BERLIN), "2");
	assert_string_equal(status("sitesWithReplacedChanges"), "1");
	assert_contains((const char *)report("berlin", fleet_report_replaced).data, "emergency");
	assert_string_equal(field_of(report("berlin", replaced_problem), "message"), "");
	hub_put(FLEET_REPLACED "shop/berlin/0/secrets/shop/pin", BYTES_LITERAL("k8s:enc:aescbc:"));
	assert_contains(field_of(report("berlin", replaced_problem), "message"), "shop/pin");
}

static void deleting_many_objects_needs_approval(void **state)
{
	(void)state;
	begin_delivered();
	assert_false(approve());
	hub_put(FLEET_OBJECTS SETTINGS, NO_OBJECT);
	assert_string_equal(settle(), "NeedsApproval");
	assert_string_equal(setting_at(BERLIN), "1");
	assert_true(approve());
	assert_string_equal(settle(), "Complete");
	assert_string_equal(setting_at(BERLIN), "");
}

static void put_service(const char *cluster_ip, int port)
{
	hub_put(FLEET_OBJECTS "services/specs/shop/x",
		object_of(
			"Service", FLEET_UID, "",
			TEXT("'spec':{'clusterIP':'%s','ports':[{'port':%d}]}", cluster_ip, port)));
}

static void a_new_cluster_ip_needs_approval(void **state)
{
	const char *delivered = BERLIN "services/specs/shop/x";

	(void)state;
	begin_delivered();
	for (int i = 0; i < 4; i++)
		put_setting(FLEET_OBJECTS, TEXT("other-%d", i), "1");
	put_service("10.96.0.130", 80);
	assert_string_equal(settle(), "Complete");
	put_service("10.96.0.130", 81);
	assert_string_equal(settle(), "Complete");
	put_service("10.96.0.131", 81);
	assert_string_equal(settle(), "NeedsApproval");
	assert_string_equal(field_of(hub_get(delivered), "spec.clusterIP"), "10.96.0.130");
	assert_true(approve());
	assert_string_equal(settle(), "Complete");
	assert_string_equal(field_of(hub_get(delivered), "spec.clusterIP"), "10.96.0.131");
}

static void a_release_after_an_unreadable_revision_needs_approval(void **state)
{
	(void)state;
	begin_delivered();
	hub_put(TEXT(FLEET_REVISIONS "shop/%s/0000", status("revision")), BYTES_LITERAL("corrupt"));
	hub_restart_controller();
	hub_put(FLEET_OBJECTS SETTINGS, NO_OBJECT);
	assert_string_equal(settle(), "NeedsApproval");
}

static void only_a_request_removes_objects_from_an_unselected_site(void **state)
{
	(void)state;
	begin_delivered();
	assert_false(request("berlin", REQUEST_REMOVE));
	put_placement("shop", "'siteSelector':{'matchLabels':{'no':'site'}}");
	assert_string_equal(settle(), "NeedsSites");
	hub_put(SHOP, NO_OBJECT);
	hub_run(70);
	assert_string_equal(setting_at(BERLIN), "1");
	assert_true(request("berlin", REQUEST_REMOVE));
	settle();
	assert_string_equal(setting_at(BERLIN), "");
	assert_string_equal(setting_at(OSLO), "1");
}

static void selecting_a_site_again_cancels_its_removal(void **state)
{
	const char *nothing = "'siteSelector':{'matchLabels':{'no':'site'}}";

	(void)state;
	begin_delivered();
	put_placement("shop", nothing);
	assert_true(request("berlin", REQUEST_REMOVE));
	put_placement("shop", "'siteSelector':{}");
	assert_string_equal(settle(), "Complete");
	put_placement("shop", nothing);
	hub_run(70);
	assert_string_equal(setting_at(BERLIN), "1");
}

static void an_invalid_placement_changes_no_site(void **state)
{
	(void)state;
	begin_delivered();
	put_placement("shop", "'siteSelector':{},'existing':'Merge'");
	put_setting(FLEET_OBJECTS, "a", "2");
	assert_string_equal(settle(), "Invalid");
	assert_string_equal(setting_at(BERLIN), "1");
	assert_false(request("berlin", REQUEST_REMOVE));
}

static void an_object_that_cannot_be_delivered_is_refused_by_name(void **state)
{
	const struct {
		const char *key, *why;
		struct bytes value;
	} cases[] = {
		{"secrets/shop/s", "is encrypted", BYTES_LITERAL("k8s:enc:aescbc:v1:key:0123")},
		{"configmaps/shop/site", "has the name", config_map(FLEET_UID, "", "")},
		{"configmaps/shop/d", "has ownerReferences",
		 config_map(FLEET_UID, "'ownerReferences':[{'uid':'1'}],", "")},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		begin();
		hub_put(TEXT(FLEET_OBJECTS "%s", cases[i].key), cases[i].value);
		assert_string_equal(settle(), "Refused");
		assert_contains(status("message"), TEXT("%s %s", cases[i].key, cases[i].why));
		assert_string_equal(setting_at(BERLIN), "");
		/* `kedge fleet status --wait` must not report the refusal after the correction. */
		hub_put(TEXT(FLEET_OBJECTS "%s", cases[i].key), NO_OBJECT);
		assert_contains((const char *)report("", fleet_report_placements).data,
				"\"upToDate\":false");
	}
}

static void an_object_moves_to_another_placement_only_after_the_first_releases_it(void **state)
{
	const char *other = FLEET_OBJECTS PLACEMENT_KEYS "other";

	(void)state;
	begin_delivered();
	put_placement("other", "'siteSelector':{}");
	hub_put(FLEET_OBJECTS SETTINGS,
		config_map(FLEET_UID, "'labels':{'kedge.dev/placement':'other'},", "'v':'1'"));
	assert_string_equal(settle(), "NeedsApproval");
	assert_string_equal(field_of(hub_get(other), "status.phase"), "Conflict");
	assert_true(approve());
	assert_string_equal(settle(), "Complete");
	assert_string_equal(field_of(hub_get(other), "status.phase"), "Progressing");
	assert_string_equal(setting_at(BERLIN), "1");
}

static void a_new_site_gets_an_object_whose_move_is_not_released_yet(void **state)
{
	(void)state;
	begin_delivered();
	hub_put(FLEET_OBJECTS SETTINGS,
		config_map(FLEET_UID, "'labels':{'kedge.dev/placement':'other'},", "'v':'1'"));
	put_site("rome", "", "twin");
	assert_string_equal(settle(), "NeedsApproval");
	assert_string_equal(setting_at(FLEET_TWINS "rome/registry/"), "1");
}

static void an_existing_object_blocks_its_site(void **state)
{
	(void)state;
	begin();
	put_setting(BERLIN, "c", "local");
	assert_only_berlin_is_blocked("configmaps/shop/c already exists");
}

static void an_older_kubernetes_blocks_its_site(void **state)
{
	(void)state;
	begin();
	hub_put(BERLIN "minions/x",
		object_of("Node", SITE_UID, "",
			  "'status':{'nodeInfo':{'kubeletVersion':'v1.36.1'}}"));
	assert_only_berlin_is_blocked("Kubernetes 1.36");
}

static void a_cluster_ip_in_use_blocks_its_site(void **state)
{
	struct bytes service =
		object_of("Service", FLEET_UID, "", "'spec':{'clusterIPs':['10.96.0.130']}");

	(void)state;
	begin();
	hub_put(FLEET_OBJECTS "services/specs/shop/x", service);
	hub_put(BERLIN "services/specs/default/x", service);
	assert_only_berlin_is_blocked("cluster IP 10.96.0.130");
}

static void a_site_that_encrypts_gets_secrets_only_with_consent(void **state)
{
	(void)state;
	begin();
	hub_put(FLEET_OBJECTS "secrets/shop/x",
		object_of("Secret", FLEET_UID, "", "'type':'Opaque'"));
	hub_put(BERLIN "secrets/default/s", BYTES_LITERAL("k8s:enc:aescbc:v1:key:0123"));
	assert_only_berlin_is_blocked("encrypts Secrets");
	put_site("berlin", "'annotations':{'" UNENCRYPTED_ANNOTATION "':'allow'}", "twin");
	settle();
	assert_string_equal(status("sites.ready"), "2");
}

static void replica_sets_that_are_too_large_to_read_block_only_their_site(void **state)
{
	(void)state;
	begin();
	hub_put(BERLIN RECEIPT_KEYS "large", too_large());
	assert_only_berlin_is_blocked("too large ReplicaSets");
}

static void replica_sets_that_hide_the_receipt_block_only_their_site(void **state)
{
	(void)state;
	begin();
	for (int i = 0; i <= 1000; i++)
		hub_put(TEXT(BERLIN RECEIPT_KEYS "a%d", i), BYTES_LITERAL("x"));
	assert_only_berlin_is_blocked("too many");
}

static void nodes_that_are_too_large_to_read_block_only_their_site(void **state)
{
	(void)state;
	begin();
	hub_put(BERLIN "minions/x", too_large());
	assert_only_berlin_is_blocked("too large");
}

static void a_delivered_object_that_grows_too_large_stops_no_other_site(void **state)
{
	(void)state;
	begin_delivered();
	hub_put(BERLIN "configmaps/shop/b", too_large());
	put_setting(FLEET_OBJECTS, "a", "2");
	settle();
	assert_string_equal(setting_at(OSLO), "2");
	hub.now_ms += 600000; /* the progress deadline */
	settle();
	assert_contains((const char *)hub_get(SHOP).data, "too large to read");
}

static void delivery_pauses_while_the_hub_is_full_and_then_resumes(void **state)
{
	(void)state;
	begin();
	for (int steps = 0; !hub_get(BERLIN SETTINGS).size; steps++) {
		assert_true(steps < HUB_STEPS_MAX);
		if (hub_get(BERLIN RECEIPT_KEYS "shop").size)
			hub_answer(hub_find(BYTES_LITERAL(BERLIN RECEIPT_KEYS "shop")));
		hub.now_ms += hub_step() ? 0 : 1000;
	}
	hub.is_full = true;
	hub_run(700); /* longer than the progress deadline */
	assert_int_equal(hub_get(BERLIN "configmaps/shop/c").size, 0);
	hub.is_full = false;
	assert_string_equal(settle(), "Complete");
	assert_string_equal(status("sites.ready"), "2");
}

static void a_namespace_that_the_hub_does_not_replicate_blocks_its_site(void **state)
{
	(void)state;
	begin();
	put_berlin("'state':'InSync','namespaces':'kedge-system,team-*'");
	assert_only_berlin_is_blocked("the namespace shop");
	put_berlin("'state':'InSync','namespaces':'shop'");
	assert_only_berlin_is_blocked("the namespace kedge-system");
	put_berlin("'state':'InSync','namespaces':'kedge-system,sh*'");
	settle();
	assert_string_equal(status("sites.ready"), "2");
}

static void a_site_is_no_longer_ready_when_its_namespace_is_excluded(void **state)
{
	(void)state;
	begin_delivered();
	put_berlin("'state':'InSync','namespaces':'kedge-system'");
	settle();
	assert_string_equal(status("sites.blocked"), "1");
	put_berlin("'state':'Away','namespaces':'kedge-system'");
	settle();
	assert_string_equal(status("sites.away"), "1");
}

static void a_namespace_that_the_rule_file_excludes_is_refused(void **state)
{
	struct bytes file =
		BYTES_LITERAL("profile: twin\nnamespaces: [{namespace: lab, flow: up}]");
	char problem[RULES_PROBLEM_BYTES];
	struct rules *built_in = rules;

	(void)state;
	assert_int_equal(rules_parse(file, &rules, problem), ERR_OK);
	begin_delivered();
	hub_put(FLEET_OBJECTS "configmaps/lab/x",
		config_map(FLEET_UID, "'labels':{'kedge.dev/placement':'shop'},", ""));
	assert_string_equal(settle(), "Refused");
	assert_contains(status("message"),
			"configmaps/lab/x is in a namespace that the sync rules");
	rules_free(rules);
	rules = built_in;
	hub_restart_controller();
}

/* berlin misses a deletion that passes, and returns while the next release waits for approval. */
static void return_after_deletion(bool is_undone)
{
	begin_delivered();
	hub.disconnected = BERLIN;
	put_berlin("'state':'Away'");
	hub_put(FLEET_OBJECTS SETTINGS, NO_OBJECT);
	settle();
	assert_true(approve());
	assert_string_equal(settle(), "Complete");
	put_placement("shop", "'siteSelector':{},'stages':[{'name':'all','approval':'Manual'}]");
	put_setting(FLEET_OBJECTS, is_undone ? "a" : "b", "2");
	assert_string_equal(settle(), "NeedsApproval");
	hub.disconnected = NULL;
	put_berlin("'state':'InSync'");
	settle();
}

static void a_returning_site_does_not_get_a_deletion_that_was_undone(void **state)
{
	(void)state;
	return_after_deletion(false);
	assert_string_equal(setting_at(BERLIN), "");
	return_after_deletion(true);
	assert_string_equal(setting_at(BERLIN), "1");
	hub_restart_controller();
	settle();
	assert_string_equal(setting_at(BERLIN), "1");
	assert_true(approve());
	assert_string_equal(settle(), "Complete");
	assert_string_equal(setting_at(BERLIN), "2");
}

/* Each Placement approves that the object leaves it.  "" moves it back to shop. */
static void move_setting(const char *label, const char *value)
{
	struct fleet_controller *command = hub_new_controller("");
	char message[FLEET_MESSAGE_BYTES];

	hub_put(FLEET_OBJECTS SETTINGS, config_map(FLEET_UID, label, TEXT("'v':'%s'", value)));
	settle();
	fleet_approve(command, label[0] ? "shop" : "team", NULL, APPROVE_NEXT, message);
	fleet_controller_free(command);
	settle();
}

static void an_object_can_move_back_with_other_content(void **state)
{
	const char *label = "'labels':{'kedge.dev/placement':'team'},";

	(void)state;
	begin_delivered();
	put_placement("team", "'siteSelector':{}");
	move_setting(label, "1");
	move_setting(label, "2");
	assert_string_equal(setting_at(BERLIN), "2");
	hub_put(OSLO SETTINGS, config_map(SITE_UID, label, "'v':'local'"));
	move_setting("", "1");
	assert_string_equal(setting_at(BERLIN), "1");
	assert_contains(site_summary("berlin"), "Ready: ");
	assert_string_equal(setting_at(OSLO), "local");
	assert_contains(site_summary("oslo"), "Blocked: ");
}

/* The hub holds Secrets that aesgcm or KMS encrypted, so the twin has none. */
static void a_site_whose_secrets_may_be_held_gets_no_secrets(void **state)
{
	struct bytes secret = object_of("Secret", FLEET_UID, "", "'type':'Opaque'");

	(void)state;
	begin();
	hub_put(FLEET_OBJECTS "secrets/shop/x", secret);
	put_berlin("'state':'InSync','held':3");
	assert_only_berlin_is_blocked("aesgcm or KMS");
	hub_put(BERLIN "secrets/default/s", secret);
	settle();
	assert_string_equal(status("sites.ready"), "2");
}

static bool settings_share_a_revision(const char *registry)
{
	return hub_find(JSON("%sconfigmaps/shop/a", registry)).mod_revision ==
	       hub_find(JSON("%sconfigmaps/shop/b", registry)).mod_revision;
}

static void objects_of_one_resource_share_a_transaction(void **state)
{
	(void)state;
	begin();
	hub_put(FLEET_OBJECTS "namespaces/shop",
		object_of("Namespace", FLEET_UID, "", "'spec':{}"));
	put_setting(FLEET_OBJECTS, "0", "1");
	assert_string_equal(settle(), "Complete");
	assert_true(settings_share_a_revision(BERLIN));
}

/* The Site object still shows berlin as connected when the cause of the block ends. */
static void a_site_that_disconnects_after_an_unused_answer_does_not_fail(void **state)
{
	(void)state;
	begin();
	put_setting(BERLIN, "a", "local");
	settle();
	assert_contains(site_summary("berlin"), "Blocked");
	hub.disconnected = BERLIN;
	put_placement("shop", "'siteSelector':{},'existing':'Replace','progressDeadline':'20s'");
	hub_run(60);
	assert_string_equal(setting_at(BERLIN), "local");
	assert_contains(site_summary("berlin"), "Away");
	assert_string_equal(status("phase"), "Complete");
	hub.disconnected = NULL;
	settle();
	assert_string_equal(setting_at(BERLIN), "1");
}

static void put_namespace(const char *registry, const char *annotation)
{
	hub_put(TEXT("%snamespaces/shop", registry),
		object_of("Namespace", FLEET_UID, TEXT("'annotations':{'%s':'x'},", annotation),
			  "'spec':{}"));
}

static void the_metadata_of_a_tool_does_not_update_a_namespace(void **state)
{
	int64_t written;

	(void)state;
	begin();
	put_namespace(BERLIN, "local");
	written = hub_find(JSON(BERLIN "namespaces/shop")).mod_revision;
	put_namespace(FLEET_OBJECTS, "meta.helm.sh/release-name");
	assert_string_equal(settle(), "Complete");
	assert_int_equal(hub_find(JSON(BERLIN "namespaces/shop")).mod_revision, written);
	put_namespace(FLEET_OBJECTS, "team");
	assert_string_equal(settle(), "Complete");
	assert_true(hub_find(JSON(BERLIN "namespaces/shop")).mod_revision > written);
}

static void an_answer_with_a_key_outside_its_range_fails_the_step(void **state)
{
	enum fleet_step step;

	(void)state;
	begin_delivered();
	hub.now_ms += 70000; /* The cleanup of revisions is due. */
	hub.stray_key = BERLIN SETTINGS;
	step = fleet_controller_step(hub.controller);
	hub.stray_key = NULL;
	assert_int_equal(step, FLEET_STEP_FAILED);
	assert_string_equal(settle(), "Complete");
}

static void a_release_follows_a_record_with_the_largest_sequence(void **state)
{
	(void)state;
	begin_delivered();
	hub_put(FLEET_ROLLOUTS "shop",
		JSON("{'current':'%s','sequence':%lld}", status("revision"), (long long)INT64_MAX));
	move_setting("", "2");
	assert_string_equal(setting_at(BERLIN), "2");
}

static void deliveries_wait_while_many_are_on_their_way(void **state)
{
	(void)state;
	begin();
	hub_put(FLEET_OBJECTS "configmaps/shop/b", NO_OBJECT);
	hub_put(FLEET_OBJECTS "configmaps/shop/c", NO_OBJECT);
	for (int i = 0; i < 300; i++)
		put_site(TEXT("s%d", i), "", "twin");
	for (int i = 0;
	     i < SETTLE_S && !hub_get(FLEET_TWINS "s299/registry/" RECEIPT_KEYS "shop").size; i++)
		hub_run(1);
	hub_run(1);
	hub.disconnected = FLEET_TWINS;
	hub_run(2);
	assert_in_range(strtol(status("sites.progressing"), NULL, 10), 256, 299);
	hub.disconnected = NULL;
	assert_string_equal(settle(), "Complete");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(objects_of_one_resource_share_a_transaction),
		cmocka_unit_test(a_second_controller_finds_nothing_to_write),
		cmocka_unit_test(a_site_that_does_not_answer_gets_no_objects),
		cmocka_unit_test(a_partial_twin_is_not_ready_and_gets_no_objects),
		cmocka_unit_test(a_shared_site_is_not_selected),
		cmocka_unit_test(a_site_that_disconnects_after_an_unused_answer_does_not_fail),
		cmocka_unit_test(a_replaced_local_change_is_reported_and_can_be_recovered),
		cmocka_unit_test(deleting_many_objects_needs_approval),
		cmocka_unit_test(a_new_cluster_ip_needs_approval),
		cmocka_unit_test(a_release_after_an_unreadable_revision_needs_approval),
		cmocka_unit_test(only_a_request_removes_objects_from_an_unselected_site),
		cmocka_unit_test(selecting_a_site_again_cancels_its_removal),
		cmocka_unit_test(an_invalid_placement_changes_no_site),
		cmocka_unit_test(an_object_that_cannot_be_delivered_is_refused_by_name),
		cmocka_unit_test(
			an_object_moves_to_another_placement_only_after_the_first_releases_it),
		cmocka_unit_test(a_new_site_gets_an_object_whose_move_is_not_released_yet),
		cmocka_unit_test(an_existing_object_blocks_its_site),
		cmocka_unit_test(an_older_kubernetes_blocks_its_site),
		cmocka_unit_test(a_cluster_ip_in_use_blocks_its_site),
		cmocka_unit_test(a_site_that_encrypts_gets_secrets_only_with_consent),
		cmocka_unit_test(replica_sets_that_are_too_large_to_read_block_only_their_site),
		cmocka_unit_test(replica_sets_that_hide_the_receipt_block_only_their_site),
		cmocka_unit_test(nodes_that_are_too_large_to_read_block_only_their_site),
		cmocka_unit_test(a_delivered_object_that_grows_too_large_stops_no_other_site),
		cmocka_unit_test(delivery_pauses_while_the_hub_is_full_and_then_resumes),
		cmocka_unit_test(a_namespace_that_the_hub_does_not_replicate_blocks_its_site),
		cmocka_unit_test(a_site_is_no_longer_ready_when_its_namespace_is_excluded),
		cmocka_unit_test(a_returning_site_does_not_get_a_deletion_that_was_undone),
		cmocka_unit_test(an_object_can_move_back_with_other_content),
		cmocka_unit_test(a_site_whose_secrets_may_be_held_gets_no_secrets),
		cmocka_unit_test(a_namespace_that_the_rule_file_excludes_is_refused),
		cmocka_unit_test(the_metadata_of_a_tool_does_not_update_a_namespace),
		cmocka_unit_test(an_answer_with_a_key_outside_its_range_fails_the_step),
		cmocka_unit_test(a_release_follows_a_record_with_the_largest_sequence),
		cmocka_unit_test(deliveries_wait_while_many_are_on_their_way),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
