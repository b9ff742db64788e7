/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/ping_filter.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define PING SPDY_PING_HEAD "ping"
#define INPUT "\0\0\0\3\0\0\0\x0c" PING /* data that looks like a ping */
#define END_OF_INPUT "\0\0\0\3\1\0\0\0"

static void test_only_pings_are_removed_wherever_the_input_is_split(void **state)
{
	const struct bytes all = BYTES_LITERAL(INPUT PING END_OF_INPUT);
	uint8_t out[64];

	(void)state;
	for (size_t at = 0; at <= all.size; at++) {
		struct ping_filter filter = {0};
		size_t size = ping_filter_copy(&filter, bytes_of(all.data, at), out);

		size += ping_filter_copy(&filter, bytes_of(all.data + at, all.size - at),
					 out + size);
		assert_true(bytes_equal(bytes_of(out, size), BYTES_LITERAL(INPUT END_OF_INPUT)));
	}
}

static void test_a_ping_is_returned_once_and_between_frames(void **state)
{
	struct ping_filter filter = {0};
	uint8_t out[64];

	(void)state;
	ping_filter_copy(&filter, BYTES_LITERAL(PING "\0\0\0\3\0\0\0\2h"), out);
	assert_int_equal(ping_filter_take(&filter, out), 0);
	ping_filter_copy(&filter, BYTES_LITERAL("i"), out);
	assert_int_equal(ping_filter_take(&filter, out), SPDY_PING_BYTES);
	assert_memory_equal(out, PING, SPDY_PING_BYTES);
	assert_int_equal(ping_filter_take(&filter, out), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_pings_are_removed_wherever_the_input_is_split),
		cmocka_unit_test(test_a_ping_is_returned_once_and_between_frames),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
