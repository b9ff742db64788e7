/* SPDX-License-Identifier: Apache-2.0 */
/* test_grpc_log.c - which errors of the gRPC library become warnings. */
#include "sync/link/libgrpc.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ERROR_AT(what, second) \
	"TlsChannelSecurityConnector::cancel_check_peer error: UNKNOWN:" what \
	" {file_line:167, created_time:\"2027-01-03T01:53:" second "+00:00\"}"

static void test_an_error_is_a_repeat_although_its_time_differs(void **state)
{
	(void)state;
	assert_true(should_log(ERROR_AT("Handshake timed out", "10")));
	assert_true(should_log(ERROR_AT("Subchannel disconnected", "10")));
	assert_false(should_log(ERROR_AT("Handshake timed out", "15")));
	assert_true(should_log("an error without a time"));
	assert_false(should_log("an error without a time"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_error_is_a_repeat_although_its_time_differs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
