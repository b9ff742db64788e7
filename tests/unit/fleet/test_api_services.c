/* SPDX-License-Identifier: Apache-2.0 */
/* Which APIServices are delivered, and what a site does with them. */
#include "sync/core/engine/review/carrier_copy.h"
#include "sync/core/rules/api_carrier.h"
#include "sync/core/rules/gates.h"
#include "sync/fleet/objects/api_service.h"
#include "tests/unit/fleet/wire_objects.h"

#define METRICS "metrics.k8s.io"

static struct bytes api_service(const char *group, const char *uid)
{
	return JSON("{'kind':'APIService','apiVersion':'apiregistration.k8s.io/v1','metadata':{"
		    "'name':'v1.%s','uid':'%s','annotations':{'a':'\\u0026',"
		    "'kedge.dev/delivered':'true'}},'spec':{'service':{'name':'first'},"
		    "'group':'%s','version':'v1'},'status':{}}",
		    group, uid, group);
}

static struct bytes edited(struct bytes value, const char *from, const char *to)
{
	const char *text = TEXT("%.*s", BYTES_ARGS(value));
	const char *at = strstr(text, (const char *)JSON("%s", from).data);

	assert_non_null(at);
	return JSON("%.*s%s%s", (int)(at - text), text, to, at + strlen(from));
}

/* A second copy must change nothing, or the site would write forever. */
static void copy(struct carrier_pair *pair)
{
	struct carrier_pair again;

	assert_true(carrier_copy(pair, &work.arena));
	again = *pair;
	assert_true(carrier_copy(&again, &work.arena));
	assert_true(bytes_equal(again.carrier, pair->carrier));
	assert_true(bytes_equal(again.service, pair->service));
}

static struct carrier_pair delivered(const char *group, struct bytes existing)
{
	struct carrier_pair pair = {.name = JSON("v1.%s", group),
				    .carrier = api_service(group, FLEET_UID),
				    .service = existing};

	copy(&pair);
	return pair;
}

static void built_in_groups_are_refused_at_the_fleet_and_at_the_site(void **state)
{
	const char *const groups[] = {METRICS, "", "apps", "authorization.k8s.io", "kedge.dev"};
	struct bytes key = BYTES_LITERAL(API_SERVICE_KEYS "v1." METRICS);

	(void)state;
	for (size_t i = 0; i < sizeof(groups) / sizeof(*groups); i++) {
		struct carrier_pair pair = delivered(groups[i], NO_OBJECT);

		assert_int_equal(api_service_is_deliverable(
					 JSON(API_SERVICE_KEYS "v1.%s", groups[i]), pair.carrier),
				 !i);
		assert_int_equal(api_service_is_deliverable(key, pair.carrier), !i);
		assert_int_equal(pair.service.size > 0, !i);
	}
	assert_false(api_service_is_deliverable(
		key, edited(api_service(METRICS, FLEET_UID), "{'name':'first'}", "null")));
}

static void changes_are_copied_in_both_directions(void **state)
{
	struct carrier_pair pair = delivered(METRICS, NO_OBJECT);

	(void)state;
	pair.service = edited(pair.service, "'group'", "'caBundle':'Y2E=','group'");
	copy(&pair);
	pair.service = edited(pair.service, "'status':{}", "'status':{'n':1}");
	pair.carrier = edited(pair.carrier, "first", "second");
	copy(&pair);
	assert_string_equal(field_of(pair.service, "spec.service.name"), "second");
	assert_string_equal(field_of(pair.service, "spec.caBundle"), "Y2E=");
	assert_string_equal(field_of(pair.carrier, "status.n"), "1");
	assert_contains(TEXT("%.*s", BYTES_ARGS(pair.carrier)), "\\u0026");
	pair.carrier = NO_OBJECT;
	copy(&pair);
	assert_int_equal(pair.service.size, 0);
}

/* This one was exported from another site, so it has all annotations. */
static void the_sites_own_is_neither_replaced_nor_deleted(void **state)
{
	struct bytes own = edited(delivered(METRICS, NO_OBJECT).service, FLEET_UID, SITE_UID);
	struct carrier_pair pair = delivered(METRICS, own), freed = pair;

	(void)state;
	assert_contains(json_at(pair.carrier, "status"), "'status':'False'");
	pair.carrier = NO_OBJECT;
	copy(&pair);
	assert_true(bytes_equal(pair.service, own));
	freed.service = NO_OBJECT;
	copy(&freed);
	assert_string_equal(field_of(freed.service, "metadata.uid"), FLEET_UID);
	assert_string_equal(json_at(freed.carrier, "status"), "{}");
}

static void a_finished_deletion_removes_the_carrier(void **state)
{
	struct carrier_pair pair = delivered(METRICS, NO_OBJECT);

	(void)state;
	pair.carrier = edited(pair.carrier, "'uid'", "'deletionTimestamp':'now','uid'");
	copy(&pair);
	assert_string_equal(field_of(pair.service, "metadata.deletionTimestamp"), "now");
	pair.service = NO_OBJECT;
	copy(&pair);
	assert_int_equal(pair.carrier.size + pair.service.size, 0);
}

static void nothing_is_created_without_the_annotation_or_with_encryption(void **state)
{
	struct bytes good = api_service(METRICS, FLEET_UID);
	const struct bytes values[] = {good, edited(good, "true", "no"), JSON("[]"), JSON("{")};

	(void)state;
	for (size_t i = 0; i < sizeof(values) / sizeof(*values); i++) {
		struct carrier_pair pair = {JSON("v1." METRICS), !i, values[i], NO_OBJECT};

		copy(&pair);
		assert_int_equal(pair.service.size, 0);
	}
}

static void a_gate_for_api_services_covers_their_carriers(void **state)
{
	struct bytes kind = BYTES_LITERAL(API_SERVICE_RESOURCE);
	struct gates_keys keys = {.kinds = &kind, .kind_count = 1};
	const struct rules_key key = {.resource = BYTES_LITERAL(API_CARRIER_RESOURCE)};

	(void)state;
	assert_false(gates_allow(&(struct gates){.may_not_write = {&keys, 1}}, &key));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(built_in_groups_are_refused_at_the_fleet_and_at_the_site),
		cmocka_unit_test(changes_are_copied_in_both_directions),
		cmocka_unit_test(the_sites_own_is_neither_replaced_nor_deleted),
		cmocka_unit_test(a_finished_deletion_removes_the_carrier),
		cmocka_unit_test(nothing_is_created_without_the_annotation_or_with_encryption),
		cmocka_unit_test(a_gate_for_api_services_covers_their_carriers),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
