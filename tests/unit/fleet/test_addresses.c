/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of Services stay with them while sites have them. */
#include "sync/fleet/edit/address_pool.h"
#include "sync/fleet/edit/wire_edit.h"
#include "tests/unit/fleet/shop.h"
#include "tests/unit/fleet/wire_objects.h"

#define WEB "services/specs/shop/web"
#define OTHER "services/specs/team/web"
#define PORTS FLEET_OBJECTS "ranges/servicenodeports"
#define IPS FLEET_OBJECTS "ranges/serviceips"

static void put_service(const char *key, int index, const char *owned)
{
	const char *ip = TEXT("10.0.0.%d", index + 1);
	struct bytes port = MESSAGE(1, STRING(2, "TCP"), workspace_number(&work, 3, 80),
				    workspace_number(&work, 5, 30000 + index));

	hub_put(TEXT(FLEET_OBJECTS "%s", key),
		wire_object("v1", "Service", TEXT("{\"f:spec\":{%s}}", owned),
			    MESSAGE(2, port, STRING(3, ip), STRING(18, ip))));
}

static void put_bitmap(const char *key, const char *range, const char *bits)
{
	hub_put(key, wire_object("v1", "RangeAllocation", "{}",
				 WORKSPACE_JOIN(&work, STRING(2, range), STRING(3, bits))));
}

static void put_bitmaps(const char *bits)
{
	put_bitmap(PORTS, "30000-30013", bits);
	put_bitmap(IPS, "10.0.0.0/28", bits);
}

static void assert_index(const char *key, int index)
{
	assert_string_equal(field_of(hub_get(key), "spec.clusterIP"), TEXT("10.0.0.%d", index + 1));
	assert_string_equal(json_at(hub_get(key), "spec.clusterIPs"),
			    TEXT("['10.0.0.%d']", index + 1));
	assert_contains(json_at(hub_get(key), "spec.ports"), TEXT(":%d,", 30000 + index));
}

static int remove_web(void **state)
{
	(void)state;
	begin();
	put_placement("team", "'siteSelector':{}");
	put_bitmaps("\x02");
	put_service(WEB, 1, "");
	assert_string_equal(settle(), "Complete");
	hub_put(FLEET_OBJECTS WEB, NO_OBJECT);
	hub_put(FLEET_OBJECTS SETTINGS, NO_OBJECT);
	assert_string_equal(settle(), "NeedsApproval");
	return 0;
}

static void another_application_gives_up_a_freed_address(void **state)
{
	(void)state;
	put_service(OTHER, 1, "");
	settle();
	assert_index(BERLIN OTHER, 13);
	assert_true(bytes_equal(wire_edit_part(hub_get(PORTS), 3), BYTES_LITERAL("\x20\0")));
	assert_true(bytes_equal(wire_edit_part(hub_get(IPS), 3), BYTES_LITERAL("\x20\0")));
}

static void an_ip_address_object_moves_with_its_service(void **state)
{
	(void)state;
	hub_put(IPS, NO_OBJECT);
	hub_put(FLEET_OBJECTS "servicecidrs/kubernetes",
		object_of("ServiceCIDR", FLEET_UID, "",
			  "'spec':{'cidrs':['fd00::/112','10.0.0.0/28']}"));
	hub_put(FLEET_OBJECTS "ipaddresses/10.0.0.2",
		wire_object("networking.k8s.io/v1", "IPAddress", "{}", NO_OBJECT));
	put_service(OTHER, 1, "");
	settle();
	assert_index(BERLIN OTHER, 13);
	assert_int_equal(hub_get(FLEET_OBJECTS "ipaddresses/10.0.0.2").size, 0);
	assert_string_equal(
		field_of(hub_get(FLEET_OBJECTS "ipaddresses/10.0.0.14"), "metadata.name"),
		"10.0.0.14");
}

static void a_service_gets_its_address_back_from_another(void **state)
{
	(void)state;
	put_bitmaps("\x06");
	put_service(OTHER, 1, "");
	put_service(WEB, 2, "");
	put_setting(FLEET_OBJECTS, "a", "1");
	assert_string_equal(settle(), "Complete");
	assert_index(FLEET_OBJECTS WEB, 1);
	assert_index(FLEET_OBJECTS OTHER, 13);
}

static void a_disconnected_site_keeps_the_address_in_use(void **state)
{
	(void)state;
	hub.disconnected = OSLO;
	assert_true(approve());
	settle();
	hub_restart_controller();
	put_service(OTHER, 1, "");
	settle();
	assert_index(BERLIN OTHER, 13);
}

static void a_delivered_removal_frees_the_address(void **state)
{
	(void)state;
	assert_true(approve());
	settle();
	put_service(OTHER, 1, "");
	settle();
	assert_index(BERLIN OTHER, 1);
}

static void an_address_that_a_client_chose_stays(void **state)
{
	(void)state;
	put_service(OTHER, 1,
		    "\"f:clusterIP\":{},\"f:ports\":{"
		    "\"k:{\\\"port\\\":80,\\\"protocol\\\":\\\"TCP\\\"}\":{\"f:nodePort\":{}}}");
	settle();
	assert_index(FLEET_OBJECTS OTHER, 1);
}

static void a_full_range_does_not_stop_the_release(void **state)
{
	(void)state;
	put_bitmaps("\x3f\xff");
	put_service(OTHER, 1, "");
	settle();
	assert_index(FLEET_OBJECTS OTHER, 1);
	assert_string_equal(field_of(hub_get(FLEET_OBJECTS PLACEMENT_KEYS "team"), "status.phase"),
			    "Halted");
}

static void a_pool_has_only_the_addresses_of_its_range(void **state)
{
	struct address_pool pool = address_pool_of_range(&work, BYTES_LITERAL("fd00::/112"));
	const char *const malformed[] = {"", "9-1", "1-70000", "10.0.0.0/33", "x/8"};
	char last[POOL_ADDRESS_BYTES];

	(void)state;
	address_pool_at(&pool, pool.size - 1, last);
	assert_string_equal(last, "fd00::ffff");
	assert_true(address_pool_has(&pool, "fd00::1"));
	assert_false(address_pool_has(&pool, "fd00::") || address_pool_has(&pool, "fd01::1"));
	for (size_t i = 0; i < sizeof(malformed) / sizeof(*malformed); i++)
		assert_int_equal(address_pool_of_range(&work, bytes_of_string(malformed[i])).size,
				 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(another_application_gives_up_a_freed_address, remove_web),
		cmocka_unit_test_setup(an_ip_address_object_moves_with_its_service, remove_web),
		cmocka_unit_test_setup(a_service_gets_its_address_back_from_another, remove_web),
		cmocka_unit_test_setup(a_disconnected_site_keeps_the_address_in_use, remove_web),
		cmocka_unit_test_setup(a_delivered_removal_frees_the_address, remove_web),
		cmocka_unit_test_setup(an_address_that_a_client_chose_stays, remove_web),
		cmocka_unit_test_setup(a_full_range_does_not_stop_the_release, remove_web),
		cmocka_unit_test(a_pool_has_only_the_addresses_of_its_range),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
