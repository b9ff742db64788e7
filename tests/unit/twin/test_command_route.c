/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of remote fleet commands. */
#include "sync/fleet/service/command_route.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PLACEMENTS COMMAND_ROOT "/placements"

static struct command_request request;

static bool parses(bool is_post, const char *target)
{
	return command_route_parse(is_post, bytes_of_string(target), &request);
}

static void test_names_and_values_stay_text(void **state)
{
	char name[] = "a?b %2F#", nested[] = "shop/reset", target[COMMAND_TARGET_BYTES];
	struct invocation call = {.command = "fleet reset",
				  .argument = name,
				  .flags = {{.name = "--site", .value = "x&skip-hooks=true+"}},
				  .flag_count = 1};
	bool is_post;

	(void)state;
	assert_true(command_route_format(&call, target, &is_post));
	assert_true(parses(is_post, target));
	assert_string_equal(request.call.command, call.command);
	assert_string_equal(request.call.argument, name);
	assert_int_equal(request.call.flag_count, 1);
	assert_string_equal(invocation_text(&request.call, "--site"), call.flags[0].value);
	call.argument = nested;
	assert_false(command_route_format(&call, target, &is_post));
}

static void test_the_right_to_read_neither_changes_nor_shows_values(void **state)
{
	static const char *const targets[] = {PLACEMENTS "/shop/approve",
					      PLACEMENTS "/shop/reset?site=a",
					      PLACEMENTS "/shop/replaced?site=a"};

	(void)state;
	for (size_t i = 0; i < sizeof(targets) / sizeof(*targets); i++) {
		assert_true(parses(true, targets[i]));
		assert_false(parses(false, targets[i]));
	}
}

static void test_an_ambiguous_request_is_refused(void **state)
{
	static const char *const targets[] = {
		"",
		PLACEMENTS "?fieldSelector=metadata.name%3Dshop",
		PLACEMENTS "/shop",
		PLACEMENTS "//status",
		PLACEMENTS "/shop%00x/status",
		PLACEMENTS "/shop%2Fstatus/approve",
		PLACEMENTS "/shop/status/../approve",
		PLACEMENTS "/shop/status?site=a&replaced=true",
		PLACEMENTS "/shop/remove?site=a",
		PLACEMENTS "/shop/reset",
		PLACEMENTS "/shop/reset?site=a&site=b",
		PLACEMENTS "/shop/approve?dryRun=All",
		PLACEMENTS "/shop/approve?now=false",
		PLACEMENTS "/shop/approve?now=true&skip-away=true",
		"/apis/commands.other.dev/v1alpha1/placements/shop/approve",
	};

	(void)state;
	for (size_t i = 0; i < sizeof(targets) / sizeof(*targets); i++)
		if (parses(false, targets[i]) || parses(true, targets[i]))
			fail_msg("%s is accepted", targets[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_names_and_values_stay_text),
		cmocka_unit_test(test_the_right_to_read_neither_changes_nor_shows_values),
		cmocka_unit_test(test_an_ambiguous_request_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
