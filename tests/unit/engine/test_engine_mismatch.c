/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_mismatch.c - a row that one side has lost or regained does not spread. */
#include "sync/core/engine/gate/verdict.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/mismatch_record.h"
#include "sync/core/message/message.h"
#include "sync/core/rules/local_rules.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define FOLDER "/registry/example.com/widgets/default/"
#define KEY FOLDER "w"
#define OTHER FOLDER "other"
#define WIDGET(a, b)                                                                               \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"w\","     \
	"\"namespace\":\"default\",\"uid\":\"u\"},\"spec\":{\"a\":" #a "},\"status\":{\"b\":" #b   \
	"}}\n"
#define OLD WIDGET(1, 1)
#define NEW WIDGET(2, 1)

enum damage { LOST, REVIVED, OUTDATED, DAMAGES };
enum setup { SITE_OF_TWIN, TWIN, TWIN_ON_ETCD, SHARED_HUB, SETUPS }; /* which side is damaged */

static const char *const damaged_values[] = {[REVIVED] = OLD, [OUTDATED] = OLD};
static const char *const intact_values[] = {[LOST] = NEW, [OUTDATED] = NEW};

static struct engine_rig rig;
static struct rig_site *damaged, *intact;
static enum damage damage;

/* --- the rig ---------------------------------------------------------------------------------- */

struct saved_row {
	struct rig_site *site;
	uint8_t meta[512];
	size_t meta_bytes; /* 0: the key has no row */
};

static void apply(struct rig_site *site, enum err (*fn)(struct apply *, void *), void *context)
{
	struct op op = {.kind = OP_APPLY, .in.apply = {fn, context}};

	rig_do(site, &op);
}

static enum err save_row(struct apply *store, void *context)
{
	struct saved_row *saved = context;
	struct space_apply apply = {&saved->site->stamper->space, store};
	struct apply_row row;

	assert_int_equal(space_get(&apply, BYTES_LITERAL(KEY), &row), ERR_OK);
	assert_in_range(row.meta.size, 1, sizeof(saved->meta));
	memcpy(saved->meta, row.meta.data, saved->meta_bytes = row.meta.size);
	return ERR_OK;
}

/* The row has no dot of its own, so no window reports it. */
static enum err restore_row(struct apply *store, void *context)
{
	struct saved_row *saved = context;
	struct space_apply apply = {&saved->site->stamper->space, store};
	const struct space_row row = {
		.kv = {.key = BYTES_LITERAL(KEY), .value = BYTES_LITERAL(OLD)},
		.meta = bytes_of(saved->meta, saved->meta_bytes),
		.is_deleted = !saved->meta_bytes,
		.is_visible = true};

	return space_write(&apply, &row);
}

static void forget_log(struct rig_site *site)
{
	store_hold_move(site->engine->hold, INT64_MAX);
	rig_compact(site);
}

static void connect_all(void)
{
	rig.link_count = 0;
	for (size_t i = 1; i < rig.site_count; i++)
		rig_connect(&rig, 0, i);
	rig_settle(&rig);
}

static void check_from(const struct rig_site *site)
{
	for (size_t i = 0; i < rig.link_count; i++)
		if (rig.links[i].from == site)
			engine_check(site->engine, rig.links[i].peer);
}

static void compare(void)
{
	for (size_t i = 0; i < rig.site_count; i++) {
		check_from(&rig.sites[i]);
		rig_settle(&rig);
	}
}

static void do_damage(void)
{
	struct saved_row saved = {.site = damaged};

	rig.is_damaged = true;
	connect_all();
	rig_put(intact, KEY, OLD);
	rig_settle(&rig);
	if (damage != LOST)
		apply(damaged, save_row, &saved);
	if (damage == REVIVED)
		rig_delete(intact, KEY);
	else
		rig_put(intact, KEY, NEW);
	rig_settle(&rig);
	apply(damaged, restore_row, &saved);
	rig_settle(&rig);
	forget_log(damaged);
	forget_log(intact);
}

static void for_each_damage(void (*test)(void))
{
	for (enum setup setup = 0; setup < SETUPS; setup++)
		for (damage = 0; damage < DAMAGES; damage++) {
			if (setup == SHARED_HUB)
				rig_new(&rig, 2, true);
			else
				rig_new_twin(&rig, 1, 1);
			damaged = &rig.sites[setup == TWIN || setup == TWIN_ON_ETCD];
			intact = &rig.sites[damaged == rig.sites];
			damaged->engine->config.one_change = setup == TWIN_ON_ETCD;
			do_damage();
			test();
			rig_free(&rig);
		}
}

