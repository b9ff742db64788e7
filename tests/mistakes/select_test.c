/* SPDX-License-Identifier: Apache-2.0 */
/* select_test.c - makes a unit test program run only the test that the variable UNIT_TEST names.
 * cmocka 1.1.5 has no such variable of its own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

__attribute__((constructor)) static void select_test(void)
{
	cmocka_set_test_filter(getenv("UNIT_TEST"));
}
