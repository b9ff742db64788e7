/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect_slow_disk.c - replication continues while a gate, a review or a recovery scans.
 *
 * The slow site reads one key in each slice, and gets one slice each second. */
#include "sync/core/engine/recovery/recovery.h"
#include "tests/unit/engine/read_count.h"
#include "tests/unit/inspect/twin_sides.h"

#define KEYS 40
#define SERVICES "/registry/services/specs/shop/service-"
#define SECRETS "/registry/secrets/shop/secret-"
#define FROM_SITE "/registry/configmaps/other/from-site"
#define FROM_HUB "/registry/configmaps/other/from-hub"

static void pass_seconds(int seconds)
{
	for (int i = 0; i < seconds; i++) {
		rig.now_ms += 1000;
		engine_tick(hub->engine);
		engine_tick(site->engine);
		while (rig_step(&rig))
			continue;
	}
}

static void slow_down(void)
{
	pass_seconds(5);
	site->engine->config.slice_reads = 1;
}

static void put_service(struct rig_site *server, unsigned number, unsigned port)
{
	char spec[64];

	snprintf(spec, sizeof(spec), "\"ports\":[{\"nodePort\":%u}]", 30000 + port);
	put_at(server, numbered(SERVICES, number), "Service", "", spec);
}

/* The Service with the port 9 is the last one in a scan. */
static void start_with_services(void)
{
	start_twin("{}");
	for (unsigned i = 0; i < KEYS; i++)
		put_service(site, i, i);
	meet();
	slow_down();
}

static void expect_sending_during_scan(void)
{
	pass_seconds(KEYS / 2);
	assert_true(site->engine->is_job_scanning);
	put_at(site, FROM_SITE, "ConfigMap", "", "");
	pass_seconds(1);
	assert_non_null(rig_get(hub, FROM_SITE));
	assert_true(site->engine->is_job_scanning);
}

static void test_changes_are_sent_during_a_survey_of_services(void **state)
{
	(void)state;
	start_with_services();
	put_service(hub, KEYS, 9);
	expect_sending_during_scan();
	pass_seconds(KEYS);
	expect_held(1);
	end();
}

/* The hub may have forgotten the change, so the handshake must include it. */
static void test_a_survey_outlasts_its_connection_and_delays_the_handshake(void **state)
{
	(void)state;
	start_with_services();
	put_service(hub, KEYS, KEYS);
	pass_seconds(KEYS * 3 / 4);
	part();
	rig.link_count = 0;
	rig_connect(&rig, HUB, BERLIN);
	pass_seconds(2);
	assert_false(rig.links[HUB].peer->is_ready);
	pass_seconds(KEYS / 2);
	assert_non_null(rig_get(site, numbered(SERVICES, KEYS)));
	assert_true(rig.links[HUB].peer->is_ready);
	end();
}

static void test_a_site_stops_during_a_survey(void **state)
{
	(void)state;
	start_with_services();
	put_service(site, KEYS + 1, KEYS + 1);
	pass_seconds(5);
	put_service(hub, KEYS, 9);
	pass_seconds(5);
	assert_true(site->engine->background && site->engine->is_job_prepared);
	part();
	restart(BERLIN);
	rig_connect(&rig, HUB, BERLIN);
	settle();
	expect_held(1);
	end();
}

static void test_a_full_resync_surveys_in_slices(void **state)
{
	(void)state;
	for (size_t reveal_keys = 0; reveal_keys < 2; reveal_keys++) {
		start_twin("{}");
		for (unsigned i = 0; i < KEYS; i++)
			put_service(site, i, i);
		put_service(hub, KEYS, 9);
		put_service(hub, KEYS + 1, KEYS);
		slow_down();
		if (reveal_keys)
			site->engine->config.reveal_keys = reveal_keys;
		for (size_t i = 0; i < site->engine->record_count; i++)
			site->engine->records[i].cursors[GROUP_CORE] = 0;
		rig.link_count = 0;
		rig_connect(&rig, HUB, BERLIN);
		for (int i = 0; i < 10 * KEYS && !site->engine->is_job_prepared; i++)
			pass_seconds(1);
		assert_true(site->engine->is_job_prepared && site->engine->asking);
		pass_seconds(10 * KEYS);
		expect_held(1);
		assert_non_null(rig_get(site, numbered(SERVICES, KEYS + 1)));
		end();
	}
}

