/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/lasting.h"
#include "deploy/machine/doctor/public_text.h"
#include "deploy/machine/doctor/survey.h"
#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/system/systemctl.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

static void a_finding_is_reported_when_it_has_lasted(void **state)
{
	static const struct {
		int now_s;
		int grace_s; /* -1: the run has no finding; -2: nor does the server respond */
		size_t reported;
	} runs[] = {{0, 115, 0},   {100, -1, 0},  {125, -1, 0},	  {150, 115, 0}, {225, -1, 0},
		    {250, 115, 0}, {275, 115, 1}, {300, 1800, 1}, {325, -2, 1},	 {350, -2, 1},
		    {375, 115, 1}, {400, -1, 0},  {425, -1, 0},	  {450, 15, 0},	 {475, -1, 0},
		    {500, 15, 0},  {525, 15, 1}};
	json_t *previous = NULL, *last = NULL;

	(void)state;
	for (size_t i = 0; i < COUNT(runs); i++) {
		const struct lasting lasting = {runs[i].now_s, previous, json_object(),
						json_array()};
		struct findings findings = {0};

		if (runs[i].grace_s >= 0)
			findings_report(&findings,
					VERDICT(KUBERNETES_DOWN, "api", runs[i].grace_s, NULL),
					"cause %zu", i);
		lasting_add_findings(&lasting, &findings);
		lasting_finish(&lasting, runs[i].grace_s != -2, last);
		assert_int_equal(json_array_size(lasting.reported), runs[i].reported);
		findings_fini(&findings);
		json_decref(last);
		last = lasting.reported;
		json_decref(previous);
		previous = lasting.since;
	}
	json_decref(previous);
	json_decref(last);
}

static void only_the_own_problems_of_the_server_are_passed_on(void **state)
{
	static const struct {
		const char *alert, *severity, *site, *source;
		size_t reported; /* in two runs */
	} rows[] = {
		{"KedgeCannotCommit", "critical", NULL, NULL, 1},
		{"KedgePairWaits", "critical", NULL, NULL, 2},
		{"KedgePairAlone", "warning", NULL, NULL, 0},
		{"KedgeBackupTooOld", "info", NULL, NULL, 0},
		{"KedgeKubernetesDown", "critical", NULL, "machine", 0},
		{"KedgeSiteHoldsChanges", "warning", "hub", NULL, 0},
		{"KedgeEngineDead", "critical", "hub", NULL, 1},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		json_t *status = json_pack(
			"{s{s{}} s[{ss ss ss* ss* ss ss}]}", "pair-status", "waiting", "problems",
			"alert", rows[i].alert, "severity", rows[i].severity, "site", rows[i].site,
			"source", rows[i].source, "says", "/private", "do", "/private");
		const struct lasting first = {0, NULL, json_object(), json_array()};
		const struct lasting second = {25, first.since, json_object(), first.reported};
		char text[1024] = "";

		lasting_add_problems(&first, status, "/data");
		lasting_add_problems(&second, status, "/data");
		assert_int_equal(json_array_size(first.reported), rows[i].reported);
		json_dumpb(first.reported, text, sizeof(text) - 1, 0);
		assert_null(strstr(text, "private"));
		json_decref(first.since);
		json_decref(second.since);
		json_decref(first.reported);
		json_decref(status);
	}
}

static void a_public_text_has_no_keys_values_or_passwords(void **state)
{
	static const char *const rows[][2] = {
		{"cannot open /srv/data/kedge.db: I/O error",
		 "cannot open /srv/data/kedge.db: I/O error"},
		{"see `/etc/kedge/a.yaml` (sync/site.pem)",
		 "see `/etc/kedge/a.yaml` (sync/site.pem)"},
		{"lost /registry/secrets/a/b and secrets/c", "lost ... and ..."},
		{"key \"a \"b\" c\" is lost", "key ... is lost"},
		{"key \"a \"b\" cut off", "key ..."},
		{"proxy me:password@proxy:3128 fails", "proxy ... fails"},
		{"run `kedge repair --give-up my key`", "run `kedge repair --give-up KEY`"},
		{"", ""},
	};
	char text[PUBLIC_TEXT_BYTES], large[3 * PUBLIC_TEXT_BYTES] = "";

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++)
		assert_string_equal(public_text(rows[i][0], "/srv/data", text), rows[i][1]);
	memset(large, ' ', sizeof(large) - 1);
	assert_int_equal(strlen(public_text(large, "", text)), PUBLIC_TEXT_BYTES - 1);
}

static json_t *count_run(void *count)
{
	return json_integer(++*(int *)count);
}

static void an_expensive_step_runs_rarely_until_its_inputs_change(void **state)
{
	int count = 0;
	struct survey_step step = {"step", "old", 300, count_run, &count};
	json_t *memory = json_object();

	(void)state;
	for (int now_s = 0; now_s <= 1000; now_s += 25) {
		json_t *result = survey_cached(memory, &step, now_s);

		assert_int_equal(json_integer_value(result), count);
		json_decref(result);
	}
	assert_int_equal(count, 8); /* at 0, 25, 50, 100, 200, 400, 700 and 1000 s */
	step.inputs = "new";
	json_decref(survey_cached(memory, &step, 1001));
	assert_int_equal(count, 9);
	json_decref(memory);
}

static void the_properties_of_a_unit_give_its_state(void **state)
{
	static const struct {
		const char *active, *name, *value;
		enum unit_state state;
	} rows[] = {
		{"", "Job", "", UNIT_UNKNOWN},
		{"inactive", "Job", "", UNIT_STOPPED},
		{"inactive", "Job", "17", UNIT_STARTING},
		{"inactive", "LoadState", "not-found", UNIT_MISSING},
		{"activating", "NRestarts", "0", UNIT_STARTING},
		{"activating", "NRestarts", "3", UNIT_RESTARTING},
		{"active", "NRestarts", "3", UNIT_RUNNING},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		json_t *unit = json_pack("{ss ss}", "ActiveState", rows[i].active, rows[i].name,
					 rows[i].value);

		assert_int_equal(systemctl_state(unit), rows[i].state);
		json_decref(unit);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_finding_is_reported_when_it_has_lasted),
		cmocka_unit_test(only_the_own_problems_of_the_server_are_passed_on),
		cmocka_unit_test(a_public_text_has_no_keys_values_or_passwords),
		cmocka_unit_test(an_expensive_step_runs_rarely_until_its_inputs_change),
		cmocka_unit_test(the_properties_of_a_unit_give_its_state),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
