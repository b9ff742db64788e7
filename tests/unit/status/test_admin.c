/* SPDX-License-Identifier: Apache-2.0 */
/* test_admin.c - the parts of the status page: markup, troubles, the table of slow requests. */
#include "shim/app/status/html.h"
#include "shim/base/clock.h"
#include "shim/base/thresholds.h"
#include "shim/metrics/slowest.h"
#include "shim/output/health_problems.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* --- markup ----------------------------------------------------------------------------------- */

static void expect_markup(struct html *html, const char *wanted)
{
	struct bytes bytes = buffer_bytes(&html->buffer);
	char *found = strndup((const char *)bytes.data, bytes.size);

	assert_false(html->has_failed);
	assert_string_equal(found, wanted);
	free(found);
	buffer_fini(&html->buffer);
	html->buffer = BUFFER_INIT(4096);
}

static void test_texts_of_others_are_escaped(void **state)
{
	struct html html = {.buffer = BUFFER_INIT(4096)};

	(void)state;
	html_text(&html, "</code><script>a('\"&');</script>");
	expect_markup(&html, "&lt;/code&gt;&lt;script&gt;a(&#39;&quot;&amp;&#39;);&lt;/script&gt;");
	html_text(&html, NULL);
	expect_markup(&html, "");
}

static void test_commands_become_code(void **state)
{
	struct html html = {.buffer = BUFFER_INIT(4096)};

	(void)state;
	html_prose(&html, "<Run> `a <b>` or `c`, not `d");
	expect_markup(&html, "&lt;Run&gt; <code>a &lt;b&gt;</code> or <code>c</code>, not `d");
}

static void test_figures_are_for_people(void **state)
{
	struct html html = {.buffer = BUFFER_INIT(4096)};

	(void)state;
	html_number(&html, 1234567);
	expect_markup(&html, "1,234,567");
	html_number(&html, 123);
	expect_markup(&html, "123");
	html_bytes(&html, 999);
	expect_markup(&html, "999&nbsp;B");
	html_bytes(&html, INT64_C(1610612736));
	expect_markup(&html, "1.5&nbsp;GiB");
}

static void test_a_gap_in_a_line_is_marked(void **state)
{
	struct html html = {.buffer = BUFFER_INIT(4096)};
	json_t *values = json_loads("[0,10,null,null,5]", 0, NULL);

	(void)state;
	html_line(&html, values, 1, "lag");
	expect_markup(
		&html,
		"<svg role=img preserveAspectRatio=none aria-label=\"lag\" viewBox=\"0 0 4 40\">"
		"<path class=base d=\"M0 40H4\"/>"
		"<path class=area d=\"M0 40L0 40L1 0L1 40Z\"/><path class=line d=\"M0 40L1 0\"/>"
		"<rect class=gap x=1 width=3 height=40 />"
		"<path class=area d=\"M4 40L4 20L4 40Z\"/><path class=line d=\"M4 20h.5\"/></svg>");
	json_decref(values);
}

/* --- troubles --------------------------------------------------------------------------------- */

#define NOW_S INT64_C(1800000000)

static const struct health well = {
	.database_bytes = 10,
	.quota_bytes = 100,
	.disk_free_bytes = 50,
	.disk_bytes = 100,
	.backup_timestamp_seconds = NOW_S - DAY_S,
};

/* The alerts in one line. */
static void expect_troubles(const struct health *health, const char *wanted)
{
	char found[512] = "";
	struct problems problems;

	problems_init(&problems, PROBLEMS_WITH_TEXTS);
	health_problems_add(&problems, health, NOW_S);
	for (size_t i = 0; i < problems.count; i++) {
		size_t used = strlen(found);

		snprintf(found + used, sizeof(found) - used, "%s ", problems.list[i].name);
	}
	assert_string_equal(found, wanted);
	problems_fini(&problems);
}

#define EXPECT_WITH(field, value, wanted)                                                          \
	do {                                                                                       \
		struct health ill = well;                                                          \
		ill.field = (value);                                                               \
		expect_troubles(&ill, wanted);                                                     \
	} while (0)

static void test_free_pages_do_not_count_against_the_quota(void **state)
{
	struct health compacted = well;

	(void)state;
	compacted.database_bytes = 100;
	compacted.quota_used_bytes = 70;
	expect_troubles(&compacted, "");
}

static void test_troubles_are_named_as_their_alerts(void **state)
{
	(void)state;
	expect_troubles(&well, "");
	EXPECT_WITH(disk_free_bytes, 9, "KedgeDiskAlmostFull ");
	EXPECT_WITH(disk_free_bytes, 10, "");
	EXPECT_WITH(database_bytes, 85, "KedgeDatabaseAlmostFull ");
	EXPECT_WITH(quota_used_bytes, 85, "KedgeDatabaseAlmostFull ");
	EXPECT_WITH(quota_bytes, 0, "");
	EXPECT_WITH(nospace_alarm, 1, "KedgeDatabaseFull ");
	EXPECT_WITH(corrupt_alarm, 1, "KedgeDataDamaged ");
	EXPECT_WITH(slowest_commit_milliseconds, 1024, "");
	EXPECT_WITH(slowest_commit_milliseconds, 2048, "KedgeDiskSlow ");
	EXPECT_WITH(certificate_expiry_timestamp_seconds, NOW_S - 1, "KedgeCertificateExpires ");
	EXPECT_WITH(certificate_expiry_timestamp_seconds, NOW_S + 15 * DAY_S, "");
	EXPECT_WITH(backup_timestamp_seconds, 0, "KedgeBackupTooOld ");
	EXPECT_WITH(backup_timestamp_seconds, NOW_S - 3 * DAY_S, "KedgeBackupTooOld ");
}