/* The scan must not stop at the first of the names in a message. */
static void test_a_message_with_two_encryption_keys_is_checked_for_both(void **state)
{
	(void)state;
	start_twin("{}");
	for (unsigned i = 0; i < KEYS; i++)
		rig_put(site, numbered(SECRETS, i), "k8s:enc:aescbc:v1:used:data");
	meet();
	slow_down();
	rig_put(hub, SECRETS "a", "k8s:enc:aescbc:v1:used:data");
	rig_put(hub, SECRETS "b", "k8s:enc:aescbc:v1:unused:data");
	rig_put(hub, SECRETS "c", "k8s:enc:aescbc:v1:used:data");
	part();
	rig.link_count = 0;
	rig_connect(&rig, HUB, BERLIN);
	expect_sending_during_scan();
	pass_seconds(KEYS);
	expect_held(1);
	assert_null(rig_get(site, SECRETS "b"));
	end();
}

static void test_both_directions_continue_during_the_search_for_duplicates(void **state)
{
	(void)state;
	start_with_services();
	put_service(site, KEYS, 9);
	pass_seconds(KEYS / 2);
	put(FROM_HUB, "");
	put_at(site, FROM_SITE, "ConfigMap", "", "");
	pass_seconds(1);
	assert_true(rig_get(site, FROM_HUB) && rig_get(hub, FROM_SITE));
	assert_int_equal(site->notices[NOTICE_ALLOCATED_TWICE], 0);
	pass_seconds(KEYS);
	assert_int_equal(site->notices[NOTICE_ALLOCATED_TWICE], 1);
	end();
}

static void start_with_maps(const char *gates)
{
	start_twin(gates);
	put_many(MAPS, 0, KEYS, "");
	meet();
	slow_down();
}

static void delete_maps(unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		rig_delete(hub, numbered(MAPS, i));
}

static void test_changes_are_sent_while_the_breaker_counts(void **state)
{
	(void)state;
	start_with_maps(BREAKER);
	delete_maps(KEYS / 4 + 1);
	expect_sending_during_scan();
	pass_seconds(5 * KEYS);
	expect_held(1);

	put_many(MAPS, KEYS, KEYS + 1, "");
	expect_sending_during_scan();
	pass_seconds(KEYS);
	expect_held(0);
	end();
}

static void test_changes_are_sent_while_staged_deletions_are_judged(void **state)
{
	(void)state;
	for (unsigned count = KEYS / 4; count <= KEYS / 4 + 1; count++) {
		start_with_maps("{breaker: {deletes: 5, percent: 25}, on-reconnect: hold-if, "
				"hold-if: {changes-more-than: 100}}");
		part();
		delete_maps(count);
		rig.link_count = 0;
		rig_connect(&rig, HUB, BERLIN);
		expect_sending_during_scan();
		pass_seconds(KEYS);
		expect_held(count == KEYS / 4 ? 0 : count);
		end();
	}
}

static void test_the_search_for_lost_owners_reads_in_slices(void **state)
{
	(void)state;
	start_twin("{}");
	put_many(MAPS, 0, KEYS, OWNER("owner"));
	put(SECRET, "");
	put(WIDGET, OWNER("lost"));
	meet();
	slow_down();
	site->engine->recovery = (struct recovery_record){.revision = 1, .may_lack_owners = true};
	pass_seconds(5 * KEYS);
	assert_true(site->engine->is_job_scanning);
	pass_seconds(KEYS);
	assert_false(site->engine->recovery.may_lack_owners);
	assert_int_equal(site->notices[NOTICE_OWNER_LOST], 1);
	assert_false(shows(site, WIDGET, "lost"));
	end();
}