static int64_t mismatches(const struct rig_site *site)
{
	struct conflict_counts counts;

	assert_int_equal(engine_conflicts(site->engine, &counts), ERR_OK);
	assert_int_equal(counts.held, counts.mismatched);
	return counts.mismatched;
}

static void expect_shown(struct rig_site *site, const char *expected)
{
	const char *value = rig_get(site, KEY);

	assert_string_equal(value ? value : "none", expected ? expected : "none");
}

static void expect_unchanged(void)
{
	expect_shown(damaged, damaged_values[damage]);
	expect_shown(intact, intact_values[damage]);
}

static void expect_reported(void)
{
	expect_unchanged();
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(mismatches(&rig.sites[i]), 1);
		assert_int_equal(rig.sites[i].notices[NOTICE_MISMATCH], 1);
	}
}

/* The report ends without a further comparison, and no comparison brings it back. */
static void expect_settled(const char *expected)
{
	for (int round = 0; round < 2; round++) {
		rig_settle(&rig);
		for (size_t i = 0; i < rig.site_count; i++) {
			expect_shown(&rig.sites[i], expected);
			assert_int_equal(mismatches(&rig.sites[i]), 0);
		}
		compare();
	}
}

static bool drop_close(struct rig_link *link, struct bytes bytes)
{
	struct inbound *inbound = inbound_new(link->peer, bytes);
	bool is_close = inbound->message.kind == MESSAGE_SESSION_CLOSE;

	inbound_free(inbound);
	return is_close;
}

/* The request for a resync does not reach the peer. */
static void find_only_at(struct rig_site *site)
{
	rig.spy = drop_close;
	check_from(site);
	rig_settle(&rig);
	rig.spy = NULL;
	assert_int_equal(mismatches(site), 1);
	assert_int_equal(mismatches(site == damaged ? intact : damaged), 0);
}

static void restart(struct rig_site *site)
{
	if (site->hub) {
		rig_hub_stop(&rig);
		rig_hub_start(&rig);
	} else {
		rig_stop(site);
		rig_start(site);
	}
}

/* Each side has writes that the other lacks, and no log from which to send them. */
static void resync_with_new_writes(void)
{
	rig_disconnect(&rig, 0, 1);
	for (size_t i = 0; i < 2; i++) {
		struct rig_site *site = &rig.sites[i];

		restart(site);
		rig_put(site, i ? OTHER : OTHER "2", OLD);
		rig_put(site, i ? OTHER : OTHER "2", NEW);
		forget_log(site);
		site->notices[NOTICE_SESSION_DONE] = 0;
	}
	connect_all();
	assert_true(damaged->notices[NOTICE_SESSION_DONE] && intact->notices[NOTICE_SESSION_DONE]);
	assert_string_equal(rig_get(&rig.sites[0], OTHER), NEW);
}

static void judged(void *context, enum err e, const enum err *results)
{
	assert_int_equal(e, ERR_OK);
	assert_int_equal(results[0], ERR_OK);
	*(bool *)context = true;
}

static void decide(struct rig_site *site, enum verdict verdict)
{
	const struct bytes key = BYTES_LITERAL(KEY);
	bool is_done = false;

	assert_int_equal(engine_give_verdict(site->engine, verdict, &key, 1, judged, &is_done),
			 ERR_OK);
	rig_settle(&rig);
	assert_true(is_done);
}

