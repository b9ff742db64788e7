/* SPDX-License-Identifier: Apache-2.0 */
/* A full resync stages the peer's states, and shows them in one step. */
#include "shim/store/client_wait.h"
#include "sync/core/engine/resync/asking.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEYS 12

static struct engine_rig rig;
static struct rig_site *sender, *receiver;
static size_t fetched;	     /* keys in the pages that have arrived */
static size_t pages_allowed; /* Later pages are lost. */
static bool damages_pages;

static const char *key_of(int number)
{
	static char key[64];

	snprintf(key, sizeof(key), "/registry/example.com/widgets/shop/%03d", number);
	return key;
}

static bool watch_pages(struct rig_link *link, struct bytes bytes)
{
	struct buffer changed = BUFFER_INIT(MESSAGE_BYTES_MAX);
	struct message message;
	struct arena arena;
	bool is_page;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	is_page = link->to == receiver && message.kind == MESSAGE_SESSION_PAGE;
	if (is_page && pages_allowed) {
		pages_allowed--;
		fetched += message.as.session_page.entry_count;
		if (damages_pages)
			message.as.session_page.entries[0].meta = BYTES_LITERAL("\xff\xff");
		assert_int_equal(message_encode(&message, &changed), ERR_OK);
		rig_deliver(link, buffer_bytes(&changed));
	}
	message_fini(&message);
	arena_fini(&arena);
	buffer_fini(&changed);
	return is_page;
}

static void restart(void)
{
	rig_stop(receiver);
	rig_start(receiver);
}

/* Each page has one key.  A reveal_keys of 0 selects one commit for all keys. */
static void begin(bool at_twin, size_t reveal_keys, int keys)
{
	rig_new_twin(&rig, 1, 1);
	receiver = &rig.sites[at_twin];
	sender = &rig.sites[!at_twin];
	receiver->config.page_keys = 1;
	receiver->config.reveal_keys = reveal_keys;
	restart();
	for (int i = 0; i < keys; i++)
		rig_put(sender, key_of(i), "first");
	fetched = 0;
	damages_pages = false;
	rig.spy = watch_pages;
}

static void connect_for(size_t pages)
{
	pages_allowed = pages;
	rig_connect(&rig, 0, 1);
	while (rig_step(&rig))
		;
}

static void cut(void)
{
	rig_disconnect(&rig, 0, 1);
	rig.link_count = 0;
}

static int count_shown(void)
{
	int count = 0;

	for (int i = 0; i < KEYS; i++)
		count += rig_get(receiver, key_of(i)) != NULL;
	return count;
}

static void converge(void)
{
	connect_for(SIZE_MAX);
	rig_settle(&rig);
	rig_expect_same(sender, receiver);
	assert_int_equal(rig_count_staged(receiver), 0);
	assert_false(client_wait_is_on(receiver->store));
	cut();
}

static struct apply_row row_of(int number, struct arena *arena)
{
	struct apply_row row;

	assert_int_equal(space_key_at(&receiver->engine->reader, bytes_of_string(key_of(number)),
				      store_head(receiver->store), arena, &row),
			 ERR_OK);
	return row;
}

static void test_nothing_is_shown_or_counted_until_everything_has_arrived(void **state)
{
	struct vector theirs = {0};
	struct arena arena;

	(void)state;
	arena_init(&arena, (size_t)MIB);
	begin(false, 0, KEYS);
	assert_int_equal(engine_vector(sender->engine, GROUP_CORE, &theirs), ERR_OK);
	connect_for(KEYS - 1);
	assert_int_equal(rig_count_staged(receiver), KEYS - 1);
	assert_int_equal(count_shown(), 0);
	assert_false(engine_has(receiver->engine, GROUP_CORE, &theirs));
	assert_false(client_wait_is_on(receiver->store));
	rig_put(receiver, key_of(KEYS), "written meanwhile");
	cut();
	converge();
	assert_string_equal(rig_get(sender, key_of(KEYS)), "written meanwhile");
	for (int i = 1; i < KEYS; i++)
		assert_true(row_of(i, &arena).visible_revision >
			    row_of(i - 1, &arena).visible_revision);
	vector_fini(&theirs);
	arena_fini(&arena);
	rig_free(&rig);
}

static void test_a_new_resync_fetches_only_missing_and_outdated_keys(void **state)
{
	(void)state;
	begin(false, 0, KEYS);
	connect_for(KEYS - 1);
	cut();
	restart();
	rig_put(sender, key_of(0), "second");
	rig_delete(sender, key_of(1));
	converge();
	assert_int_equal(fetched, KEYS + 2);
	assert_string_equal(rig_get(receiver, key_of(0)), "second");
	assert_null(rig_get(receiver, key_of(1)));
	rig_free(&rig);
}

