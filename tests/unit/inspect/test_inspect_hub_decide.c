/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect_hub_decide.c - a hub sees what its site holds, and decides what the site allows. */
#include "sync/core/engine/decision/site_holds.h"
#include "sync/core/rules/gates.h"
#include "tests/unit/inspect/inspect_rig.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define SHOP "/registry/namespaces/shop"
#define WIDGETS "/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com"
#define NODE "/registry/minions/only"
#define OBJECT(meta) "{\"kind\":\"A\",\"apiVersion\":\"v1\",\"metadata\":{\"uid\":\"u\"" meta "}}"
#define DELETING ",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\",\"finalizers\":[\"a\"]"

static struct rig_site *const hub = &rig.sites[HUB], *const site = &rig.sites[BERLIN];
static struct rules *site_rules;
static unsigned audited[2], reports;
static bool loses_outcomes;

static void count_audit(void *context, const struct held_decision *decision)
{
	(void)decision;
	audited[((struct rig_site *)context)->number]++;
}

static enum message_kind kind_of(struct bytes bytes)
{
	struct message message;
	struct arena arena;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	message_fini(&message);
	arena_fini(&arena);
	return message.kind;
}

static bool spy(struct rig_link *link, struct bytes bytes)
{
	enum message_kind kind = kind_of(bytes);

	reports += kind == MESSAGE_HELD_REPORT;
	return loses_outcomes && link->to == hub && kind == MESSAGE_HELD_DECISION;
}

static void pass_seconds(unsigned seconds)
{
	for (unsigned i = 0; i < seconds; i++) {
		rig.now_ms += 1000;
		engine_tick(hub->engine);
		engine_tick(site->engine);
		while (rig_step(&rig))
			;
	}
}

static void reconnect(void)
{
	part();
	rig_connect(&rig, HUB, BERLIN);
	pass_seconds(10);
}

static void restart(struct rig_site *server)
{
	part();
	inspect_free(inspects[server->number]);
	rig_stop(server);
	rig_start(server);
	begin_inspect(server->number);
}

static void configure(const char *rule_file, bool accepts)
{
	char problem[RULES_PROBLEM_BYTES];
	struct rules *former = site_rules;

	if (rules_parse(bytes_of_string(rule_file), &site_rules, problem))
		fail_msg("%s", problem);
	site->config.ledger.rules = site_rules;
	site->config.ledger.gates = rules_gates(site_rules, bytes_of(NULL, 0));
	site->config.accepts_hub_decisions = accepts;
	restart(site);
	rules_free(former);
}

static void start(const char *rule_file)
{
	begin();
	for (size_t i = 0; i < 2; i++) {
		rig.sites[i].config.host.hub_decided = count_audit;
		rig.sites[i].config.ledger.twin = BYTES_LITERAL("berlin");
		audited[i] = 0;
	}
	reports = 0;
	rig.spy = spy;
	restart(hub);
	configure(rule_file, true);
	rig_put(site, SHOP, OBJECT(""));
	rig_put(site, WIDGETS, OBJECT(""));
	rig_put(site, NODE, OBJECT(""));
	rig_put(site, "/registry/secrets/shop/a", OBJECT(""));
	rig_put(site, "/registry/example.com/widgets/shop/a", OBJECT(""));
	reconnect();
}

static const struct site_holds_view *view(void)
{
	return site_holds_view(hub->engine);
}

static void hold_deletion(const char *key)
{
	rig_put(hub, key, OBJECT(DELETING));
	pass_seconds(10);
	assert_int_equal(view()->report.set_count, 1);
}

static bool is_deleting(struct rig_site *server, const char *key)
{
	return strstr(rig_get(server, key), "deletionTimestamp");
}

static void decide(const char *verb)
{
	char command[80];

	snprintf(command, sizeof(command), "pending %s --id %016" PRIx64, verb,
		 view()->report.sets[0].id);
	ask(HUB, command);
	assert_int_equal(status, ANSWER_OK);
}

static void expect_outcome(size_t at, enum held_outcome outcome, int64_t applied)
{
	assert_true(at < view()->decision_count);
	assert_int_equal(view()->decisions[at].outcome, outcome);
	assert_int_equal(view()->decisions[at].applied, applied);
}

static const char *numbered(unsigned number)
{
	static char key[64];

	snprintf(key, sizeof(key), "/registry/configmaps/shop/%04u", number);
	return key;
}