/* Defines a test that runs for each kind of damage at each kind of server. */
#define DAMAGE_TEST(name)                                                                          \
	static void name##_once(void);                                                             \
	static void name(void **state)                                                             \
	{                                                                                          \
		(void)state;                                                                       \
		for_each_damage(name##_once);                                                      \
	}                                                                                          \
	static void name##_once(void)

/* --- finding and keeping ---------------------------------------------------------------------- */

DAMAGE_TEST(test_both_sides_report_once_and_other_keys_replicate)
{
	compare();
	expect_reported();
	rig_put(damaged, OTHER, OLD);
	rig_put(intact, OTHER "2", OLD);
	rig_settle(&rig);
	assert_non_null(rig_get(intact, OTHER));
	assert_non_null(rig_get(damaged, OTHER "2"));
	compare();
	expect_reported();
}

/* The writes are made after the peer has pinned its state, so the vectors are never equal. */
DAMAGE_TEST(test_writes_during_the_comparison_do_not_hide_the_damage)
{
	for (size_t i = 0; i < 2; i++) {
		struct rig_site *site = &rig.sites[i];

		rig_put(site, OTHER, WIDGET(0, 0));
		rig_settle(&rig);
		check_from(site);
		while (!rig.links[!i].peer->answering)
			assert_true(rig_step(&rig));
		rig_put(site, OTHER, i ? OLD : NEW);
		rig_settle(&rig);
	}
	expect_reported();
}

DAMAGE_TEST(test_a_comparison_at_one_side_makes_both_report)
{
	check_from(damaged);
	rig_settle(&rig);
	engine_tick(intact->engine);
	rig_settle(&rig);
	expect_reported();
}

DAMAGE_TEST(test_a_restart_and_a_resync_with_new_writes_do_not_spread_the_damage)
{
	compare();
	resync_with_new_writes();
	expect_reported();
}

DAMAGE_TEST(test_a_resync_does_not_spread_what_only_the_damaged_side_has_found)
{
	find_only_at(damaged);
	resync_with_new_writes();
	expect_unchanged();
	compare();
	expect_reported();
}

static bool fetch_as_old_release(struct rig_link *link, struct bytes bytes)
{
	struct buffer encoded = BUFFER_INIT(MESSAGE_BYTES_MAX);
	struct inbound *inbound = inbound_new(link->peer, bytes);
	bool is_fetch = inbound->message.kind == MESSAGE_SESSION_FETCH && link->from == intact;

	if (is_fetch) {
		inbound->message.as.session_fetch.takes_mismatches = false;
		assert_int_equal(message_encode(&inbound->message, &encoded), ERR_OK);
		rig_deliver(link, buffer_bytes(&encoded));
	}
	buffer_fini(&encoded);
	inbound_free(inbound);
	return is_fetch;
}

DAMAGE_TEST(test_a_peer_of_release_0_6_is_not_told_of_a_loss)
{
	find_only_at(damaged);
	rig.spy = fetch_as_old_release;
	resync_with_new_writes();
	expect_unchanged();
}

DAMAGE_TEST(test_showing_all_keys_again_keeps_the_report)
{
	compare();
	assert_int_equal(show_all(damaged->engine), ERR_OK);
	assert_int_equal(show_all(intact->engine), ERR_OK);
	rig_settle(&rig);
	expect_reported();
}

/* --- settling --------------------------------------------------------------------------------- */

DAMAGE_TEST(test_a_write_at_the_intact_side_settles_it)
{
	compare();
	rig_put(intact, KEY, WIDGET(2, 2));
	expect_settled(WIDGET(2, 2));
}

DAMAGE_TEST(test_a_write_at_the_damaged_side_settles_it)
{
	compare();
	rig_put(damaged, KEY, WIDGET(1, 2));
	expect_settled(WIDGET(1, 2));
}

DAMAGE_TEST(test_a_delete_settles_it)
{
	compare();
	rig_delete(damage == LOST ? intact : damaged, KEY);
	expect_settled(NULL);
}

/* A peer of release 0.6.0 never has a record, and its write is an ordinary update. */
DAMAGE_TEST(test_a_write_settles_it_if_only_the_receiver_has_found_it)
{
	find_only_at(intact);
	rig_put(damaged, KEY, WIDGET(1, 2));
	expect_settled(WIDGET(1, 2));
}

DAMAGE_TEST(test_a_write_settles_it_if_only_the_writer_has_found_it)
{
	find_only_at(intact);
	rig_put(intact, KEY, WIDGET(2, 2));
	expect_settled(WIDGET(2, 2));
}

DAMAGE_TEST(test_a_rejection_keeps_the_local_version)
{
	compare();
	decide(intact, VERDICT_REJECT);
	expect_settled(intact_values[damage]);
}

DAMAGE_TEST(test_an_approval_takes_the_peers_version)
{
	compare();
	decide(damaged, VERDICT_APPROVE);
	expect_settled(intact_values[damage]);
}

DAMAGE_TEST(test_an_operator_may_choose_the_damaged_version)
{
	compare();
	decide(intact, VERDICT_APPROVE);
	expect_settled(damaged_values[damage]);
}

static enum err put_recovery(struct apply *store, void *context)
{
	struct space_apply apply = {&damaged->stamper->space, store};
	struct buffer buffer = BUFFER_INIT(RECOVERY_RECORD_BYTES_MAX);
	const struct recovery_record record = {
		.revision = space_revision(&apply), .groups = 1 << GROUP_CORE, .affects_all = true};

	(void)context;
	return record_put(&apply, record_named(RECOVERY_RECORD), &buffer,
			  recovery_record_encode(&record, &buffer));
}

DAMAGE_TEST(test_the_recovery_of_the_damaged_side_settles_it)
{
	compare();
	rig_disconnect(&rig, 0, 1);
	apply(damaged, put_recovery, NULL);
	restart(damaged);
	connect_all();
	expect_settled(intact_values[damage]);
}

/* --- differences that are no damage ----------------------------------------------------------- */

static struct rules *rules_of(const char *text)
{
	char problem[RULES_PROBLEM_BYTES] = "";
	struct rules *rules;

	if (rules_parse(bytes_of_string(text), &rules, problem))
		fail_msg("%s", problem);
	return rules;
}

static void expect_no_report(void)
{
	compare();
	for (size_t i = 0; i < rig.site_count; i++)
		assert_int_equal(rig.sites[i].notices[NOTICE_MISMATCH], 0);
}

static void test_a_key_deleted_while_it_does_not_replicate_is_no_damage(void **state)
{
	struct rules *never = rules_of("rules:\n  - {key: example.com/widgets, flow: never}\n");

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct rig_site *site = &rig.sites[i], *peer = &rig.sites[!i];

		rig_new(&rig, 2, true);
		connect_all();
		rig_put(site, KEY, OLD);
		rig_put(site, OTHER, OLD);
		rig_settle(&rig);
		assert_int_equal(engine_set_rules(site->engine, never), ERR_OK);
		rig_settle(&rig);
		rig_delete(site, KEY);
		rig_settle(&rig);
		forget_log(site);
		expect_no_report();
		expect_shown(peer, OLD);
		assert_int_equal(engine_set_rules(site->engine, rig.rules), ERR_OK);
		rig_settle(&rig);
		expect_no_report();
		expect_shown(peer, NULL);
		assert_non_null(rig_get(peer, OTHER));
		rig_free(&rig);
	}
	rules_free(never);
}

