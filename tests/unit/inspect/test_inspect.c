/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect.c - what people ask about sync. */
#include "tests/unit/inspect/inspect_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define WIDGET "/registry/example.com/widgets/shop/one"

/* --- lists ------------------------------------------------------------------------------------ */

static void test_a_key_with_siblings_is_listed_at_both_sites(void **state)
{
	(void)state;
	begin();
	ask(BERLIN, "conflicts list");
	assert_string_equal(answer, "no conflicts\n");
	expect_counts(BERLIN, 0, 0, 0);
	two_images();
	for (size_t site = 0; site < 2; site++) {
		ask(site, "conflicts list");
		assert_int_equal(status, ANSWER_OK);
		says_row("open deployments/shop/web metadata.labels[tier], spec hub, berlin hub ");
		ask(site, "conflicts list --output json");
		assert_int_equal(count_in("conflicts"), 1);
		expect_counts(site, 1, 0, 0);
	}
	end();
}

static void test_what_a_client_writes_ends_the_conflict(void **state)
{
	(void)state;
	begin();
	two_images();
	rig_put(&rig.sites[BERLIN], WEB, deployment(4, 1, "app:new", "web-new"));
	rig_settle(&rig);
	for (size_t site = 0; site < 2; site++) {
		ask(site, "conflicts list");
		says_not("open");
		expect_counts(site, 0, 0, 0);
	}
	/* What berlin's client could not see is kept where it wrote. */
	ask(BERLIN, "conflicts list");
	says_row("superseded deployments/shop/web spec");
	ask(HUB, "conflicts list");
	assert_string_equal(answer, "no conflicts\n");
	end();
}

static void test_entries_of_a_map_are_columns(void **state)
{
	(void)state;
	begin();
	rig_put(&rig.sites[HUB], APP, config_map("u", "red", "1"));
	meet();
	part();
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "2"));
	rig_put(&rig.sites[BERLIN], APP, config_map("u", "blue", "1"));
	meet();
	ask(BERLIN, "conflicts list");
	says("configmaps/shop/app  data[color]");
	says_not("data[size]");
	ask(BERLIN, "conflicts show configmaps/shop/app");
	says("green");
	says("blue");
	end();
}

/* Values that are the same are no conflict, nor is what only apiservers count. */
static void test_what_nobody_has_to_decide_is_quiet(void **state)
{
	(void)state;
	begin();
	rig_put(&rig.sites[HUB], "/registry/configmaps/shop/app", config_map("u", "red", "1"));
	meet();
	part();
	rig_put(&rig.sites[HUB], "/registry/configmaps/shop/app", config_map("u", "blue", "1"));
	rig_put(&rig.sites[BERLIN], "/registry/configmaps/shop/app", config_map("u", "blue", "1"));
	meet();
	expect_counts(BERLIN, 0, 1, 0);
	ask(BERLIN, "conflicts list");
	assert_string_equal(answer, "no conflicts\n");
	ask(BERLIN, "conflicts list --all");
	says_row("no decision needed configmaps/shop/app data[color]");
	ask(BERLIN, "conflicts show configmaps/shop/app");
	says_row("state: no conflict");
	end();
}

static void many_conflicts(unsigned count)
{
	char key[64];

	for (unsigned i = 0; i < count; i++) {
		snprintf(key, sizeof(key), "/registry/configmaps/%s/app%u", i % 2 ? "b" : "a", i);
		rig_put(&rig.sites[HUB], key, config_map("u", "red", "1"));
	}
	meet();
	part();
	for (unsigned i = 0; i < count; i++) {
		snprintf(key, sizeof(key), "/registry/configmaps/%s/app%u", i % 2 ? "b" : "a", i);
		rig_put(&rig.sites[HUB], key, config_map("u", "green", "1"));
		rig_put(&rig.sites[BERLIN], key, config_map("u", "blue", "1"));
	}
	meet();
}

/* What is behind --from in the answer; empty: the list ends here. */
static const char *more(char *mark, size_t size)
{
	const char *at = strstr(answer, "more: --from '");

	mark[0] = 0;
	if (at)
		snprintf(mark, size, "%.*s", (int)strcspn(at + 14, "'"), at + 14);
	return mark;
}