/* The hub deletes 400 of 404 objects.  The breaker lets 101 pass, and holds 299. */
static void hold_mass_deletion(void)
{
	for (unsigned i = 0; i < 404; i++)
		rig_put(site, numbered(i), OBJECT(""));
	pass_seconds(5);
	for (unsigned i = 0; i < 400; i++)
		rig_delete(hub, numbered(i));
	pass_seconds(10);
	assert_int_equal(view()->report.set_count, 1);
	assert_int_equal(view()->report.count, 299);
}

/* --- reports ---------------------------------------------------------------------------------- */

static void test_a_report_is_sent_once_and_survives_restarts(void **state)
{
	(void)state;
	start("gates: {}");
	assert_int_equal(reports, 0);
	hold_deletion(SHOP);
	rig_put(site, SHOP, OBJECT(",\"labels\":{\"a\":\"b\"}"));
	assert_int_equal(reports, 1);
	pass_seconds(700);
	assert_int_equal(reports, 1);
	restart(site);
	restart(hub);
	ask(HUB, "pending list");
	says("namespaces/shop");
	says("11 min old");
	reconnect();
	assert_int_equal(reports, 1);
	ask(BERLIN, "pending approve --all");
	pass_seconds(5);
	assert_int_equal(view()->report.count, 0);
	end();
}

static void test_reports_are_bounded_in_size_and_rate(void **state)
{
	char key[1024];

	(void)state;
	start("gates: {secrets: hold}");
	for (unsigned i = 0; i < 120; i++) {
		snprintf(key, sizeof(key), "/registry/secrets/n%u/\033[2J%0900u", i, i);
		rig_put(hub, key, OBJECT(""));
		pass_seconds(1);
	}
	pass_seconds(70);
	assert_in_range(reports, 2, 10);
	assert_int_equal(view()->report.count, 120);
	assert_in_range(view()->report.set_count, 20, HELD_SETS_MAX - 1);
	ask(HUB, "pending list");
	says_not("\033");
	ask(HUB, "pending list --json");
	assert_int_equal(count_in("held-at-sites"), view()->report.set_count + 1);
	end();
}

/* --- what a decision covers ------------------------------------------------------------------- */

static void test_a_decision_leaves_later_deletions_held(void **state)
{
	(void)state;
	start("gates: {}");
	hold_mass_deletion();
	part();
	decide("approve");
	rig_delete(hub, numbered(400));
	restart(hub);
	reconnect();
	expect_outcome(0, HELD_APPLIED, 299);
	assert_null(rig_get(site, numbered(399)));
	assert_non_null(rig_get(site, numbered(400)));
	assert_int_equal(view()->report.count, 1);
	end();
}

static void test_a_later_change_to_the_key_outdates_a_decision(void **state)
{
	(void)state;
	start("gates: {}");
	hold_deletion(SHOP);
	part();
	decide("approve");
	rig_put(hub, SHOP, OBJECT(DELETING ",\"labels\":{\"a\":\"b\"}"));
	reconnect();
	expect_outcome(0, HELD_OUTDATED, 0);
	assert_false(is_deleting(site, SHOP));
	end();
}

/* The site checks the set, and receives a change before its writer has applied the first page. */
static bool change_the_last_key(struct rig_link *link, struct bytes bytes)
{
	if (kind_of(bytes) != MESSAGE_HELD_DECISION)
		return false;
	rig.spy = spy;
	rig.is_slow = true;
	rig_deliver(link, bytes);
	rig_put(hub, numbered(399), OBJECT(DELETING));
	while (rig_pass(&rig))
		;
	rig.is_slow = false;
	return true;
}

static void test_a_key_that_changes_during_a_decision_stays_held(void **state)
{
	(void)state;
	start("gates: {}");
	hold_mass_deletion();
	rig.spy = change_the_last_key;
	decide("approve");
	pass_seconds(10);
	expect_outcome(0, HELD_OUTDATED, 298);
	assert_false(is_deleting(site, numbered(399)));
	expect_counts(BERLIN, 0, 0, 1);
	end();
}

static void test_an_interrupted_decision_continues(void **state)
{
	(void)state;
	start("gates: {}");
	hold_mass_deletion();
	site->takes_back = 2;
	decide("approve");
	expect_counts(BERLIN, 0, 0, 299 - PAGE_KEYS_MAX);
	restart(site);
	reconnect();
	expect_outcome(0, HELD_APPLIED, 299);
	expect_counts(BERLIN, 0, 0, 0);
	end();
}

static void test_a_repeated_decision_is_applied_once(void **state)
{
	(void)state;
	start("gates: {}");
	hold_deletion(SHOP);
	loses_outcomes = true;
	decide("reject");
	pass_seconds(10);
	loses_outcomes = false;
	assert_false(is_deleting(hub, SHOP));
	expect_outcome(0, HELD_WAITING, 0);
	hold_deletion(SHOP);
	restart(site);
	reconnect();
	expect_outcome(0, HELD_APPLIED, 1);
	assert_true(is_deleting(hub, SHOP));
	assert_int_equal(audited[HUB], 1);
	assert_int_equal(audited[BERLIN], 1);
	end();
}