/* Returns whether the commit with that number belongs to a reveal that has already begun. */
static bool fail_commit(bool at_twin, size_t reveal_keys, unsigned number, bool restarts)
{
	bool is_partial;

	begin(at_twin, reveal_keys, KEYS);
	receiver->takes_back = number;
	connect_for(SIZE_MAX);
	receiver->takes_back = 0;
	is_partial = count_shown() % KEYS != 0;
	assert_int_equal(client_wait_is_on(receiver->store), is_partial && !at_twin);
	cut();
	if (is_partial && at_twin)
		rig_delete(receiver, key_of(0));
	if (restarts)
		restart();
	rig_settle(&rig);
	if (is_partial) /* The reveal has finished without the peer. */
		assert_int_equal(count_shown(), KEYS - at_twin);
	converge();
	assert_int_equal(count_shown(), KEYS - (is_partial && at_twin));
	rig_free(&rig);
	return is_partial;
}

static void test_a_reveal_finishes_whichever_commit_fails(void **state)
{
	int at_site = 0, at_twin = 0;

	(void)state;
	for (unsigned number = KEYS; number < 2 * KEYS + 8; number++) {
		assert_false(fail_commit(false, 0, number, number % 2));
		at_site += fail_commit(false, 3, number, number % 2);
		at_twin += fail_commit(true, 0, number, number % 2);
	}
	assert_int_equal(at_site, KEYS / 3 - 1);
	assert_int_equal(at_twin, KEYS - 1);
}

static void test_a_partial_twin_sends_nothing_to_a_replacement(void **state)
{
	(void)state;
	begin(true, 0, KEYS);
	receiver->takes_back = KEYS + KEYS / 2;
	connect_for(SIZE_MAX);
	cut();
	assert_in_range(count_shown(), 1, KEYS - 1);
	rig_stop(sender);
	rig_remove_folder(sender->dir);
	sender->watermark_bytes = 0;
	rig_start(sender);
	receiver->refused = 1; /* The tick of the new connection repeats the commit. */
	connect_for(SIZE_MAX);
	assert_null(rig_get(sender, key_of(0)));
	rig_settle(&rig);
	assert_int_equal(count_shown(), KEYS);
	rig_expect_same(sender, receiver);
	rig_free(&rig);
}

static void test_a_delete_stands_after_any_number_of_interrupted_resyncs(void **state)
{
	(void)state;
	for (int at_twin = 0; at_twin < 2; at_twin++) {
		begin(at_twin, 0, CLAIMS_MAX + 6);
		for (int i = 0; i < CLAIMS_MAX + 6; i++) {
			assert_int_equal(count_shown(), 0);
			connect_for(1);
			cut();
		}
		assert_int_equal(count_shown(), KEYS);
		rig_delete(receiver, key_of(0));
		rig_put(receiver, key_of(1), "edited");
		converge();
		assert_null(rig_get(sender, key_of(0)));
		assert_string_equal(rig_get(sender, key_of(1)), "edited");
		rig_free(&rig);
	}
}

static void test_a_key_that_a_resync_deletes_leaves_no_row(void **state)
{
	struct arena arena;

	(void)state;
	arena_init(&arena, (size_t)MIB);
	begin(false, 0, 1);
	converge();
	rig_delete(sender, key_of(0));
	peer_record_of(receiver->engine, &sender->engine->clock.self.site)->cursors[GROUP_CORE] = 0;
	converge();
	assert_int_equal(fetched, 2);
	assert_true(row_of(0, &arena).found);
	rig_put(receiver, key_of(1), "later");
	store_hold_move(receiver->engine->hold, INT64_MAX);
	rig_compact(receiver);
	assert_false(row_of(0, &arena).found);
	arena_fini(&arena);
	rig_free(&rig);
}

static void test_a_malformed_state_is_not_staged(void **state)
{
	(void)state;
	begin(false, 0, KEYS);
	damages_pages = true;
	connect_for(1);
	assert_int_equal(fetched, 1);
	assert_int_equal(rig_count_staged(receiver), 0);
	cut();
	damages_pages = false;
	converge();
	rig_free(&rig);
}

static void test_the_stage_of_a_replaced_machine_expires(void **state)
{
	(void)state;
	begin(true, 0, KEYS);
	connect_for(3);
	cut();
	rig_stop(sender);
	rig_remove_folder(sender->dir);
	sender->watermark_bytes = 0;
	rig_start(sender);
	connect_for(SIZE_MAX);
	rig_settle(&rig);
	assert_int_equal(rig_count_staged(receiver), 3);
	rig.ahead_ms = STAGE_KEPT_MS + 1;
	engine_check(receiver->engine, rig.links[1].peer);
	rig_settle(&rig);
	assert_int_equal(rig_count_staged(receiver), 0);
	assert_int_equal(count_shown(), 0);
	rig_free(&rig);
}

static void test_a_resync_leaves_clients_room_in_the_quota(void **state)
{
	static char value[400 * KIB];

	(void)state;
	begin(false, 0, 0);
	memset(value, 'x', sizeof(value) - 1);
	for (int i = 0; i < KEYS; i++)
		rig_put(sender, key_of(i), value);
	receiver->quota_bytes = 4 * (int64_t)MIB;
	restart();
	connect_for(SIZE_MAX);
	assert_int_equal(receiver->notices[NOTICE_NO_ROOM], 1);
	assert_in_range(rig_count_staged(receiver), 1, KEYS - 1);
	assert_int_equal(store_quota_check(receiver->store, KIB), ERR_OK);
	cut();
	receiver->quota_bytes = 0;
	restart();
	converge();
	rig_free(&rig);
}