static void test_a_list_that_is_cut_says_where_to_go_on(void **state)
{
	char question[256], mark[200] = "";
	unsigned lists = 0, rows = 0;

	(void)state;
	begin();
	many_conflicts(7);
	for (unsigned i = 0; i < 4; i++) {
		snprintf(question, sizeof(question),
			 "conflicts resolve configmaps/%s/app%u --take berlin", i % 2 ? "b" : "a",
			 i);
		ask(BERLIN, question);
		assert_int_equal(status, ANSWER_OK);
	}
	do {
		snprintf(question, sizeof(question), "conflicts list --limit 2%s%s",
			 mark[0] ? " --from " : "", mark);
		ask(BERLIN, question);
		assert_int_equal(status, ANSWER_OK);
		for (const char *at = answer; (at = strstr(at, "data[color]")); at++)
			rows++;
		lists++;
	} while (*more(mark, sizeof(mark)) && lists < 20);
	assert_int_equal(rows, 7);
	assert_int_equal(lists, 4);
	ask(BERLIN, "conflicts list --namespace b");
	says("configmaps/b/app5");
	says_not("configmaps/a/");
	ask(BERLIN, "conflicts list --kind deployments");
	assert_string_equal(answer, "no conflicts\n");
	ask(BERLIN, "conflicts list --kind confgmaps");
	assert_int_equal(status, ANSWER_FAILED);
	says("did you mean configmaps?");
	ask(BERLIN, "conflicts list --kind confgmaps.example.com");
	assert_string_equal(answer, "no conflicts\n");
	ask(BERLIN, "conflicts list --kind CM --namespace a");
	says("configmaps/a/");
	ask(BERLIN, "conflicts list --kind configmaps --namespace a --output json");
	assert_int_equal(count_in("conflicts"), 4);
	end();
}

/* --- one key ---------------------------------------------------------------------------------- */

static void test_show_tells_where_values_differ(void **state)
{
	json_t *tree, *column;

	(void)state;
	begin();
	two_images();
	ask(HUB, "conflicts show deployments/shop/web");
	says("hub@3");
	says("berlin@3");
	says("web-berlin");
	says("template.spec.containers[app].image  app:hub  app:berlin\n");
	says_not("log:1");
	ask(HUB, "conflicts show /registry/deployments/shop/web --full --output json");
	says("log:1");
	tree = parsed();
	column = json_array_get(json_object_get(tree, "columns"), 1);
	assert_string_equal(json_string_value(json_object_get(column, "column")), "spec");
	assert_int_equal(json_array_size(json_object_get(column, "siblings")), 2);
	json_decref(tree);
	end();
}

static void test_explain_names_row_winner_and_what_would_change_it(void **state)
{
	(void)state;
	begin();
	two_images();
	ask(BERLIN, "conflicts explain deployments/shop/web");
	says("rule `*` (built in, profile twin), * = creator");
	says("hub (the cloud, which created the object) wins over berlin (a site): the rules rank "
	     "it"
	     " higher");
	says("kedge conflicts resolve deployments/shop/web --take berlin");
	says("sync.kedge.dev/owner");
	end();
}

static void test_explain_tells_of_later_writes(void **state)
{
	static const char *const widget =
		"{\"apiVersion\":\"example.com/"
		"v1\",\"kind\":\"Widget\",\"metadata\":{\"annotations\":"
		"{\"sync.kedge.dev/"
		"owner\":\"lww\"},\"name\":\"one\",\"namespace\":\"shop\",\"uid\":"
		"\"u\"},\"spec\":{\"size\":%d}}";
	char value[512];

	(void)state;
	begin();
	for (int size = 1; size <= 3; size++) {
		snprintf(value, sizeof(value), widget, size);
		rig_put(&rig.sites[size == 2 ? BERLIN : HUB], WIDGET, value);
		if (size == 1) {
			meet();
			part();
		}
		rig.now_ms += 10000;
	}
	meet();
	ask(BERLIN, "conflicts explain example.com/widgets/shop/one");
	says("the last write wins, according to the object's annotation");
	says("hub wins over berlin: the rules rank both equally, and the later write wins");
	ask(BERLIN, "conflicts show example.com/widgets/shop/one");
	says("size   3    2");
	end();
}

