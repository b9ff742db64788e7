/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upgrade/status.h"
#include "shim/base/utf8.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static void only_three_numbers_are_a_requested_version(void **unused)
{
	static const char *const invalid[] = {"",	"1",	  "1.2",      "1.2.",	 "1.2.3.4",
					      "v1.2.3", "1.02.3", "1.2.3\n",  "1.2.3 x", "1.2.3-1",
					      "1.2.*",	"-1.2.3", "1.2.10000"};

	(void)unused;
	for (size_t i = 0; i < sizeof(invalid) / sizeof(*invalid); i++)
		assert_false(release_is_plain(invalid[i]));
	assert_true(release_is_plain("0.10.0"));
	assert_true(release_rank("0.10.0-1") > release_rank("0.9.12"));
	assert_int_equal(release_rank("1.2.3-/x"), 0);
}

static void the_path_takes_the_last_patch_of_each_minor_version(void **unused)
{
	static const char listing[] =
		"  kedge | 1.2.0 | x\n  kedge | 1.0.0 | x\n  kedge | 0.8.0-2 | x\n"
		"  kedge | 0.8.0-1 | x\n  kedge | 0.7.11~rc1 | x\n  kedge | 0.7.10 | x\n"
		"  kedge | 0.7.2 | x\n  kedge | 0.6.1 | x\n";
	static const char *const cases[][3] = {
		{"0.6.0", "0.6.1", "0.6.1"},  {"0.6.0", "0.7.2", "0.7.2"},
		{"0.6.0", "1.0.0", "0.7.10"}, {"0.7.2", "1.0.0", "0.8.0-2"},
		{"0.8.0", "1.0.0", "1.0.0"},  {"0.6.0", "1.2.0", "none"},
		{"0.6.0", "0.7.3", "none"},   {"0.7.2", "0.6.1", "none"},
		{"0.4.0", "0.6.1", "none"},
	};

	(void)unused;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		char next[PACKAGE_VERSION_BYTES];

		assert_string_equal(release_next(cases[i][0], cases[i][1], listing, next) ? next
											  : "none",
				    cases[i][2]);
	}
}

/* Release 0.6.0 writes these names, and its successor reads them after each upgrade. */
static void the_state_of_another_release_is_readable(void **unused)
{
	json_t *json = json_pack("{ss ss ss sb si}", "step", "verify", "request", "uid/2/0.7.0",
				 "reached", "0.6.1", "failed", true, "unknown", 1);
	struct upgrade_state state = {.delays = 1};

	(void)unused;
	upgrade_state_decode(json, &state);
	json_decref(json);
	assert_int_equal(state.step, UPGRADE_VERIFY);
	assert_string_equal(state.request, "uid/2/0.7.0");
	assert_string_equal(state.reached, "0.6.1");
	assert_true(state.has_failed && !state.delays);
}

static void only_known_problems_and_a_completed_sync_count(void **unused)
{
	json_t *hub = json_pack("{ss}", "status", "sending");
	json_t *status =
		json_pack("{s[o] s[{ssss} {ssss} {ssss}]}", "peers", hub, "problems", "alert",
			  "KedgeNewer", "severity", "critical", "alert", "KedgeBackupTooOld",
			  "severity", "info", "alert", "KedgeDataDamaged", "severity", "critical");
	struct running_server server;

	(void)unused;
	json_array_append_new(json_object_get(status, "problems"),
			      json_pack("{ssss}", "alert", "KedgeEditLost", "severity", "warning"));
	upgrade_read_server(status, &server);
	assert_string_equal(server.problems, "KedgeDataDamaged ");
	assert_false(server.is_hub_in_sync);
	json_object_set_new(hub, "last-even", json_string("2027-01-01T00:00:00Z"));
	upgrade_read_server(status, &server);
	assert_true(server.is_hub_in_sync);
	json_object_set_new(hub, "lag-ms", json_integer(60000));
	upgrade_read_server(status, &server);
	assert_false(server.is_hub_in_sync);
	json_decref(status);
}

static void quoted_output_is_bounded_valid_and_without_secrets(void **unused)
{
	char message[UPGRADE_TEXT_BYTES] = "Failed.", long_line[20001] = "";

	(void)unused;
	upgrade_quote(message,
		      "dropped\nE: https://user:secret@host/x \xff\n"
		      "error\tcannot start\t{\"key\":\"secret\",\"error\":\"at a:secret@proxy\"}\n",
		      2);
	assert_string_equal(message, "Failed.\nE: ... \\xff\nerror cannot start  at ... ");
	for (size_t i = 0; i + 1 < sizeof(long_line); i++)
		long_line[i] = "\xc3\xa4"[i % 2];
	for (int i = 0; i < 50; i++)
		upgrade_quote(message, long_line, 1);
	assert_in_range(strlen(message), 4000, sizeof(message) - 1);
	assert_true(utf8_is_valid(bytes_of_string(message)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_three_numbers_are_a_requested_version),
		cmocka_unit_test(the_path_takes_the_last_patch_of_each_minor_version),
		cmocka_unit_test(the_state_of_another_release_is_readable),
		cmocka_unit_test(only_known_problems_and_a_completed_sync_count),
		cmocka_unit_test(quoted_output_is_bounded_valid_and_without_secrets),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