static enum err put_summary(struct apply *store, void *context)
{
	struct space_apply apply = {&intact->stamper->space, store};

	(void)context;
	return space_set_state(&apply, record_named(LOCAL_RULES_RECORD),
			       BYTES_LITERAL("rule never example.com/widgets\n"));
}

/* Such a site reports the key as absent instead of private. */
static void test_what_a_site_of_release_0_6_keeps_local_is_no_damage(void **state)
{
	(void)state;
	rig_new_twin(&rig, 1, 1);
	damaged = &rig.sites[0];
	intact = &rig.sites[1];
	damage = LOST;
	do_damage();
	apply(intact, put_summary, NULL);
	check_from(intact);
	rig_settle(&rig);
	expect_no_report();
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_both_sides_report_once_and_other_keys_replicate),
		cmocka_unit_test(test_writes_during_the_comparison_do_not_hide_the_damage),
		cmocka_unit_test(
			test_a_restart_and_a_resync_with_new_writes_do_not_spread_the_damage),
		cmocka_unit_test(test_a_comparison_at_one_side_makes_both_report),
		cmocka_unit_test(
			test_a_resync_does_not_spread_what_only_the_damaged_side_has_found),
		cmocka_unit_test(test_a_peer_of_release_0_6_is_not_told_of_a_loss),
		cmocka_unit_test(test_showing_all_keys_again_keeps_the_report),
		cmocka_unit_test(test_a_write_at_the_intact_side_settles_it),
		cmocka_unit_test(test_a_write_at_the_damaged_side_settles_it),
		cmocka_unit_test(test_a_delete_settles_it),
		cmocka_unit_test(test_a_write_settles_it_if_only_the_receiver_has_found_it),
		cmocka_unit_test(test_a_write_settles_it_if_only_the_writer_has_found_it),
		cmocka_unit_test(test_a_rejection_keeps_the_local_version),
		cmocka_unit_test(test_an_approval_takes_the_peers_version),
		cmocka_unit_test(test_an_operator_may_choose_the_damaged_version),
		cmocka_unit_test(test_the_recovery_of_the_damaged_side_settles_it),
		cmocka_unit_test(test_a_key_deleted_while_it_does_not_replicate_is_no_damage),
		cmocka_unit_test(test_what_a_site_of_release_0_6_keeps_local_is_no_damage),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
