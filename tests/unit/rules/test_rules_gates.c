/* SPDX-License-Identifier: Apache-2.0 */
/* test_rules_gates.c - the gates of a rule file; names of kinds. */
#include "sync/core/rules/gates.h"
#include "sync/core/rules/internal.h"
#include "sync/core/rules/kind.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct rules *parsed(const char *yaml)
{
	char problem[RULES_PROBLEM_BYTES];
	struct rules *rules = NULL;

	if (rules_parse(bytes_of_string(yaml), &rules, problem))
		fail_msg("%s: %s", yaml, problem);
	return rules;
}

static struct rules_key key_of(const struct rules *rules, const char *key)
{
	return rules_key_of(rules, bytes_of_string(key));
}

static void test_without_gates_all_comes_in(void **state)
{
	struct rules *rules = parsed("profile: twin\n");
	const struct gates *gates = rules_gates(rules, BYTES_LITERAL("berlin"));
	struct rules_key key = key_of(rules, "/registry/secrets/shop/a");

	(void)state;
	assert_int_equal(gates->on_reconnect, RECONNECT_AUTO);
	assert_int_equal(gates->secrets, SECRETS_SYNC);
	assert_int_equal(gates->breaker_deletes, BREAKER_DELETES_DEFAULT);
	assert_true(gates_allow(gates, &key));
	rules_free(rules);
}

static void test_a_hub_has_gates_for_single_sites(void **state)
{
	struct rules *rules =
		parsed("gates:\n"
		       "  sites:\n"
		       "    - site: berlin\n"
		       "      on-reconnect: auto\n"
		       "  on-reconnect: hold-if\n"
		       "  hold-if:\n"
		       "    away-longer-than: 12h\n"
		       "    changes-more-than: 100\n"
		       "    was-restored: true\n"
		       "  secrets: hold\n"
		       "  breaker: {deletes: 7, percent: 50, hold-last-node: false,\n"
		       "    cluster-scoped-deletes: 5, cluster-scoped-percent: 10}\n");
	const struct gates *all = rules_gates(rules, BYTES_LITERAL("oslo"));
	const struct gates *berlin = rules_gates(rules, BYTES_LITERAL("berlin"));

	(void)state;
	assert_int_equal(all->on_reconnect, RECONNECT_HOLD_IF);
	assert_int_equal(all->hold_if.away_ms, 12 * 3600 * 1000);
	assert_int_equal(all->hold_if.changes, 100);
	assert_true(all->hold_if.restored);
	assert_int_equal(all->hold_if.deletes, GATES_OFF);
	assert_int_equal(all->breaker_deletes, 7);
	assert_int_equal(all->breaker_permille, 500);
	assert_int_equal(berlin->cluster_deletes, 5);
	assert_int_equal(berlin->cluster_permille, 100);
	assert_false(berlin->holds_last_node);
	assert_int_equal(berlin->on_reconnect, RECONNECT_AUTO);
	assert_int_equal(berlin->secrets, SECRETS_HOLD); /* as for all */
	rules_free(rules);
}

static void test_others_write_what_they_may(void **state)
{
	static const struct {
		const char *key;
		bool allowed;
	} keys[] = {
		{"/registry/configmaps/team-a/x", true},
		{"/registry/secrets/team-a/x", false},
		{"/registry/configmaps/other/x", false},
		{"/registry/configmaps/team-secret/x", false},
		{"/registry/minions/one", true},
		{"/registry/clusterroles/admin", false},
		{"/registry/example.com/widgets/other/x", true},
	};
	struct rules *rules = parsed("gates:\n"
				     "  others-may-write:\n"
				     "    - namespaces: [\"team-*\"]\n"
				     "      kinds: [configmaps]\n"
				     "    - kinds: [nodes, widgets]\n"
				     "  others-may-not-write:\n"
				     "    - namespaces: [team-secret]\n");

	(void)state;
	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
		struct rules_key key = key_of(rules, keys[i].key);

		if (gates_allow(rules_gates(rules, bytes_of(NULL, 0)), &key) != keys[i].allowed)
			fail_msg("%s", keys[i].key);
	}
	rules_free(rules);
}