static void test_a_waiting_decision_can_be_replaced(void **state)
{
	(void)state;
	start("gates: {}");
	hold_deletion(SHOP);
	part();
	for (unsigned i = 0; i < SITE_DECISIONS_MAX; i++) {
		decide("approve");
		decide("reject");
	}
	reconnect();
	expect_outcome(SITE_DECISIONS_MAX - 2, HELD_REPLACED, 0);
	expect_outcome(SITE_DECISIONS_MAX - 1, HELD_APPLIED, 1);
	assert_false(is_deleting(site, SHOP));
	end();
}

/* --- who may decide --------------------------------------------------------------------------- */

/* The hub decides before the site's configuration changes, so only the site can refuse. */
static void test_the_site_enforces_its_configuration(void **state)
{
	static const struct {
		const char *key;       /* NULL: a mass deletion */
		const char *rule_file; /* NULL: the site accepts no decisions */
		enum held_outcome outcome;
	} cases[] = {
		{SHOP, NULL, HELD_REFUSED},
		{SHOP, "gates: {secrets: hold}", HELD_REFUSED},
		{SHOP, "gates: {hub-manages: [shop]}", HELD_REFUSED},
		{SHOP, "gates: {on-reconnect: hold}", HELD_REFUSED},
		{SHOP, "gates: {others-may-not-write: [{kinds: [pods]}]}", HELD_REFUSED},
		{SHOP, "gates: {others-may-not-write: [{namespaces: [bank]}]}", HELD_APPLIED},
		{SHOP, "gates: {others-may-write: [{kinds: [namespaces]}]}", HELD_REFUSED},
		{SHOP, "gates: {others-may-write: [{namespaces: [shop]}]}", HELD_APPLIED},
		{SHOP, "gates: {breaker: {deletes: 1}}", HELD_REFUSED},
		{SHOP, "gates: {breaker: {deletes: 2}}", HELD_APPLIED},
		{SHOP, "gates: {breaker: {cluster-scoped-deletes: 3}}", HELD_REFUSED},
		{SHOP, "rules: [{key: namespaces, guarded: true}]", HELD_REFUSED},
		{WIDGETS, "gates: {secrets: hold}", HELD_APPLIED},
		{WIDGETS, "gates: {others-may-not-write: [{kinds: [widgets.example.com]}]}",
		 HELD_REFUSED},
		{NODE, "gates: {}", HELD_APPLIED},
		{NODE, "gates: {breaker: {hold-last-node: true}}", HELD_REFUSED},
		{NODE, "gates: {breaker: {hold-last-node: false}}", HELD_APPLIED},
		{SHOP, "gates: {breaker: {hold-last-node: true}}", HELD_APPLIED},
		{SHOP, "gates: {breaker: {cluster-scoped-deletes: 0}}", HELD_APPLIED},
		{NULL, "gates: {breaker: {cluster-scoped-deletes: 3}}", HELD_APPLIED},
		{NULL, "gates: {breaker: {deletes: 100}}", HELD_REFUSED},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		start("gates: {}");
		if (cases[i].key)
			hold_deletion(cases[i].key);
		else
			hold_mass_deletion();
		part();
		decide("approve");
		configure(cases[i].rule_file ? cases[i].rule_file : "gates: {}",
			  cases[i].rule_file);
		reconnect();
		if (view()->decisions[0].outcome != cases[i].outcome ||
		    !view()->report.count != (cases[i].outcome == HELD_APPLIED))
			fail_msg("case %zu: %s", i, ask(HUB, "pending list"));
		end();
	}
}

static void test_a_guard_does_not_hide_a_gate(void **state)
{
	(void)state;
	start("gates: {on-reconnect: hold}");
	hold_deletion(SHOP);
	assert_int_not_equal(view()->report.sets[0].id, 0);
	part();
	rig_put(hub, SHOP, OBJECT(DELETING ",\"labels\":{\"a\":\"b\"}"));
	rig_put(hub, WIDGETS, OBJECT(DELETING));
	reconnect();
	assert_int_equal(view()->report.set_count, 2);
	assert_int_equal(view()->report.sets[0].id | view()->report.sets[1].id, 0);
	end();
}

