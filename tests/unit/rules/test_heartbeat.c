/* SPDX-License-Identifier: Apache-2.0 */
/* test_heartbeat.c - which puts `light-writes` may defer. */
#include "sync/core/rules/heartbeat.h"
#include "tests/unit/sync/stored.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define NODE_LEASE "/registry/leases/kube-node-lease/berlin"
#define LEADER_LEASE "/registry/leases/kube-system/kube-scheduler"
#define TYPED(api_version, kind) "{\"kind\":\"" kind "\",\"apiVersion\":\"" api_version "\"}\n"
#define EVENT TYPED("v1", "Event")
#define ENCRYPTED "k8s:enc:aescbc:v1:key1:0123456789"

static enum deferred_answer judge(const char *key, const char *value)
{
	return heartbeat_judge(bytes_of_string(key), bytes_of_string(value), NULL);
}

static enum deferred_answer judge_lease(const char *key, struct bytes old, struct bytes value)
{
	assert_int_equal(heartbeat_judge(bytes_of_string(key), value, NULL), DEFERRED_ASKS_OLD);
	return heartbeat_judge(bytes_of_string(key), value, &old);
}

static void test_events_and_endpoint_heartbeats_are_deferred(void **state)
{
	static struct stored stored;
	struct bytes event = BYTES_LITERAL("k8s\0\x0a\x0b\x0a\x02v1\x12\x05"
					   "Event\x12\x02\x0a\x00");

	(void)state;
	assert_int_equal(judge("/registry/events/shop/web.17f", EVENT), DEFERRED_YES);
	assert_int_equal(heartbeat_judge(BYTES_LITERAL("/k0s/events/shop/web.17f"), event, NULL),
			 DEFERRED_YES);
	/* That sample has the same type as an endpoint heartbeat. */
	assert_int_equal(heartbeat_judge(BYTES_LITERAL("/registry/masterleases/fd00::1"),
					 stored_find(&stored, "peerserverleases"), NULL),
			 DEFERRED_YES_WITH_LEASE);
}

static void test_the_key_alone_is_not_enough(void **state)
{
	(void)state;
	assert_int_equal(judge("/shop/events/monday/order-1", "paid"), DEFERRED_NO);
	assert_int_equal(judge("/registry/events/shop/web", ""), DEFERRED_NO);
	assert_int_equal(judge("/registry/events/shop/web", ENCRYPTED), DEFERRED_NO);
	assert_int_equal(judge("/example.com/events/shop/web", TYPED("example.com/v1", "Event")),
			 DEFERRED_NO);
	assert_int_equal(judge("/registry/events/shop/web", TYPED("v1", "ConfigMap")), DEFERRED_NO);
	assert_int_equal(judge("/registry/masterleases/10.0.0.1", "anything"), DEFERRED_NO);
	assert_int_equal(judge("/registry/masterleases/10.0.0.1", EVENT), DEFERRED_NO);
}

static void test_the_type_alone_is_not_enough(void **state)
{
	(void)state;
	assert_int_equal(judge("/registry/configmaps/events/web", EVENT), DEFERRED_NO);
	assert_int_equal(judge("/registry/example.com/events/shop/web", EVENT), DEFERRED_NO);
	assert_int_equal(judge("/registry/services/endpoints/shop/web", TYPED("v1", "Endpoints")),
			 DEFERRED_NO);
	assert_int_equal(judge("events/shop/web", EVENT), DEFERRED_NO);
	assert_int_equal(judge("/registry/events/shop/", EVENT), DEFERRED_NO);
	assert_int_equal(judge("", EVENT), DEFERRED_NO);
	assert_int_equal(judge("\xff", EVENT), DEFERRED_NO);
}

/* Returns the offset of the seconds in the last time that is encoded behind this tag. */
static size_t find_time(struct bytes lease, uint8_t tag, uint8_t size_min, uint8_t size_max)
{
	for (size_t at = lease.size - 8; at; at--)
		if (lease.data[at] == tag && lease.data[at + 1] >= size_min &&
		    lease.data[at + 1] <= size_max && lease.data[at + 2] == 0x08)
			return at + 3;
	fail_msg("the Lease has no such time");
	return 0;
}

