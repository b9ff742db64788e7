/* SPDX-License-Identifier: Apache-2.0 */
/* test_takeover_guard.c - who may change a Lease after a crash has lost deferred renewals. */
#include "sync/kube/takeover_guard.h"

#include "sync/core/codec/classify.h"
#include "sync/core/rules/heartbeat.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/sync/stored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define KEY "/registry/leases/shop/operator"
#define LEASE(holder, time)                                                                        \
	BYTES_LITERAL("{\"kind\":\"Lease\",\"apiVersion\":\"coordination.k8s.io/v1\","             \
		      "\"metadata\":{\"name\":\"x\"},\"spec\":{\"holderIdentity\":\"" holder       \
		      "\",\"leaseDurationSeconds\":15,\"renewTime\":\"" time "\"}}\n")
#define DAY_MS (86400 * MS_PER_SECOND)

static struct rig rig;
static _Atomic int64_t date_ms;

static int64_t wall_ms(void *context)
{
	(void)context;
	return date_ms;
}

static enum err put(const char *key, struct bytes value)
{
	struct op op = {.kind = OP_PUT, .in.put = {.key = bytes_of_string(key), .value = value}};

	return rig_do(&rig, &op);
}

static enum err take_over(void)
{
	return put(KEY, LEASE("two", "9"));
}

static enum err check_put(void *context, struct apply *apply, struct bytes key, struct bytes value)
{
	(void)context;
	return takeover_guard_check(apply, key, value);
}

static int setup(void **state)
{
	(void)state;
	date_ms = 100 * DAY_MS;
	rig_open(&rig);
	rig_down(&rig);
	rig.clock.wall_ms = wall_ms;
	rig.config.light = heartbeat_judge;
	rig.config.check_put = check_put;
	rig_reopen(&rig);
	return put(KEY, LEASE("one", "1")) || put(KEY, LEASE("one", "2"));
}

static int teardown(void **state)
{
	(void)state;
	rig_close(&rig);
	return 0;
}

static void test_a_takeover_waits_one_duration_whatever_the_date(void **state)
{
	(void)state;
	rig_advance(&rig, 20 * NS_PER_SECOND);
	rig_crash(&rig);
	date_ms += DAY_MS;
	rig_advance(&rig, 15 * NS_PER_SECOND - NS_PER_MS);
	assert_int_equal(err_status(take_over()), STATUS_UNAVAILABLE);
	rig_advance(&rig, NS_PER_MS);
	assert_int_equal(take_over(), ERR_OK);
}

static void test_only_a_renewal_of_the_holder_ends_the_protection(void **state)
{
	(void)state;
	rig_crash(&rig);
	assert_int_equal(put(KEY, LEASE("one", "1")), ERR_OVERTAKEN);
	assert_int_equal(put(KEY, LEASE("one", "3")), ERR_OK);
	assert_int_equal(take_over(), ERR_OK);
}

static void test_a_lease_can_be_released_and_is_then_free(void **state)
{
	(void)state;
	rig_crash(&rig);
	assert_int_equal(put(KEY, LEASE("", "3")), ERR_OK);
	rig_crash(&rig);
	assert_int_equal(take_over(), ERR_OK);
}

static void test_a_clean_restart_delays_nothing(void **state)
{
	(void)state;
	rig_reopen(&rig);
	assert_int_equal(take_over(), ERR_OK);
}

static void test_further_restarts_neither_end_nor_extend_the_protection(void **state)
{
	(void)state;
	rig.config.light = NULL;
	rig_crash(&rig);
	rig_crash(&rig);
	date_ms += 14 * MS_PER_SECOND;
	rig_reopen(&rig);
	assert_int_equal(take_over(), ERR_OVERTAKEN);
	date_ms += MS_PER_SECOND;
	assert_int_equal(take_over(), ERR_OK);
}

static void test_the_protection_ends_although_the_date_went_back(void **state)
{
	(void)state;
	rig_crash(&rig);
	date_ms = 0;
	rig_reopen(&rig);
	assert_int_equal(take_over(), ERR_OVERTAKEN);
	rig_advance(&rig, 15 * NS_PER_SECOND);
	assert_int_equal(take_over(), ERR_OK);
}

static void test_twins_and_the_identity_of_an_apiserver_are_not_protected(void **state)
{
	const char *const keys[] = {"/registry/leases/kube-system/apiserver-abc", ("/sites/a" KEY)};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(put(keys[i], LEASE("one", "1")), ERR_OK);
		rig_crash(&rig);
		assert_int_equal(put(keys[i], LEASE("two", "2")), ERR_OK);
	}
}

/* The Lease is from a real apiserver. */
static void test_a_protobuf_lease_is_protected(void **state)
{
	static struct stored stored;
	struct bytes old = stored_find(&stored, "leases");
	struct lease_spec spec;
	uint8_t taken[1024];

	(void)state;
	assert_true(old.size <= sizeof(taken));
	assert_true(classify_read_lease(old, &rig.arena, &spec) && spec.holder.size);
	memcpy(taken, old.data, old.size);
	taken[spec.renew_time.data - old.data + 1] ^= 1;
	assert_int_equal(put(KEY, old), ERR_OK);
	assert_int_equal(put(KEY "-renewed", old), ERR_OK);
	rig_crash(&rig);
	assert_int_equal(put(KEY "-renewed", bytes_of(taken, old.size)), ERR_OK);
	taken[spec.holder.data - old.data] ^= 1;
	assert_int_equal(put(KEY, bytes_of(taken, old.size)), ERR_OVERTAKEN);
	rig_advance(&rig, spec.duration_seconds * NS_PER_SECOND);
	assert_int_equal(put(KEY, bytes_of(taken, old.size)), ERR_OK);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_a_takeover_waits_one_duration_whatever_the_date),
		TEST(test_only_a_renewal_of_the_holder_ends_the_protection),
		TEST(test_a_lease_can_be_released_and_is_then_free),
		TEST(test_a_clean_restart_delays_nothing),
		TEST(test_further_restarts_neither_end_nor_extend_the_protection),
		TEST(test_the_protection_ends_although_the_date_went_back),
		TEST(test_twins_and_the_identity_of_an_apiserver_are_not_protected),
		TEST(test_a_protobuf_lease_is_protected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
