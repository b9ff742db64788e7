/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/problem_list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_unknown_differs_from_none(void **state)
{
	struct problem_list none = problem_list_parse(BYTES_LITERAL("none"));

	(void)state;
	assert_string_equal(problem_list_parse(bytes_of(NULL, 0)).text, "");
	assert_string_equal(none.text, "none");
	assert_false(problem_list_has_any(&none));
	problem_list_add(&none, "KedgePairAlone", SEVERITY_WARNING);
	problem_list_add(&none, "KedgePairAlone", SEVERITY_CRITICAL);
	assert_string_equal(none.text, "warning:KedgePairAlone");
}

static void test_a_site_cannot_inject_text(void **state)
{
	struct problem_list list = problem_list_parse(
		BYTES_LITERAL("critical:A\"}\n  :B x: \033[2J:C critical:D:E later:F critical:G"));

	(void)state;
	assert_string_equal(list.text, "warning:B warning:C warning:F critical:G");
}

static void test_a_full_list_keeps_whole_names(void **state)
{
	struct problem_list list = PROBLEM_LIST_NONE;
	char name[] = "KedgeSomeLongNameOfAnAlertA";
	struct listed_problem problem;
	size_t count = 0;

	(void)state;
	for (int i = 0; i < 26; i++, name[sizeof(name) - 2]++)
		problem_list_add(&list, name, SEVERITY_CRITICAL);
	for (size_t at = 0; problem_list_next(&list, &at, &problem); count++)
		assert_int_equal(strlen(problem.name), strlen(name));
	assert_int_equal(count, PROBLEM_LIST_BYTES / (sizeof("critical:") + strlen(name)));
	list = problem_list_for_wire(list);
	assert_int_equal(strlen(list.text) + 1, 6 * (sizeof("critical:") + strlen(name)));
}

static void test_an_unknown_result_needs_no_operator(void **state)
{
	struct problem_list list = problem_list_parse(BYTES_LITERAL("unknown=A"));

	(void)state;
	assert_false(problem_list_has_any(&list));
	problem_list_add(&list, "B", SEVERITY_WARNING);
	assert_string_equal(list.text, "unknown=A warning:B");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_unknown_differs_from_none),
		cmocka_unit_test(test_an_unknown_result_needs_no_operator),
		cmocka_unit_test(test_a_site_cannot_inject_text),
		cmocka_unit_test(test_a_full_list_keeps_whole_names),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
