/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/site_response.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SPDY(name) "HTTP/1.1 101 \r\nX-Stream-Protocol-Version: " name ".channel.k8s.io\r\n\r\n"
#define PING "\x80\3\0\6\0\0\0\4ping"
#define OUTPUT "\0\0\0\3\0\0\0\2hi"
#define STATUS "\0\0\0\1\0\0\0\2{}"

static void test_a_cut_at_any_byte_before_the_exit_status_is_a_failure(void **state)
{
	const struct bytes all = BYTES_LITERAL(SPDY("v4") PING OUTPUT STATUS);
	const size_t head = strlen(SPDY("v4"));
	uint8_t frame[SITE_RESPONSE_FAILURE_BYTES];
	struct site_response response = {0};
	size_t released = 0;

	(void)state;
	for (size_t size = 0; size <= all.size; size++) {
		released += site_response_release(&response,
						  bytes_of(all.data + released, size - released));
		assert_int_equal(released == size, !size || size == head || size == head + 12 ||
							   size == head + 22 || size == all.size);
		assert_int_equal(site_response_failure(&response, frame) > 0,
				 size >= head && size < all.size);
	}
}

static void test_nothing_is_added_inside_a_large_frame_or_to_other_protocols(void **state)
{
	const struct bytes responses[] = {
		BYTES_LITERAL(SPDY("v4") "\0\0\0\3\0\1\0\0start"),
		BYTES_LITERAL(SPDY("v3") OUTPUT),
		BYTES_LITERAL(
			"HTTP/1.1 101 \r\nSec-WebSocket-Protocol: v5.channel.k8s.io\r\n\r\nx"),
	};
	uint8_t frame[SITE_RESPONSE_FAILURE_BYTES];

	(void)state;
	for (size_t i = 0; i < sizeof(responses) / sizeof(*responses); i++) {
		struct site_response response = {0};

		assert_int_equal(site_response_release(&response, responses[i]), responses[i].size);
		assert_int_equal(site_response_failure(&response, frame), 0);
	}
}

static void test_a_log_is_cut_until_its_last_chunk(void **state)
{
	struct site_response response = {0};

	(void)state;
	site_response_release(&response, BYTES_LITERAL("HTTP/1.1 200 OK\r\n"
						       "Transfer-Encoding: chunked\r\n\r\n0\r"));
	assert_true(site_response_is_cut_log(&response));
	site_response_release(&response, BYTES_LITERAL("\n\r\n"));
	assert_false(site_response_is_cut_log(&response));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_cut_at_any_byte_before_the_exit_status_is_a_failure),
		cmocka_unit_test(test_nothing_is_added_inside_a_large_frame_or_to_other_protocols),
		cmocka_unit_test(test_a_log_is_cut_until_its_last_chunk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