/* The site decides to hold Secrets after the breaker has held their deletion. */
static void test_the_hub_cannot_approve_a_mass_deletion_of_held_secrets(void **state)
{
	char key[64];

	(void)state;
	start("gates: {}");
	for (int deletes = 0; deletes < 2; deletes++) {
		for (unsigned i = 0; i < 120; i++) {
			snprintf(key, sizeof(key), "/registry/secrets/bank/%03u", i);
			if (deletes)
				rig_delete(hub, key);
			else
				rig_put(site, key, OBJECT(""));
		}
		pass_seconds(10);
	}
	assert_int_equal(view()->report.set_count, 1);
	part();
	decide("approve");
	configure("gates: {secrets: hold}", true);
	reconnect();
	expect_outcome(0, HELD_REFUSED, 0);
	assert_non_null(rig_get(site, key));
	end();
}

static void test_a_decision_about_a_namespace_covers_its_held_contents(void **state)
{
	(void)state;
	for (int approves = 0; approves < 2; approves++) {
		start("gates: {}");
		hold_deletion(SHOP);
		rig_delete(hub, "/registry/secrets/shop/a");
		pass_seconds(70);
		assert_int_equal(view()->report.set_count, 1);
		assert_int_equal(view()->report.count, 2);
		decide(approves ? "approve" : "reject");
		pass_seconds(10);
		expect_outcome(0, HELD_APPLIED, 2);
		assert_int_equal(is_deleting(site, SHOP), approves);
		assert_int_equal(!rig_get(site, "/registry/secrets/shop/a"), approves);
		end();
	}
}

static void test_a_decision_is_outdated_if_the_site_has_decided_first(void **state)
{
	(void)state;
	start("gates: {}");
	hold_deletion(SHOP);
	part();
	decide("approve");
	ask(BERLIN, "pending reject --all");
	reconnect();
	expect_outcome(0, HELD_OUTDATED, 0);
	assert_false(is_deleting(site, SHOP));
	end();
}

/* The site checks the set, and a client deletes the last key before the writer has reached it. */
static bool delete_the_last_key(struct rig_link *link, struct bytes bytes)
{
	if (kind_of(bytes) != MESSAGE_HELD_DECISION)
		return false;
	rig.spy = spy;
	rig.is_slow = true;
	rig_deliver(link, bytes);
	rig_delete(site, numbered(399));
	rig.is_slow = false;
	return true;
}

static void test_a_key_that_the_site_deletes_meanwhile_counts_only_as_approved(void **state)
{
	(void)state;
	for (int approves = 0; approves < 2; approves++) {
		start("gates: {}");
		hold_mass_deletion();
		rig.spy = delete_the_last_key;
		decide(approves ? "approve" : "reject");
		pass_seconds(10);
		expect_outcome(0, approves ? HELD_APPLIED : HELD_OUTDATED, 298 + approves);
		assert_null(rig_get(site, numbered(399)));
		end();
	}
}

static void test_an_interrupted_decision_is_audited_when_another_replaces_it(void **state)
{
	(void)state;
	start("gates: {}");
	hold_mass_deletion();
	site->takes_back = 2;
	decide("approve");
	restart(site);
	decide("reject");
	assert_int_equal(audited[BERLIN], 0);
	reconnect();
	expect_outcome(0, HELD_OUTDATED, PAGE_KEYS_MAX);
	expect_outcome(1, HELD_OUTDATED, 0);
	assert_int_equal(audited[BERLIN], 2);
	expect_counts(BERLIN, 0, 0, 299 - PAGE_KEYS_MAX);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_report_is_sent_once_and_survives_restarts),
		cmocka_unit_test(test_reports_are_bounded_in_size_and_rate),
		cmocka_unit_test(test_a_decision_leaves_later_deletions_held),
		cmocka_unit_test(test_a_later_change_to_the_key_outdates_a_decision),
		cmocka_unit_test(test_a_key_that_changes_during_a_decision_stays_held),
		cmocka_unit_test(test_an_interrupted_decision_continues),
		cmocka_unit_test(test_a_repeated_decision_is_applied_once),
		cmocka_unit_test(test_a_waiting_decision_can_be_replaced),
		cmocka_unit_test(test_the_site_enforces_its_configuration),
		cmocka_unit_test(test_a_guard_does_not_hide_a_gate),
		cmocka_unit_test(test_the_hub_cannot_approve_a_mass_deletion_of_held_secrets),
		cmocka_unit_test(test_a_decision_about_a_namespace_covers_its_held_contents),
		cmocka_unit_test(test_a_decision_is_outdated_if_the_site_has_decided_first),
		cmocka_unit_test(
			test_a_key_that_the_site_deletes_meanwhile_counts_only_as_approved),
		cmocka_unit_test(test_an_interrupted_decision_is_audited_when_another_replaces_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
