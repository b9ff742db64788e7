/* SPDX-License-Identifier: Apache-2.0 */
/* A change at a site crosses the cloud's deletion of an object that has finalizers. */
#include "sync/core/engine/gate/verdict.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/rules/gates.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define SITE 0
#define HUB 1
#define KEY "/registry/example.com/widgets/default/w"
#define DELETING ",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\",\"deletionGracePeriodSeconds\":0"

static void put_widget(struct rig_site *site, const char *metadata, const char *spec,
		       const char *status)
{
	char text[512];

	snprintf(text, sizeof(text),
		 "{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":"
		 "\"w\",\"namespace\":\"default\",\"uid\":\"u\"%s,\"finalizers\":[\"example.com/"
		 "keep\"]},\"spec\":{\"a\":\"%s\"},\"status\":{\"b\":\"%s\"}}\n",
		 metadata, spec, status);
	rig_put(site, KEY, text);
}

static bool find_change(void *context, struct bytes name, struct bytes value)
{
	(void)name;
	*(bool *)context |= memmem(value.data, value.size, "changed", strlen("changed")) != NULL;
	return true;
}

/* Completes the deletion, frees the rig, and returns whether the site's journal has the change. */
static bool finish_deletion(struct engine_rig *rig)
{
	struct rig_site *site = &rig->sites[SITE];
	struct space_reader reader;
	bool found = false;

	rig_settle(rig);
	assert_non_null(strstr(rig_get(site, KEY), "deletionTimestamp"));
	rig_delete(site, KEY);
	rig_settle(rig);
	assert_null(rig_get(&rig->sites[HUB], KEY));

	reader = engine_reader(site->engine, site->reader);
	assert_int_equal(records_scan(&reader, RECORD_JOURNAL, find_change, &found), ERR_OK);
	rig_free(rig);
	return found;
}

static bool is_saved(const char *spec, const char *status, bool is_offline)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[SITE], *hub = &rig.sites[HUB];

	rig_new_twin(&rig, 1, 1);
	rig_connect(&rig, SITE, HUB);
	put_widget(site, "", "old", "old");
	rig_settle(&rig);
	rig_disconnect(&rig, SITE, HUB);
	put_widget(site, "", spec, status);
	if (is_offline)
		put_widget(hub, DELETING, "old", "old");
	rig_connect(&rig, SITE, HUB);
	rig_settle(&rig);
	if (!is_offline)
		put_widget(hub, DELETING, spec, status);
	return finish_deletion(&rig);
}

static void expect_verdict(void *context, enum err e, const enum err *results)
{
	(void)context;
	assert_int_equal(e, ERR_OK);
	assert_int_equal(results[0], ERR_OK);
}

/* The site changes the object while it holds the deletion, and then approves that. */
static bool is_saved_after_approval(const char *spec, const char *status)
{
	const struct gates gates = {
		.on_reconnect = RECONNECT_HOLD, .breaker_deletes = 1000, .breaker_permille = 1000};
	const struct bytes key = BYTES_LITERAL(KEY);
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[SITE], *hub = &rig.sites[HUB];

	rig_new_twin(&rig, 1, 1);
	rig_stop(site);
	site->config.ledger.gates = &gates;
	rig_start(site);
	rig_connect(&rig, SITE, HUB);
	put_widget(site, "", "old", "old");
	rig_settle(&rig);
	rig_disconnect(&rig, SITE, HUB);
	put_widget(hub, DELETING, "old", "old");
	rig_connect(&rig, SITE, HUB);
	rig_settle(&rig);
	assert_null(strstr(rig_get(site, KEY), "deletionTimestamp"));
	put_widget(site, "", spec, status);
	rig_settle(&rig);
	assert_int_equal(
		engine_give_verdict(site->engine, VERDICT_APPROVE, &key, 1, expect_verdict, NULL),
		ERR_OK);
	return finish_deletion(&rig);
}

static void test_an_edit_that_the_deleter_had_not_seen_is_saved(void **state)
{
	(void)state;
	assert_true(is_saved("changed", "old", true));
}

static void test_an_edit_that_the_deleter_had_seen_is_no_conflict(void **state)
{
	(void)state;
	assert_false(is_saved("changed", "old", false));
}

static void test_a_new_status_is_no_conflict(void **state)
{
	(void)state;
	assert_false(is_saved("old", "changed", true));
}

static void test_an_edit_during_a_held_deletion_is_saved(void **state)
{
	(void)state;
	assert_true(is_saved_after_approval("changed", "old"));
	assert_false(is_saved_after_approval("old", "changed"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_edit_that_the_deleter_had_not_seen_is_saved),
		cmocka_unit_test(test_an_edit_that_the_deleter_had_seen_is_no_conflict),
		cmocka_unit_test(test_a_new_status_is_no_conflict),
		cmocka_unit_test(test_an_edit_during_a_held_deletion_is_saved),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
