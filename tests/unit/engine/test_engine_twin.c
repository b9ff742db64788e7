/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_twin.c - APIServices in a twin, and the report of objects that do not replicate. */
#include "sync/core/engine/review/review_twin.h"
#include "sync/core/rules/site_secrets.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define SERVICE "/registry/apiregistration.k8s.io/apiservices/v1.a.example"
#define CARRIER "/registry/deliveredapiservices/v1.a.example"
#define SCHEMA "/registry/flowschemas/x"
#define API_SERVICE(uid, service, status)                                                          \
	"{'kind':'APIService','apiVersion':'apiregistration.k8s.io/v1','metadata':{'name':"        \
	"'v1.a.example','uid':'" uid "'},'spec':{'group':'a.example','version':'v1','service':{"   \
	"'name':'" service "'}},'status':{" status "}}"
#define MANAGED(entries)                                                                           \
	"{'kind':'K','apiVersion':'v1','metadata':{'uid':'1','managedFields':[" entries "]}}"

static struct engine_rig rig;
static struct rig_site *const site = &rig.sites[0], *const hub = &rig.sites[1];

static int start(void **state)
{
	(void)state;
	rig_new_twin(&rig, 1, 0);
	rules_set_role(rig.rules, RULES_ROLE_SITE);
	rig_start(hub);
	rig_new_dir(site);
	rig_start(site);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_free(&rig);
	return 0;
}

static void put(struct rig_site *at, const char *key, const char *quoted)
{
	char text[512];

	snprintf(text, sizeof(text), "%s\n", quoted);
	for (char *quote; (quote = strchr(text, '\''));)
		*quote = '"';
	rig_put(at, key, text);
}

/* Lets both sides review, and returns the first reported cause. */
static const char *review(void)
{
	for (int i = 0; i < 4; i++) {
		rig_settle(&rig);
		rig.now_ms += 10000;
		engine_tick(hub->engine);
		engine_tick(site->engine);
	}
	rig_settle(&rig);
	return engine_unreplicated(hub->engine) ? engine_unreplicated(hub->engine)->cause : "";
}

static bool site_has(const char *text)
{
	const char *value = rig_get(site, SERVICE);

	return value && strstr(value, text);
}

static void an_api_service_is_delivered_without_its_status(void **state)
{
	(void)state;
	put(hub, SERVICE, API_SERVICE("1", "first", "'unavailable':1"));
	hub->refused = 1;
	assert_string_equal(review(), "");
	assert_true(site_has("first") && !site_has("unavailable"));
	put(hub, SERVICE, API_SERVICE("2", "second", ""));
	assert_string_equal(review(), "");
	assert_true(site_has("second"));
	rig_delete(hub, SERVICE);
	assert_string_equal(review(), "");
	assert_null(rig_get(site, SERVICE));
}

static void a_write_of_the_status_delivers_nothing(void **state)
{
	(void)state;
	put(hub, SERVICE, API_SERVICE("1", "first", ""));
	review();
	rig_delete(hub, CARRIER);
	put(hub, SERVICE, API_SERVICE("1", "first", "'unavailable':1"));
	assert_string_equal(review(), "not-sent");
	assert_null(rig_get(site, SERVICE));
}

static void a_delivery_waits_for_a_placement_to_end(void **state)
{
	(void)state;
	put(hub, CARRIER, API_SERVICE("9", "placed", ""));
	put(hub, SERVICE, API_SERVICE("1", "first", ""));
	rig_delete(hub, SERVICE);
	review();
	put(hub, SERVICE, API_SERVICE("1", "first", ""));
	assert_string_equal(review(), "placement");
	rig_delete(hub, CARRIER);
	assert_string_equal(review(), "");
	assert_true(site_has("first"));
}

static void a_carrier_that_returns_to_a_deleted_twin_is_kept(void **state)
{
	char carrier[1024];

	(void)state;
	put(hub, SERVICE, API_SERVICE("1", "first", ""));
	review();
	assert_non_null(rig_get(hub, CARRIER));
	snprintf(carrier, sizeof(carrier), "%s", rig_get(hub, CARRIER));
	rig_delete(hub, SERVICE);
	rig_delete(hub, CARRIER);
	rig_put(hub, CARRIER, carrier);
	review();
	assert_true(site_has("first"));
}

static void only_the_writes_of_users_are_reported(void **state)
{
	(void)state;
	put(hub, "/registry/leases/kube-system/apiserver-x", MANAGED(""));
	put(hub, "/registry/configmaps/shop/x", MANAGED(""));
	put(hub, SCHEMA, MANAGED("{'manager':'kube-apiserver'}"));
	put(site, "/registry/leases/kube-node-lease/x", MANAGED(""));
	assert_string_equal(review(), "");
	put(hub, SCHEMA, MANAGED("{'manager':'kube-apiserver'},{'manager':'kubectl'}"));
	assert_string_equal(review(), "rule");
	rig_delete(hub, SCHEMA);
	assert_string_equal(review(), "");
}

static void the_report_is_bounded(void **state)
{
	char key[64];

	(void)state;
	for (int i = 0; i <= UNREPLICATED_MAX; i++) {
		snprintf(key, sizeof(key), "/registry/leases/shop/%d", i);
		put(hub, key, MANAGED(""));
	}
	review();
	assert_int_equal(engine_unreplicated_count(hub->engine), UNREPLICATED_MAX);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, start, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(an_api_service_is_delivered_without_its_status),
		TEST(a_write_of_the_status_delivers_nothing),
		TEST(a_delivery_waits_for_a_placement_to_end),
		TEST(a_carrier_that_returns_to_a_deleted_twin_is_kept),
		TEST(only_the_writes_of_users_are_reported),
		TEST(the_report_is_bounded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
