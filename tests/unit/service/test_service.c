/* SPDX-License-Identifier: Apache-2.0 */
/* test_service.c - the node ports and cluster IPs of a stored Service. */
#include "sync/core/codec/service.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

/* spec: {ports: [{nodePort: 31080}], clusterIP: 10.0.0.7, healthCheckNodePort: 31081,
 * clusterIPs: [fd00::7]} */
#define PROTOBUF                                                                                   \
	BYTES_LITERAL("k8s\0\x12\x20\x12\x1e\x0a\x04\x28\xe8\xf2\x01\x1a\x08"                      \
		      "10.0.0.7\x60\xe9\xf2\x01\x92\x01\x07"                                       \
		      "fd00::7")
#define JSON                                                                                       \
	BYTES_LITERAL("{\"spec\":{\"ports\":[{\"nodePort\":31080}],\"clusterIP\":\"10.0.0.7\","    \
		      "\"healthCheckNodePort\":31081,\"clusterIPs\":[\"fd00::7\"]}}")

static void count(void *context, const char *allocation)
{
	(void)allocation;
	++*(int *)context;
}

static int count_allocations(struct bytes value)
{
	int total = 0;

	service_visit_allocations(value, count, &total);
	return total;
}

static void test_both_encodings_give_the_same_allocations(void **state)
{
	const struct bytes values[] = {PROTOBUF, JSON};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(count_allocations(values[i]), 4);
		assert_true(service_has_allocation(values[i], "node port 31080"));
		assert_true(service_has_allocation(values[i], "node port 31081"));
		assert_true(service_has_allocation(values[i], "cluster IP 10.0.0.7"));
		assert_true(service_has_allocation(values[i], "cluster IP fd00::7"));
		assert_false(service_has_allocation(values[i], "node port 3108"));
	}
}

static void test_headless_and_truncated_services_occupy_nothing(void **state)
{
	const struct bytes values[] = {PROTOBUF, JSON};

	(void)state;
	assert_int_equal(count_allocations(BYTES_LITERAL("{\"spec\":{\"clusterIP\":\"None\"}}")),
			 0);
	for (size_t i = 0; i < 2; i++)
		for (size_t size = 0; size < values[i].size; size++)
			assert_int_equal(count_allocations(bytes_of(values[i].data, size)), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_both_encodings_give_the_same_allocations),
		cmocka_unit_test(test_headless_and_truncated_services_occupy_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
