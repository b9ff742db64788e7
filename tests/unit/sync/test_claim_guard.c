/* SPDX-License-Identifier: Apache-2.0 */
/* A client cannot give a claim an owner that contradicts the stored StatefulSet. */
#include "sync/kube/claim_guard.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SET_KEY "/k0s/statefulsets/shop/my-db"
#define CLAIM_KEY "/k0s/persistentvolumeclaims/shop/data-my-db-12"
#define CLAIM(owners) \
	"{\"kind\":\"PersistentVolumeClaim\",\"apiVersion\":\"v1\",\"metadata\":{\"uid\":\"c\"," \
	"\"name\":\"data-my-db-12\",\"namespace\":\"shop\",\"ownerReferences\":[" owners "]}}"
#define OF_POD(name) CLAIM("{\"kind\":\"Pod\",\"name\":\"" name "\",\"uid\":\"p\"}")
#define OF_SET(group, uid) \
	CLAIM("{\"apiVersion\":\"" group "/v1\",\"kind\":\"StatefulSet\",\"name\":\"my-db\"," \
	      "\"uid\":\"" uid "\"}")
#define SET(metadata, spec) \
	"{\"kind\":\"StatefulSet\",\"apiVersion\":\"apps/v1\"," \
	"\"metadata\":{\"uid\":\"s\"" metadata "},\"spec\":{" spec "}}"
#define TEMPLATE(name) "\"volumeClaimTemplates\":[{\"metadata\":{\"name\":\"" name "\"}}]"
#define POLICY ",\"persistentVolumeClaimRetentionPolicy\":{\"whenScaled\":\"Delete\"}"
#define RANGE(start, replicas) ",\"ordinals\":{\"start\":" #start "},\"replicas\":" #replicas
#define SCALED(start, replicas) SET("", TEMPLATE("data") POLICY RANGE(start, replicas))
/* The same as SCALED(10, 3), as an API server stores it. */
#define PROTOBUF_SET \
	"k8s\0\n\026\n\007apps/v1\022\013StatefulSet\022\041\n\003\052\001s" \
	"\022\032\010\003\042\010\n\006\n\004data\122\010\022\006Delete\132\002\010\012" \
	"\032\0\042\0"
#define PROTOBUF_BOUND_CLAIM \
	"k8s\0\n\033\n\002v1\022\025PersistentVolumeClaim\022\013\n\003\052\001c" \
	"\022\004\032\002pv\032\0\042\0"

static struct rig rig;

static enum err check_put(void *context, struct apply *apply, struct bytes key, struct bytes value)
{
	(void)context;
	return claim_guard_check(apply, key, value);
}

static int start(void **state)
{
	(void)state;
	rig_open(&rig);
	rig.config.check_put = check_put;
	rig_reopen(&rig);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_close(&rig);
	return 0;
}

static enum err put(const char *key, struct bytes value)
{
	struct op op = {.kind = OP_PUT, .in.put = {.key = bytes_of_string(key), .value = value}};

	return rig_do(&rig, &op);
}

/* set: NULL leaves the StatefulSet as it is. */
static bool is_refused(const char *set, const char *claim)
{
	int64_t revision;
	enum err e;

	if (set)
		rig_put(&rig, SET_KEY, set);
	revision = rig_put(&rig, CLAIM_KEY, CLAIM(""));
	e = put(CLAIM_KEY, bytes_of_string(claim));
	assert_true(e == ERR_OK || e == ERR_OUTDATED_OWNER);
	assert_int_equal(store_head(rig.store), revision + !e);
	return e != ERR_OK;
}

static void test_only_a_surplus_pod_may_own_its_claim(void **state)
{
	(void)state;
	assert_true(is_refused(SCALED(0, 13), OF_POD("my-db-12")));
	assert_false(is_refused(SCALED(0, 12), OF_POD("my-db-12")));
	assert_true(is_refused(SCALED(12, 1), OF_POD("my-db-12")));
	assert_false(is_refused(SCALED(13, 20), OF_POD("my-db-12")));
	assert_int_equal(put(SET_KEY, BYTES_LITERAL(PROTOBUF_SET)), ERR_OK);
	assert_true(is_refused(NULL, OF_POD("my-db-12")));
}