static void test_secrets_never_are_a_rule_and_gates_are_not(void **state)
{
	static const char *const texts[] = {"", "gates: {secrets: hold, on-reconnect: hold}\n",
					    "gates: {secrets: never}\n"};
	uint8_t hashes[3][RULES_HASH_BYTES];

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		struct rules *rules = parsed(texts[i]);
		const struct rule *rule = rules_find(rules, BYTES_LITERAL("/registry/secrets/a/b"));

		assert_int_equal(rules_hash(rules, hashes[i]), ERR_OK);
		assert_int_equal(rule->flow, i < 2 ? FLOW_BOTH : FLOW_NEVER);
		rules_free(rules);
	}
	assert_memory_equal(hashes[0], hashes[1], RULES_HASH_BYTES);
	assert_memory_not_equal(hashes[0], hashes[2], RULES_HASH_BYTES);
}

static void test_mistakes_are_named_with_their_mend(void **state)
{
	static const struct {
		const char *yaml;
		const char *problem;
	} cases[] = {
		{"gates:\n  on-reconnect: maybe\n", "line 2, column 17: on-reconnect cannot be "
						    "\"maybe\"; use auto, hold-if or hold"},
		{"gates:\n  on-reconnect: hold-if\n", "no condition is set"},
		{"gates:\n  hold-if: {changes-more-than: 1}\n",
		 "line 2, column 12: hold-if has no effect while on-reconnect is auto"},
		{"gates:\n  on-reconnect: hold-if\n  hold-if: {away-longer-than: 12}\n",
		 "the unit s, m, h or d"},
		{"gates:\n  on-reconnect: hold-if\n  hold-if: {deletes-more-than: few}\n",
		 "must be an integer"},
		{"gates:\n  breaker: {percent: 101}\n", "from 0 to 100"},
		{"gates:\n  others-may-write: [pods]\n", "an entry must be a mapping"},
		{"gates:\n  others-may-write: [{}]\n", "must have kinds, namespaces or both"},
		{"gates:\n  others-may-write: [{kinds: []}]\n", "kinds is empty"},
		{"gates:\n  cannot-read: apps/v1\n", "cannot-read must be a list"},
		{"gates:\n  sites: [{on-reconnect: hold}]\n", "needs a site name"},
		{"gates:\n  sites: [{site: a}, {site: a}]\n", "this site is listed twice"},
		{"gates:\n  sites: [{site: a, secrets: never}]\n", "cannot be set for one site"},
		{"gates:\n  secret: hold\n", "unknown setting \"secret\"; gates accepts"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		char problem[RULES_PROBLEM_BYTES];
		struct rules *rules = NULL;

		if (rules_parse(bytes_of_string(cases[i].yaml), &rules, problem) != ERR_MALFORMED)
			fail_msg("taken: %s", cases[i].yaml);
		if (!strstr(problem, cases[i].problem))
			fail_msg("%s gives \"%s\"", cases[i].yaml, problem);
	}
}

static void test_kinds_have_the_names_that_people_know(void **state)
{
	(void)state;
	assert_true(kind_is(BYTES_LITERAL("nodes"), BYTES_LITERAL("minions")));
	assert_true(kind_is(BYTES_LITERAL("minions"), BYTES_LITERAL("minions")));
	assert_true(kind_is(BYTES_LITERAL("services"), BYTES_LITERAL("services/specs")));
	assert_true(kind_is(BYTES_LITERAL("widgets"), BYTES_LITERAL("example.com/widgets")));
	assert_true(kind_is(BYTES_LITERAL("example.com/*"), BYTES_LITERAL("example.com/widgets")));
	assert_false(kind_is(BYTES_LITERAL("specs"), BYTES_LITERAL("services/specs")));
	assert_false(kind_is(BYTES_LITERAL("pods"), BYTES_LITERAL("podtemplates")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_without_gates_all_comes_in),
		cmocka_unit_test(test_a_hub_has_gates_for_single_sites),
		cmocka_unit_test(test_others_write_what_they_may),
		cmocka_unit_test(test_secrets_never_are_a_rule_and_gates_are_not),
		cmocka_unit_test(test_mistakes_are_named_with_their_mend),
		cmocka_unit_test(test_kinds_have_the_names_that_people_know),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
