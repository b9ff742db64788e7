/* SPDX-License-Identifier: Apache-2.0 */
/* test_rules_dependency.c - which earlier objects a Widget in the namespace `shop` may need. */
#include "sync/rules/dependency.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define DEFINITIONS "apiextensions.k8s.io/customresourcedefinitions"

static bool needs(const char *value, const char *resource, const char *namespace, const char *name)
{
	struct rules_key key = {BYTES_LITERAL("example.com/widgets"), BYTES_LITERAL("shop"),
				BYTES_LITERAL("widget")};
	struct rules_key earlier = {bytes_of_string(resource), bytes_of_string(namespace),
				    bytes_of_string(name)};

	return dependency_may_exist(&key, bytes_of_string(value), &earlier);
}

static void test_a_name_counts_only_as_a_whole_string(void **state)
{
	(void)state;
	assert_true(needs("[\"menus\",\"menu\"]", "configmaps", "shop", "menu"));
	assert_false(needs("[\"menus\",\"a-menu\"]", "configmaps", "shop", "menu"));
	assert_true(needs("k8s\n\4menu", "configmaps", "shop", "menu"));
	assert_false(needs("k8s\n\5menus", "configmaps", "shop", "menu"));
	assert_true(needs("\xd9\xd9\xf7\x44menu", "configmaps", "shop", "menu"));
	assert_false(needs("\xd9\xd9\xf7\x45menus", "configmaps", "shop", "menu"));
}

static void test_some_objects_are_needed_without_being_named(void **state)
{
	(void)state;
	assert_true(needs("{}", "namespaces", "shop", "shop"));
	assert_false(needs("{}", "namespaces", "bar", "bar"));
	assert_true(needs("{}", DEFINITIONS, "", "widgets.example.com"));
	assert_false(needs("{}", DEFINITIONS, "", "gadgets.example.com"));
	assert_true(needs("{}", "networkpolicies", "shop", "deny"));
	assert_false(needs("{}", "networkpolicies", "bar", "deny"));
	assert_true(needs("{}", "mutatingwebhookconfigurations", "", "mesh"));
	assert_true(needs("k8s:enc:aescbc:v1:key:", "configmaps", "bar", "menu"));
	assert_true(needs("{}", "", "", ""));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_name_counts_only_as_a_whole_string),
		cmocka_unit_test(test_some_objects_are_needed_without_being_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