static void test_a_deleted_set_cannot_adopt_a_claim(void **state)
{
	(void)state;
	assert_false(is_refused(NULL, OF_SET("apps", "s")));
	assert_false(is_refused(SCALED(0, 13), OF_SET("apps", "s")));
	assert_true(is_refused(NULL, OF_SET("apps", "former")));
	assert_true(is_refused(SET(",\"deletionTimestamp\":\"2026\"", ""), OF_SET("apps", "s")));
	rig_delete(&rig, SET_KEY, "");
	assert_true(is_refused(NULL, OF_SET("apps", "s")));
	assert_false(is_refused(NULL, OF_SET("example.com", "s")));
}

static void test_a_deleted_set_takes_only_an_empty_new_claim_with_it(void **state)
{
	(void)state;
	rig_put(&rig, SET_KEY, SCALED(0, 13));
	rig_delete(&rig, SET_KEY, "");
	assert_false(is_refused(NULL, OF_SET("apps", "s")));
	assert_int_equal(put(CLAIM_KEY, BYTES_LITERAL(PROTOBUF_BOUND_CLAIM)), ERR_OK);
	assert_int_equal(put(CLAIM_KEY, BYTES_LITERAL(OF_SET("apps", "s"))), ERR_OUTDATED_OWNER);
}

static void test_other_writes_pass(void **state)
{
	(void)state;
	rig_put(&rig, SET_KEY, SCALED(0, 13));
	for (int is_update = 0; is_update < 2; is_update++)
		assert_int_equal(put(CLAIM_KEY, BYTES_LITERAL(OF_POD("my-db-12"))), ERR_OK);
	assert_false(is_refused(NULL, OF_POD("my-db-2")));
	assert_false(is_refused(NULL, OF_POD("")));
	assert_false(is_refused(NULL, OF_POD("my-db-99999999999999999999999")));
	assert_false(is_refused(SET("", TEMPLATE("data") RANGE(0, 13)), OF_POD("my-db-12")));
	assert_false(is_refused(SET("", TEMPLATE("log") POLICY RANGE(0, 13)), OF_POD("my-db-12")));
	assert_false(is_refused("k8s:enc:aescbc:v1:key:x", OF_SET("apps", "s")));
}

/* The name of the owner is as long as that of the StatefulSet in the claim's name. */
static void test_a_claim_is_judged_only_by_the_set_in_its_name(void **state)
{
	(void)state;
	rig_put(&rig, "/k0s/statefulsets/shop/no-db", SCALED(0, 13));
	assert_false(is_refused(NULL, OF_POD("no-db-12")));
	rig_put(&rig, "/k0s/statefulsets/shop/y-db",
		SET("", TEMPLATE("data-") POLICY RANGE(0, 13)));
	assert_false(is_refused(NULL, OF_POD("y-db-12")));
	assert_false(is_refused(SCALED(0, 13), OF_POD("data-my-db-12")));
	assert_false(is_refused(NULL, OF_POD("my-db12")));
	assert_false(is_refused(NULL, OF_POD("my-db.12")));
	assert_true(is_refused(NULL, OF_POD("my-db-12")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_only_a_surplus_pod_may_own_its_claim, start,
						tear_down),
		cmocka_unit_test_setup_teardown(test_a_deleted_set_cannot_adopt_a_claim, start,
						tear_down),
		cmocka_unit_test_setup_teardown(
			test_a_deleted_set_takes_only_an_empty_new_claim_with_it, start, tear_down),
		cmocka_unit_test_setup_teardown(test_other_writes_pass, start, tear_down),
		cmocka_unit_test_setup_teardown(test_a_claim_is_judged_only_by_the_set_in_its_name,
						start, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
