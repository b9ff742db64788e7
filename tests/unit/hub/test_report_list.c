/* SPDX-License-Identifier: Apache-2.0 */
/* test_report_list.c - which reports a hub accepts, keeps and regards as current. */
#include "sync/hub/report_list.h"

#include "shim/output/machine_report.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEY 7
#define MINUTE_MS INT64_C(60000)
#define NOW_MS (1000 * MINUTE_MS)

static json_t *decode(const char *text)
{
	return report_list_decode(bytes_of_string(text), KEY, NOW_MS);
}

static void add(json_t *list, char machine, int places, int64_t now_ms)
{
	char text[128];
	json_t *entry;

	snprintf(text, sizeof(text),
		 "{\"machine-id\":\"%c\",\"findings\":[],\"places\":%d,\"repeat-s\":300}", machine,
		 places);
	entry = report_list_decode(bytes_of_string(text), KEY, now_ms);
	assert_true(report_list_add(list, entry));
	json_decref(entry);
}

/* Returns the letter of each machine, or a dash if its report is not current. */
static const char *current(json_t *list, uint32_t key, int64_t now_ms)
{
	static char letters[32];

	memset(letters, 0, sizeof(letters));
	report_list_refresh(list, key, now_ms);
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *entry = json_array_get(list, i);

		letters[i] = '-';
		if (json_is_true(json_object_get(entry, "current")))
			letters[i] = machine_report_text(entry, "machine-id")[0];
	}
	return letters;
}

static void test_a_report_that_is_not_repeated_stays_but_is_outdated(void **state)
{
	json_t *list = json_array();

	(void)state;
	add(list, 'a', 3, NOW_MS);
	assert_string_equal(current(list, KEY, NOW_MS + 20 * MINUTE_MS), "a");
	assert_string_equal(current(list, KEY, NOW_MS + 21 * MINUTE_MS), "-");
	assert_string_equal(current(list, KEY, NOW_MS - 21 * MINUTE_MS), "-");
	assert_string_equal(current(list, KEY + 1, NOW_MS), "-");
	json_decref(list);
}

static void test_replacements_never_displace_the_other_member(void **state)
{
	json_t *list = json_array();

	(void)state;
	add(list, 'a', 1, NOW_MS);
	for (int machine = 'b'; machine <= 'z'; machine++)
		add(list, (char)machine, 2, NOW_MS + machine);
	assert_string_equal(current(list, KEY, NOW_MS), "a--z");
	add(list, 'a', 1, 20 * NOW_MS);
	assert_string_equal(current(list, KEY, 20 * NOW_MS), "a-");
	json_decref(list);
}

static void test_a_clone_does_not_keep_hiding_its_original(void **state)
{
	json_t *list = json_array();

	(void)state;
	for (const char *machine = "abab"; *machine; machine++)
		add(list, *machine, 3, NOW_MS);
	assert_string_equal(current(list, KEY, NOW_MS), "ab");
	json_decref(list);
}

static void test_members_with_one_id_are_two_machines(void **state)
{
	json_t *list = json_array();

	(void)state;
	add(list, 'a', 3, NOW_MS);
	add(list, 'a', 1, NOW_MS);
	add(list, 'a', 2, NOW_MS);
	assert_string_equal(current(list, KEY, NOW_MS), "aa");
	json_decref(list);
}

static void test_malformed_reports_are_refused(void **state)
{
	(void)state;
	assert_null(decode(""));
	assert_null(decode("[]"));
	assert_null(decode("{\"machine-id\":\"a\"}"));
	assert_null(decode("{\"machine-id\":\"<a>\",\"findings\":[]}"));
	assert_null(decode("{\"machine-id\":\"a\",\"findings\":[1]}"));
}

static void test_an_oversized_report_is_refused(void **state)
{
	static char text[2 * MACHINE_REPORT_BYTES_MAX];
	json_t *entry;

	(void)state;
	snprintf(text, sizeof(text), "%-*s", (int)sizeof(text) - 1,
		 "{\"machine-id\":\"a\",\"findings\":[]}");
	assert_null(decode(text));
	text[MACHINE_REPORT_BYTES_MAX] = '\0';
	entry = decode(text);
	assert_non_null(entry);
	json_decref(entry);
}

static void test_the_hub_cleans_what_a_site_sends(void **state)
{
	json_t *entry = decode("{\"machine-id\":\"a\",\"machine\":\"a\\nb\",\"received-ms\":1,"
			       "\"repeat-s\":9223372036854775807,\"extra\":1,"
			       "\"findings\":[{\"alert\":\"a b\",\"severity\":\"fatal\"}]}");
	const json_t *finding = json_array_get(json_object_get(entry, "findings"), 0);

	(void)state;
	assert_string_equal(machine_report_text(entry, "machine"), "a\\nb");
	assert_int_equal(json_integer_value(json_object_get(entry, "received-ms")), NOW_MS);
	assert_int_equal(json_integer_value(json_object_get(entry, "repeat-s")), 86400);
	assert_null(json_object_get(entry, "extra"));
	assert_string_equal(machine_report_text(finding, "alert"), "KedgeMachineCheck");
	assert_string_equal(machine_report_text(finding, "severity"), "unknown");
	json_decref(entry);
}

static uint64_t digest_of(const char *says)
{
	json_t *report = json_pack("{s[{ss}]}", "findings", "says", says);
	uint64_t digest = machine_report_digest(report);

	json_decref(report);
	return digest;
}

static void test_figures_are_no_change_but_words_are(void **state)
{
	(void)state;
	assert_int_equal(digest_of("1.2 GiB (9%) are free"), digest_of("980 MiB (7%) are free"));
	assert_int_not_equal(digest_of("k3s stopped"), digest_of("k3s hangs"));
	assert_int_not_equal(digest_of("error 5: timeout"), digest_of("error 5: refused"));
}

static void set_finding(json_t *entry, const char *alert)
{
	json_object_set_new(entry, "findings", json_pack("[{ss}]", "alert", alert));
}

static void test_a_member_that_its_peer_misses_is_unreachable(void **state)
{
	json_t *list = json_array(), *a, *b;

	(void)state;
	add(list, 'a', 1, NOW_MS);
	add(list, 'b', 2, NOW_MS + MINUTE_MS);
	a = json_array_get(list, 0);
	b = json_array_get(list, 1);
	assert_false(report_list_is_unreachable(list, a, 0));
	set_finding(b, "KedgePairAlone");
	assert_true(report_list_is_unreachable(list, a, 0));
	assert_false(report_list_is_unreachable(list, b, 0));
	set_finding(a, "KedgeServerDown");
	assert_false(report_list_is_unreachable(list, a, NOW_MS + 1));
	add(list, 'a', 1, NOW_MS + 2 * MINUTE_MS);
	assert_false(report_list_is_unreachable(list, json_array_get(list, 0), 0));
	json_decref(list);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_report_that_is_not_repeated_stays_but_is_outdated),
		cmocka_unit_test(test_replacements_never_displace_the_other_member),
		cmocka_unit_test(test_a_clone_does_not_keep_hiding_its_original),
		cmocka_unit_test(test_members_with_one_id_are_two_machines),
		cmocka_unit_test(test_a_member_that_its_peer_misses_is_unreachable),
		cmocka_unit_test(test_malformed_reports_are_refused),
		cmocka_unit_test(test_an_oversized_report_is_refused),
		cmocka_unit_test(test_the_hub_cleans_what_a_site_sends),
		cmocka_unit_test(test_figures_are_no_change_but_words_are),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