static void expect_few_reads(const char *command, enum answer_status expected)
{
	count_reads(hub);
	count_reads_of(next_reader(HUB));
	ask(HUB, command);
	assert_int_equal(status, expected);
	assert_in_range(rows_read, 1, KEYS / 2);
}

static void test_the_check_for_data_loss_reads_only_possible_owners_and_dependents(void **state)
{
	const char *bound = "\"volumeName\":\"disk\"";

	(void)state;
	start_twin("{}");
	put_many("/registry/configmaps/other/map-", 0, KEYS, "");
	put(SET, "");
	put_at(hub, CLAIM, "PersistentVolumeClaim", OWNER("first"), bound);
	deliver();
	put_at(hub, CLAIM, "PersistentVolumeClaim", OWNER("db"), bound);
	put_at(site, CLAIM, "PersistentVolumeClaim", "", bound);
	put_at(site, SECRET, "Secret", "", "");
	rig_put(hub, SECRET,
		"{\"kind\":\"Secret\",\"apiVersion\":\"v1\",\"metadata\":{\"uid\":\"2\"}}");
	rig_connect(&rig, HUB, BERLIN);
	settle();
	expect_few_reads("conflicts resolve " CLAIM " --take hub", ANSWER_OK);
	expect_few_reads("conflicts resolve " SECRET " --take hub", ANSWER_OK);
	end();
}

static int read_slowly(unsigned event, void *context, void *statement, void *unused)
{
	rig.now_ms += 500;
	return count_row(event, context, statement, unused);
}

static void test_a_slow_search_for_dependents_ends_early_and_warns(void **state)
{
	(void)state;
	start_twin("{}");
	put_many(MAPS, 0, KEYS, "");
	deliver();
	put_at(site, SECRET, "Secret", "", "");
	rig_put(hub, SECRET,
		"{\"kind\":\"Secret\",\"apiVersion\":\"v1\",\"metadata\":{\"uid\":\"2\"}}");
	rig_connect(&rig, HUB, BERLIN);
	settle();
	count_reads(hub);
	sqlite3_trace_v2(hub->engine->reader.store->conn.db, SQLITE_TRACE_ROW, read_slowly, NULL);
	ask(HUB, "conflicts resolve " SECRET " --take hub");
	assert_int_equal(status, ANSWER_FAILED);
	assert_non_null(strstr(answer, "too slow to check"));
	assert_in_range(rows_read, 1, KEYS / 2);
	end();
}

static void test_diff_and_wait_do_not_read_the_backlog(void **state)
{
	(void)state;
	start_twin("{}");
	put(SET, "");
	meet();
	part();
	for (unsigned i = 0; i < KEYS; i++)
		put_service(hub, 0, i);
	put(FROM_HUB, "");
	expect_few_reads("diff", ANSWER_OK);
	assert_non_null(strstr(answer, "from-hub"));
	expect_few_reads("wait --for delivered " FROM_HUB, ANSWER_NOT_YET);
	ask(HUB, "wait --for delivered " SET);
	assert_int_equal(status, ANSWER_OK);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_changes_are_sent_during_a_survey_of_services),
		cmocka_unit_test(test_a_survey_outlasts_its_connection_and_delays_the_handshake),
		cmocka_unit_test(test_a_site_stops_during_a_survey),
		cmocka_unit_test(test_a_full_resync_surveys_in_slices),
		cmocka_unit_test(test_a_message_with_two_encryption_keys_is_checked_for_both),
		cmocka_unit_test(test_both_directions_continue_during_the_search_for_duplicates),
		cmocka_unit_test(test_changes_are_sent_while_the_breaker_counts),
		cmocka_unit_test(test_changes_are_sent_while_staged_deletions_are_judged),
		cmocka_unit_test(test_the_search_for_lost_owners_reads_in_slices),
		cmocka_unit_test(
			test_the_check_for_data_loss_reads_only_possible_owners_and_dependents),
		cmocka_unit_test(test_a_slow_search_for_dependents_ends_early_and_warns),
		cmocka_unit_test(test_diff_and_wait_do_not_read_the_backlog),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