static void test_a_key_without_siblings_says_so(void **state)
{
	(void)state;
	begin();
	rig_put(&rig.sites[HUB], WEB, deployment(1, 1, "app:1", "web"));
	ask(HUB, "conflicts show deployments/shop/web");
	says_row("state: no conflict");
	ask(HUB, "conflicts explain deployments/shop/web");
	says("No conflict");
	ask(HUB, "conflicts show deployments/shop/nothing");
	assert_int_equal(status, ANSWER_FAILED);
	says("deployments/shop/nothing: there is no such key. Write");
	ask(HUB, "conflicts resolve deployments/shop/web --take hub");
	assert_int_equal(status, ANSWER_FAILED);
	says("has no conflicting version");
	end();
}

/* --- words, values ---------------------------------------------------------------------------- */

static void test_what_is_not_understood_is_refused(void **state)
{
	(void)state;
	begin();
	ask(HUB, "conflicts");
	assert_int_equal(status, ANSWER_FAILED);
	says("does not know this command");
	ask(HUB, "conflicts show");
	assert_int_equal(status, ANSWER_FAILED);
	says("needs an argument");
	ask(HUB, "conflicts list --limit 0");
	assert_int_equal(status, ANSWER_FAILED);
	says("--limit must be a number from 1 to 1000");
	ask(HUB, "conflicts list --fast");
	assert_int_equal(status, ANSWER_FAILED);
	says("does not know the flag --fast");
	ask(HUB, "conflicts list one two");
	assert_int_equal(status, ANSWER_FAILED);
	says("unexpected argument");
	end();
}

static void test_values_cannot_steer_a_terminal(void **state)
{
	(void)state;
	begin();
	rig_put(&rig.sites[HUB], APP, config_map("u", "red", "1"));
	meet();
	part();
	rig_put(&rig.sites[HUB], APP, config_map("u", "\\u001b[2Jgreen\\u009b\\n", "1"));
	rig_put(&rig.sites[BERLIN], APP, config_map("u", "blue", "1"));
	meet();
	ask(BERLIN, "conflicts show configmaps/shop/app");
	says("\\x1b[2Jgreen\\u009b\\n");
	for (const char *at = answer; *at; at++)
		assert_true(*at == '\n' || (unsigned char)*at >= ' ');
	end();
}

static void test_secrets_are_hidden(void **state)
{
	static const char *const secret =
		"{\"kind\":\"Secret\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"key\","
		"\"namespace\":"
		"\"shop\",\"uid\":\"u\"},\"data\":{\"password\":\"%s\"},\"type\":\"Opaque\"}";
	char value[512];
	static const char *const words[] = {"b25l", "dHdv", "dGhyZWU="};

	(void)state;
	begin();
	for (int i = 0; i < 3; i++) {
		snprintf(value, sizeof(value), secret, words[i]);
		rig_put(&rig.sites[i == 2 ? BERLIN : HUB], "/registry/secrets/shop/key", value);
		if (!i) {
			meet();
			part();
		}
	}
	meet();
	ask(BERLIN, "conflicts show secrets/shop/key");
	says("data[password]");
	says("hidden, 17 bytes; --full shows it");
	says_not("dHdv");
	ask(BERLIN, "conflicts show secrets/shop/key --full");
	says("dHdv");
	end();
}

/* --- what is told without being asked --------------------------------------------------------- */

static void keep_text(void *context, const struct conflict_brief *brief)
{
	snprintf(context, 1024, "%.*s %.*s: %.*s", (int)brief->kind.size,
		 (const char *)brief->kind.data, (int)brief->key_text.size,
		 (const char *)brief->key_text.data, (int)brief->text.size,
		 (const char *)brief->text.data);
}