/* The Lease is from a real apiserver.  Each byte of its renewal is changed in turn. */
static void test_only_the_times_of_a_protobuf_lease_may_change(void **state)
{
	static struct stored stored;
	struct bytes old = stored_find(&stored, "leases");
	size_t renew = find_time(old, 0x22, 10, 12), managed = find_time(old, 0x22, 8, 8);
	uint8_t memory[1024];
	struct bytes renewed = bytes_of(memory, old.size);

	(void)state;
	assert_true(old.size <= sizeof(memory));
	memcpy(memory, old.data, old.size);
	assert_int_equal(judge_lease(NODE_LEASE, old, renewed), DEFERRED_NO);
	memory[renew] ^= 1;
	assert_int_equal(judge_lease(NODE_LEASE, old, renewed), DEFERRED_YES);
	memory[managed] ^= 1;
	assert_int_equal(judge_lease(NODE_LEASE, old, renewed), DEFERRED_YES);
	assert_int_equal(judge_lease(NODE_LEASE, BYTES_LITERAL(""), renewed), DEFERRED_NO);
	for (size_t at = 0; at < old.size; at++) {
		if ((at + 1 >= renew && at + 1 < renew + memory[renew - 2]) ||
		    (at + 1 >= managed && at + 1 < managed + memory[managed - 2]))
			continue;
		memory[at] ^= 1;
		if (judge_lease(NODE_LEASE, old, renewed) != DEFERRED_NO)
			fail_msg("a change of byte %zu counts as a renewal", at);
		memory[at] ^= 1;
	}
}

#define LEASE(metadata, spec)                                                                      \
	BYTES_LITERAL("{\"kind\":\"Lease\",\"apiVersion\":\"coordination.k8s.io/v1\","             \
		      "\"metadata\":{\"name\":\"boss\"" metadata "},\"spec\":{" spec "}}\n")
#define HELD(holder, time) "\"holderIdentity\":\"" holder "\",\"renewTime\":\"" time "\""
#define MANAGED(first_time, second, second_time)                                                   \
	",\"managedFields\":[{\"manager\":\"a\",\"time\":\"" first_time                            \
	"\"},{\"manager\":\"" second "\",\"time\":\"" second_time "\"}]"

static void test_only_the_times_of_a_json_lease_may_change(void **state)
{
	const struct bytes old = LEASE(MANAGED("1", "b", "1"), HELD("x", "1"));
	const struct bytes others[] = {
		LEASE(MANAGED("1", "b", "2"), HELD("y", "2")),
		LEASE(MANAGED("1", "b", "2"), HELD("", "2")),
		LEASE(MANAGED("1", "b", "2"), HELD("x", "1")),
		LEASE(MANAGED("1", "b", "2"), "\"holderIdentity\":\"x\""),
		LEASE(MANAGED("1", "b", "2"), HELD("x", "2") ",\"leaseDurationSeconds\":60"),
		LEASE(MANAGED("1", "b", "2") ",\"labels\":{\"a\":\"b\"}", HELD("x", "2")),
		LEASE(MANAGED("1", "c", "2"), HELD("x", "2")),
		LEASE(MANAGED("2", "b", "2"), HELD("x", "2")),
		LEASE("", HELD("x", "2")),
		BYTES_LITERAL(ENCRYPTED),
	};

	(void)state;
	assert_int_equal(
		judge_lease(LEADER_LEASE, old, LEASE(MANAGED("1", "b", "2"), HELD("x", "2"))),
		DEFERRED_YES);
	assert_int_equal(
		judge_lease(LEADER_LEASE, LEASE("", HELD("x", "1")), LEASE("", HELD("x", "2"))),
		DEFERRED_YES);
	assert_int_equal(
		judge_lease(LEADER_LEASE, LEASE("", HELD("", "1")), LEASE("", HELD("", "2"))),
		DEFERRED_NO);
	for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
		assert_int_equal(judge_lease(LEADER_LEASE, old, others[i]), DEFERRED_NO);
		assert_int_equal(judge_lease(NODE_LEASE, old, others[i]), DEFERRED_NO);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_events_and_endpoint_heartbeats_are_deferred),
		cmocka_unit_test(test_the_key_alone_is_not_enough),
		cmocka_unit_test(test_the_type_alone_is_not_enough),
		cmocka_unit_test(test_only_the_times_of_a_protobuf_lease_may_change),
		cmocka_unit_test(test_only_the_times_of_a_json_lease_may_change),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
