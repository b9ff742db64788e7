/* SPDX-License-Identifier: Apache-2.0 */
/* test_breaker.c - the mass-deletion breaker tracks a bounded number of folders. */
#include "sync/core/ledger/breaker.h"
#include "sync/core/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define NAME(number) bytes_of(&(int){number}, sizeof(int))

static void test_a_new_folder_replaces_the_one_with_the_oldest_period(void **state)
{
	const int oldest = 7;
	struct breaker breaker = {0};
	const struct breaker_folder *added;

	(void)state;
	for (int i = 0; i < BREAKER_FOLDERS_MAX; i++) {
		struct breaker_folder *folder =
			breaker_track(&breaker, NAME(i), i == oldest ? 1 : 2, 0);

		folder->deletes = 5;
		folder->is_open = true;
	}
	added = breaker_track(&breaker, NAME(BREAKER_FOLDERS_MAX), 3, 0);
	assert_int_equal(breaker.count, BREAKER_FOLDERS_MAX);
	assert_int_equal(added->deletes, 0);
	assert_false(added->is_open);
	for (int i = 0; i < BREAKER_FOLDERS_MAX; i++) {
		const struct breaker_folder *folder = breaker_find(&breaker, NAME(i));

		assert_int_equal(folder && folder->is_open, i != oldest);
	}
	breaker_fini(&breaker);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_new_folder_replaces_the_one_with_the_oldest_period),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
