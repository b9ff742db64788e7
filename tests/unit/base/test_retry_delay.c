/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/retry_delay.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_the_delay_doubles_up_to_a_limit_that_grows_with_the_waste(void **state)
{
	(void)state;
	assert_int_equal(retry_delay_ms(1, 0), 1000);
	assert_int_equal(retry_delay_ms(4, 0), 8000);
	assert_int_equal(retry_delay_ms(100, 0), 30000);
	assert_int_equal(retry_delay_ms(100, 9 << 20), 120000);
	assert_int_equal(retry_delay_ms(UINT32_MAX, INT64_MAX), 3600000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_delay_doubles_up_to_a_limit_that_grows_with_the_waste),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