static void pass_seconds(int seconds)
{
	for (int i = 0; i < seconds; i++) {
		rig.now_ms += 1000;
		engine_tick(sender->engine);
		engine_tick(receiver->engine);
		for (int steps = 0; rig_step(&rig); steps++)
			assert_in_range(steps, 0, 1000);
	}
}

static void test_a_resync_without_room_ends_when_the_peer_has_deleted_the_data(void **state)
{
	static char value[400 * KIB];

	(void)state;
	begin(false, 0, 0);
	memset(value, 'x', sizeof(value) - 1);
	for (int i = 1; i < KEYS; i++)
		rig_put(sender, key_of(i), value);
	receiver->quota_bytes = 4 * (int64_t)MIB;
	restart();
	connect_for(SIZE_MAX);
	assert_int_equal(receiver->notices[NOTICE_NO_ROOM], 1);
	for (int i = 1; i < KEYS; i++)
		rig_delete(sender, key_of(i));
	rig_put(sender, key_of(0), value);
	pass_seconds(30);
	assert_int_equal(receiver->notices[NOTICE_NO_ROOM], 1);
	rig_expect_same(sender, receiver);
	assert_int_equal(rig_count_staged(receiver), 0);
	rig_free(&rig);
}

static void test_a_resync_that_keeps_failing_is_repeated_slowly(void **state)
{
	enum { REFUSED_PAGE, MALFORMED_PAGE, REFUSED_REVEAL, CAUSES };

	(void)state;
	for (int cause = 0; cause < CAUSES; cause++) {
		const struct engine_peer *peer;

		begin(false, 0, KEYS);
		pages_allowed = SIZE_MAX;
		rig.is_slow = true; /* The loop below then ends before the reveal begins. */
		rig_connect(&rig, 0, 1);
		while (fetched < (cause == REFUSED_REVEAL ? KEYS : 1))
			assert_true(rig_step(&rig));
		peer = receiver->engine->asking->peer;
		damages_pages = cause == MALFORMED_PAGE;
		receiver->refused = damages_pages ? 0 : UINT32_MAX;
		pass_seconds(300);
		assert_int_equal(count_shown(), 0);
		assert_int_equal(rig_count_staged(receiver) == KEYS, cause == REFUSED_REVEAL);
		assert_in_range(peer->status.sessions, 10, 20 * GROUPS);
		assert_in_range(receiver->notices[NOTICE_SESSION_BROKEN], 10, 20 * GROUPS);
		damages_pages = false;
		receiver->refused = 0;
		pass_seconds(31);
		assert_int_equal(count_shown(), KEYS);
		rig_free(&rig);
	}
}

static void test_a_half_written_reveal_is_repeated_slowly(void **state)
{
	(void)state;
	begin(false, 1, KEYS);
	receiver->takes_back = 2 * KEYS - 2; /* after all pages, and before the last commit */
	connect_for(SIZE_MAX);
	receiver->notices[NOTICE_REVEAL_FAILED] = 0;
	receiver->refused = UINT32_MAX;
	pass_seconds(3600);
	assert_true(client_wait_is_on(receiver->store));
	assert_in_range(UINT32_MAX - receiver->refused, 120, 140);
	assert_int_equal(receiver->notices[NOTICE_REVEAL_FAILED], UINT32_MAX - receiver->refused);
	receiver->refused = 0;
	receiver->takes_back = 2; /* This failure follows a success, so its pause is short. */
	pass_seconds(31);
	assert_int_equal(receiver->takes_back, 0);
	assert_int_equal(count_shown(), KEYS);
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_nothing_is_shown_or_counted_until_everything_has_arrived),
		cmocka_unit_test(test_a_new_resync_fetches_only_missing_and_outdated_keys),
		cmocka_unit_test(test_a_reveal_finishes_whichever_commit_fails),
		cmocka_unit_test(test_a_partial_twin_sends_nothing_to_a_replacement),
		cmocka_unit_test(test_a_delete_stands_after_any_number_of_interrupted_resyncs),
		cmocka_unit_test(test_a_key_that_a_resync_deletes_leaves_no_row),
		cmocka_unit_test(test_a_malformed_state_is_not_staged),
		cmocka_unit_test(test_the_stage_of_a_replaced_machine_expires),
		cmocka_unit_test(test_a_resync_leaves_clients_room_in_the_quota),
		cmocka_unit_test(
			test_a_resync_without_room_ends_when_the_peer_has_deleted_the_data),
		cmocka_unit_test(test_a_resync_that_keeps_failing_is_repeated_slowly),
		cmocka_unit_test(test_a_half_written_reveal_is_repeated_slowly),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