static void test_problems_are_sorted_by_severity_and_keep_their_order(void **state)
{
	static const char *const severities[] = {"info", "warning", "critical", "warning",
						 "critical"};
	static const int wanted[] = {2, 4, 1, 3, 0};
	struct problem problem = problem_of(PROBLEM_NOTICE, NULL);
	struct problems problems;

	(void)state;
	problems_init(&problems, PROBLEMS_WITH_TEXTS);
	for (int i = 0; i < 5; i++) {
		problem.severity = severity_named(severities[i]);
		problems_report(&problems, problem, "%d", i);
	}
	for (size_t i = 0; i < 5; i++)
		assert_int_equal(problems.list[i].cause[0] - '0', wanted[i]);
	problems_fini(&problems);
}

static void test_an_omitted_problem_still_needs_an_operator(void **state)
{
	struct problems problems;

	(void)state;
	problems_init(&problems, PROBLEMS_WITH_TEXTS);
	for (int i = 0; i < 2000; i++)
		problems_raise(&problems, PROBLEM_NOTICE, "%4000d", i);
	problems_raise(&problems, PROBLEM_ENGINE_DEAD, "%5000d", 0);
	assert_int_equal(problems.count + problems.omitted, 2001);
	assert_int_equal(problems.list[0].severity, SEVERITY_INFO);
	assert_int_equal(problems.worst, SEVERITY_CRITICAL);
	assert_string_equal(problems_summarize(&problems).text, "");
	problems_fini(&problems);
}

/* --- the slowest requests --------------------------------------------------------------------- */

static const struct method put_method = {.service = "etcdserverpb.KV", .name = "Put"};
static const struct method txn_method = {.service = "etcdserverpb.KV", .name = "Txn"};
static const struct method watch_method = {
	.service = "etcdserverpb.Watch", .name = "Watch", .kind = METHOD_BIDI_STREAM};

static void add(struct slowest *slowest, const struct method *method, int64_t took_ms,
		int64_t now_s)
{
	const struct ended_call call = {
		.method = method,
		.request = BYTES_LITERAL("\x0a\1k\x12\1v"),
		.peer = "@",
		.took_ns = took_ms * NS_PER_MS,
	};

	slowest_add(slowest, &call, now_s * NS_PER_SECOND);
}

static void test_the_slowest_of_an_hour_are_kept(void **state)
{
	struct slow_call calls[SLOWEST_KEPT];
	struct slowest slowest;

	(void)state;
	slowest_init(&slowest);
	assert_int_equal(slowest_read(&slowest, 10000 * NS_PER_SECOND, calls), 0);
	add(&slowest, &put_method, 9, 10000); /* too fast */
	add(&slowest, &watch_method, 90000, 10000);
	for (int i = 0; i < 30; i++)
		add(&slowest, &put_method, 100 + (i * 7) % 30, 10000);
	add(&slowest, &put_method, 5000, 12000);
	assert_int_equal(slowest_read(&slowest, 12100 * NS_PER_SECOND, calls), SLOWEST_KEPT);
	assert_int_equal(calls[0].took_ns, 5000 * NS_PER_MS);
	assert_string_equal(calls[0].key, "k");
	for (int i = 1; i < SLOWEST_KEPT; i++)
		assert_int_equal(calls[i].took_ns, (130 - i) * NS_PER_MS);
	assert_int_equal(slowest_read(&slowest, 14000 * NS_PER_SECOND, calls), 1);
	assert_int_equal(slowest_read(&slowest, 20000 * NS_PER_SECOND, calls), 0);
	slowest_fini(&slowest);
}

static void expect_key(const struct method *method, struct bytes request, const char *wanted)
{
	assert_true(bytes_equal(request_key(method, request), bytes_of_string(wanted)));
}

static void test_a_request_is_known_by_its_key_and_never_by_a_value(void **state)
{
	(void)state;
	expect_key(&put_method, BYTES_LITERAL("\x0a\1k\x12\1v"), "k");
	expect_key(&put_method, BYTES_LITERAL("\x12\1v"), "");
	/* compare { key: k }; success { put { key: p value: v } } alone, and one without a key */
	expect_key(&txn_method, BYTES_LITERAL("\x0a\3\x1a\1k\x12\2\x12\0"), "k");
	expect_key(&txn_method, BYTES_LITERAL("\x12\x08\x12\6\x0a\1p\x12\1v"), "p");
	expect_key(&txn_method, BYTES_LITERAL("\x12\5\x12\3\x12\1v"), "");
	expect_key(&watch_method, BYTES_LITERAL(""), "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_texts_of_others_are_escaped),
		cmocka_unit_test(test_commands_become_code),
		cmocka_unit_test(test_an_omitted_problem_still_needs_an_operator),
		cmocka_unit_test(test_problems_are_sorted_by_severity_and_keep_their_order),
		cmocka_unit_test(test_figures_are_for_people),
		cmocka_unit_test(test_a_gap_in_a_line_is_marked),
		cmocka_unit_test(test_free_pages_do_not_count_against_the_quota),
		cmocka_unit_test(test_troubles_are_named_as_their_alerts),
		cmocka_unit_test(test_the_slowest_of_an_hour_are_kept),
		cmocka_unit_test(test_a_request_is_known_by_its_key_and_never_by_a_value),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
