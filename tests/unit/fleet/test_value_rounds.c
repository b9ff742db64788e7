/* SPDX-License-Identifier: Apache-2.0 */
/* test_value_rounds.c - site fields in deliveries, and the rollout of changed values. */
#include "tests/unit/fleet/shop.h"

static void set_host(const char *site, const char *host)
{
	put_site(site,
		 TEXT("'labels':{'name':'%s'},'annotations':{'values.kedge.dev/%s':'%s'}", site,
		      host[0] ? "HOST" : "OTHER", host),
		 "twin");
}

static void begin_with_field(const char *stages)
{
	begin();
	hub_put(FLEET_OBJECTS SETTINGS,
		config_map(FLEET_UID,
			   "'annotations':{'kedge.dev/site-fields':'{\\'/data/v\\':\\'HOST\\'}'},",
			   "'v':'none'"));
	put_placement("shop", TEXT("'siteSelector':{},'stages':[%s]", stages));
	set_host("berlin", "b1");
	set_host("oslo", "o1");
}

static void a_missing_value_blocks_only_its_site(void **state)
{
	(void)state;
	begin_with_field("{'name':'all','maxConcurrent':1}");
	set_host("berlin", "");
	assert_string_equal(settle(), "Complete");
	assert_contains(site_summary("berlin"), "Blocked: " SETTINGS);
	assert_contains(site_summary("berlin"), "HOST");
	assert_string_equal(setting_at(BERLIN), "");
	assert_string_equal(setting_at(OSLO), "o1");
	set_host("berlin", "b1");
	set_host("oslo", "");
	assert_string_equal(settle(), "Complete");
	assert_contains(site_summary("berlin"), "Ready");
	assert_contains(site_summary("oslo"), "Blocked");
	assert_string_equal(setting_at(BERLIN), "b1");
	assert_string_equal(setting_at(OSLO), "o1");
}

static void changed_values_wait_for_the_soak_time_and_the_approval(void **state)
{
	(void)state;
	begin_with_field("{'name':'canary','soak':'30s','siteSelector':{'matchLabels':{'name':'"
			 "berlin'}}},{'name':'rest','approval':'Manual'}");
	hub_run(50);
	assert_true(approve());
	assert_string_equal(settle(), "Complete");
	set_host("berlin", "b2");
	set_host("oslo", "o2");
	assert_string_equal(settle(), "Soaking");
	assert_string_equal(setting_at(BERLIN), "b2");
	hub_restart_controller();
	hub_run(40);
	assert_string_equal(settle(), "NeedsApproval");
	assert_string_equal(setting_at(OSLO), "o1");
	assert_true(approve());
	assert_string_equal(settle(), "Complete");
	assert_string_equal(setting_at(OSLO), "o2");
	assert_string_equal(status("sites.ready"), "2");
	assert_string_equal(status("sitesWithReplacedChanges"), "0");
}

static void a_new_revision_keeps_a_local_change_of_an_object_with_fields(void **state)
{
	struct bytes value;

	(void)state;
	begin_with_field("");
	settle();
	value = WORKSPACE_JOIN(&work, hub_get(OSLO SETTINGS));
	strstr((char *)value.data, "\"v\":\"o1")[strlen("\"v\":\"")] = 'x';
	hub_put(OSLO SETTINGS, value);
	put_setting(FLEET_OBJECTS, "b", "2");
	assert_string_equal(settle(), "Complete");
	assert_string_equal(setting_at(OSLO), "x1");
	assert_contains(site_summary("oslo"), "Modified");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_missing_value_blocks_only_its_site),
		cmocka_unit_test(changed_values_wait_for_the_soak_time_and_the_approval),
		cmocka_unit_test(a_new_revision_keeps_a_local_change_of_an_object_with_fields),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
