/* SPDX-License-Identifier: Apache-2.0 */
/* test_forward_answer.c - which forwarded requests are retried, and the limit of a response. */
#include "shim/pair/forward/forward_answer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

static void test_the_outcome_decides_and_not_the_text(void **state)
{
	struct forward_answer answer;

	(void)state;
	forward_answer_final(&answer, err_status(ERR_NOT_LEADER), err_text(ERR_NOT_LEADER),
			     bytes_of(NULL, 0));
	assert_false(forward_answer_is_declined(&answer.wire));
	forward_answer_declined(&answer);
	answer.wire.text = (char[]){"other words"};
	assert_true(forward_answer_is_declined(&answer.wire));
}

static void test_a_response_over_the_limit_is_replaced_and_not_retried(void **state)
{
	uint8_t *data = calloc(FORWARD_ANSWER_BYTES_MAX + 1, 1);
	struct forward_answer answer;

	(void)state;
	assert_non_null(data);
	forward_answer_final(&answer, STATUS_OK, "", bytes_of(data, FORWARD_ANSWER_BYTES_MAX));
	assert_int_equal(answer.wire.status, STATUS_OK);
	assert_int_equal(answer.wire.message.len, FORWARD_ANSWER_BYTES_MAX);
	forward_answer_final(&answer, STATUS_OK, "", bytes_of(data, FORWARD_ANSWER_BYTES_MAX + 1));
	assert_int_equal(answer.wire.status, STATUS_RESOURCE_EXHAUSTED);
	assert_int_equal(answer.wire.message.len, 0);
	assert_false(forward_answer_is_declined(&answer.wire));
	free(data);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_outcome_decides_and_not_the_text),
		cmocka_unit_test(test_a_response_over_the_limit_is_replaced_and_not_retried),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