/* A restored site conflicts with its own write from after the backup. */
static void test_two_incarnations_of_a_site_are_told_apart(void **state)
{
	struct rig_site *berlin = &rig.sites[BERLIN];
	char backup[300], text[1024] = "";
	const char *command;

	(void)state;
	begin();
	rig_put(berlin, APP, config_map("u", "red", "1"));
	meet();
	part();
	snprintf(backup, sizeof(backup), "%s.backup", berlin->dir);
	inspect_free(inspects[BERLIN]);
	rig_stop(berlin);
	rig_copy_folder(berlin->dir, backup);
	rig_start(berlin);
	begin_inspect(BERLIN);
	rig_put(berlin, APP, config_map("u", "green", "1"));
	meet();
	part();
	inspect_free(inspects[BERLIN]);
	rig_stop(berlin);
	rig_copy_folder(backup, berlin->dir);
	rig_remove_folder(backup);
	berlin->watermark_bytes = 0;
	rig_start(berlin);
	begin_inspect(BERLIN);
	rig_put(berlin, APP, config_map("u", "blue", "1"));
	meet();

	assert_int_equal(inspect_brief(inspects[HUB], BYTES_LITERAL(APP), keep_text, text), ERR_OK);
	assert_non_null(strstr(text, "(the effective value is berlin's, not its other value)"));
	ask(HUB, "conflicts resolve configmaps/shop/app --take berlin");
	says("is ambiguous");

	assert_non_null(strstr(rig_get(&rig.sites[HUB], APP), "blue"));
	ask(HUB, "conflicts explain configmaps/shop/app");
	command = strstr(answer, "conflicts resolve ");
	assert_non_null(command);
	snprintf(text, sizeof(text), "%.*s", (int)strcspn(command, "\n"), command);
	ask(HUB, text);
	assert_int_equal(status, ANSWER_OK);
	assert_non_null(strstr(rig_get(&rig.sites[HUB], APP), "green"));
	end();
}

static void test_a_conflict_is_told_once_and_in_a_sentence(void **state)
{
	char text[1024] = "";

	(void)state;
	begin();
	two_images();
	for (size_t site = 0; site < 2; site++)
		assert_int_equal(rig.sites[site].notices[NOTICE_SIBLINGS], 1);
	/* The object goes on changing; the conflict is the same. */
	rig_put(&rig.sites[HUB], WEB, deployment(3, 7, "app:hub", "web-hub"));
	rig_settle(&rig);
	for (size_t site = 0; site < 2; site++)
		assert_int_equal(rig.sites[site].notices[NOTICE_SIBLINGS], 1);
	assert_int_equal(inspect_brief(inspects[BERLIN], BYTES_LITERAL(WEB), keep_text, text),
			 ERR_OK);
	assert_non_null(strstr(
		text,
		"Deployment deployments/shop/web: Conflicting writes to metadata.labels[tier] (the "
		"effective value is hub's, not berlin's), spec (the effective value is hub's, not "
		"berlin's). Decided by rule `*` (built in, profile twin)"));
	text[0] = 0;
	rig_put(&rig.sites[BERLIN], WEB, deployment(4, 1, "app:new", "web-new"));
	rig_settle(&rig);
	assert_int_equal(inspect_brief(inspects[BERLIN], BYTES_LITERAL(WEB), keep_text, text),
			 ERR_OK);
	assert_string_equal(text, "");
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_key_with_siblings_is_listed_at_both_sites),
		cmocka_unit_test(test_what_a_client_writes_ends_the_conflict),
		cmocka_unit_test(test_entries_of_a_map_are_columns),
		cmocka_unit_test(test_what_nobody_has_to_decide_is_quiet),
		cmocka_unit_test(test_a_list_that_is_cut_says_where_to_go_on),
		cmocka_unit_test(test_show_tells_where_values_differ),
		cmocka_unit_test(test_explain_names_row_winner_and_what_would_change_it),
		cmocka_unit_test(test_explain_tells_of_later_writes),
		cmocka_unit_test(test_a_key_without_siblings_says_so),
		cmocka_unit_test(test_what_is_not_understood_is_refused),
		cmocka_unit_test(test_values_cannot_steer_a_terminal),
		cmocka_unit_test(test_secrets_are_hidden),
		cmocka_unit_test(test_two_incarnations_of_a_site_are_told_apart),
		cmocka_unit_test(test_a_conflict_is_told_once_and_in_a_sentence),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
