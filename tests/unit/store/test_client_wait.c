/* SPDX-License-Identifier: Apache-2.0 */
/* test_client_wait.c - what clients, watchers and snapshots get while a merge is unfinished. */
#include "shim/snapshot/etcd_image.h"
#include "shim/snapshot/live.h"
#include "shim/snapshot/save.h"
#include "shim/store/client_wait.h"
#include "shim/store/internal.h"
#include "shim/store/sync.h"
#include "shim/watch/hub.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define BEFORE 2 /* the revision at which each test starts */

static const struct asker client = {.name = ""};
static char problem[STORE_PROBLEM_BYTES];
static struct rig rig;
static struct hub *hub;

struct merge_step {
	bool begins, ends;
	enum client_wait_cause cause;
	const char *key;
	struct bytes value;
	enum err result;
};

static enum err run_step(struct apply *apply, void *context)
{
	const struct merge_step *step = context;
	enum err e = step->begins ? client_wait_begin(apply, step->cause) : ERR_OK;

	if (!e && step->key)
		e = apply_put(apply,
			      &(struct kv){.key = bytes_of_string(step->key), .value = step->value},
			      BYTES_LITERAL("meta"), true);
	if (!e && step->ends)
		e = client_wait_end(apply, step->cause);
	return e ? e : step->result;
}

static void commit(struct merge_step step)
{
	struct op op = {.kind = OP_APPLY, .in.apply = {run_step, &step}};

	assert_int_equal(rig_do(&rig, &op), step.result);
}

static int schema_version(void)
{
	sqlite3_stmt *stmt = NULL;
	int64_t version = 0;

	sqlite3_prepare_v2(rig.reader->conn.db, "PRAGMA user_version", -1, &stmt, NULL);
	assert_int_equal(conn_number(&rig.reader->conn, stmt, 0, &version), ERR_OK);
	sqlite3_finalize(stmt);
	return (int)version;
}

static void on_commit(void *context, const struct store_commit *published)
{
	(void)context;
	if (hub)
		hub_on_commit(hub, published);
	else
		store_commit_publish(published);
}

static int setup(void **state)
{
	(void)state;
	rig_open(&rig);
	rig.config.listener.on_commit = on_commit;
	rig_reopen(&rig);
	assert_int_equal(rig_put(&rig, "old", "1"), BEFORE);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	hub = NULL;
	rig_close(&rig);
	return 0;
}

static void the_mark_survives_a_restart_until_every_cause_ends(void **state)
{
	(void)state;
	commit((struct merge_step){.begins = true, .key = "a"});
	commit((struct merge_step){.begins = true, .cause = CLIENT_WAIT_SPLIT_BRAIN, .key = "b"});
	commit((struct merge_step){.ends = true});
	assert_int_equal(schema_version(), SCHEMA_VERSION_UNFINISHED);
	rig_reopen(&rig);
	assert_true(client_wait_is_on(rig.store));
	assert_non_null(rig_get(&rig, "a", 0));
	store_reader_for_clients(rig.reader);
	assert_null(rig_get(&rig, "a", 0));
	commit((struct merge_step){.ends = true, .cause = CLIENT_WAIT_SPLIT_BRAIN});
	assert_non_null(rig_get(&rig, "b", 0));
	assert_int_equal(schema_version(), SCHEMA_VERSION);
}

static void the_mark_is_undone_with_its_op(void **state)
{
	(void)state;
	commit((struct merge_step){.begins = true, .key = "a", .result = ERR_OVERTAKEN});
	assert_false(client_wait_is_on(rig.store));
	assert_int_equal(schema_version(), SCHEMA_VERSION);
	commit((struct merge_step){.begins = true});
	commit((struct merge_step){.ends = true, .result = ERR_OVERTAKEN});
	assert_true(client_wait_is_on(rig.store));
	assert_int_equal(schema_version(), SCHEMA_VERSION_UNFINISHED);
}

static void ignore_op(struct op *op)
{
	(void)op;
}

static void a_write_that_is_queued_behind_the_first_commit_does_nothing(void **state)
{
	struct merge_step first = {.begins = true, .key = "a"};
	struct op ops[] = {
		{.kind = OP_PUT, .asker = &client, .in.put.key = BYTES_LITERAL("early")},
		{.kind = OP_APPLY, .in.apply = {run_step, &first}},
		{.kind = OP_PUT, .asker = &client, .in.put.key = BYTES_LITERAL("late")},
	};
	struct inbox_chain chain = {0};

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		ops[i].on_done = ignore_op;
		inbox_chain_add(&chain, &ops[i].node);
	}
	assert_int_equal(store_submit_chain(rig.store, &chain), ERR_OK);
	assert_int_equal(rig_compact(&rig, BEFORE, false), ERR_NOT_LEADER);
	assert_int_equal(ops[0].err, ERR_OK);
	assert_int_equal(store_client_head(rig.store), ops[0].revision);
	assert_int_equal(ops[2].err, ERR_NOT_LEADER);
	assert_null(rig_get(&rig, "late", 0));
}

static bool has_lease_after(int64_t seconds)
{
	struct op expire = {.kind = OP_LEASE_EXPIRE, .in.lease_revoke.id = 1};
	struct lease_info info;

	rig_advance(&rig, seconds * NS_PER_SECOND);
	assert_int_equal(rig_do(&rig, &expire), ERR_OK);
	assert_int_equal(store_lease_info(rig.store, 1, false, &rig.arena, &info), ERR_OK);
	return info.granted_seconds;
}

static void a_lease_does_not_expire_because_of_the_wait(void **state)
{
	(void)state;
	assert_int_equal(rig_grant(&rig, 1, 10), ERR_OK);
	commit((struct merge_step){.begins = true});
	assert_true(has_lease_after(100));
	commit((struct merge_step){.ends = true});
	assert_true(has_lease_after(9));
	assert_false(has_lease_after(9));
}

static void ignore_ready(void *context)
{
	(void)context;
}

static size_t count_events(struct hub_stream *stream, int64_t revision_max)
{
	size_t count = 0;

	for (bool more = true; more;) {
		struct hub_item item;

		if (hub_stream_next(stream, rig.reader, &item, &more))
			continue;
		assert_in_range(item.header_revision, 0, revision_max);
		count += item.event_count;
		hub_item_done(&item);
	}
	return count;
}

static void watchers_get_all_events_after_the_last_commit(void **state)
{
	const struct watch_spec all = {.end = BYTES_LITERAL("\0")};
	struct hub_stream *stream;

	(void)state;
	assert_int_equal(hub_new(rig.store, &hub), ERR_OK);
	for (int last_rows = 0; last_rows < 2; last_rows++) {
		int64_t before = store_head(rig.store);

		assert_int_equal(hub_stream_open(hub, ignore_ready, NULL, &stream), ERR_OK);
		assert_int_equal(hub_watch(stream, &all), ERR_OK);
		commit((struct merge_step){.begins = true, .key = "a"});
		assert_int_equal(hub_watch(stream, &all), ERR_OK);
		hub_progress(stream);
		assert_int_equal(count_events(stream, before), 0);
		commit((struct merge_step){.ends = true, .key = last_rows ? "b" : NULL});
		assert_int_equal(count_events(stream, INT64_MAX), 2 * (1 + last_rows));
		hub_stream_close(stream);
	}
	hub_free(hub);
}

static void no_backup_or_export_has_half_a_merge(void **state)
{
	struct snapshot_status status;
	struct etcd_image *image;
	struct live *live;
	char path[256];

	(void)state;
	snprintf(path, sizeof(path), "%s/snapshot", rig.dir);
	commit((struct merge_step){.begins = true, .key = "a"});
	assert_int_equal(save_snapshot(rig.config.data_dir, path, &status, problem), ERR_TIMEOUT);
	assert_int_equal(live_open(rig.config.data_dir, &live, problem), ERR_TIMEOUT);
	assert_int_equal(etcd_image_open(rig.store, rig.dir, &image), ERR_TIMEOUT);
}

static void a_kept_file_has_the_keys_from_before_the_merge(void **state)
{
	struct op jump = {.kind = OP_JUMP, .in.jump.revision = 1000};
	char path[256], restored[256];

	(void)state;
	snprintf(path, sizeof(path), "%s/kept", rig.dir);
	snprintf(restored, sizeof(restored), "%s/restored", rig.dir);
	commit((struct merge_step){.begins = true, .key = "old"});
	assert_int_equal(rig_do(&rig, &jump), ERR_OK);
	commit((struct merge_step){.key = "a"});
	assert_int_equal(store_snapshot_save(rig.config.data_dir, path, problem), ERR_OK);
	assert_int_equal(store_snapshot_restore(path, restored, &(struct restore_how){0}, problem),
			 ERR_OK);
	rig.config.data_dir = restored;
	rig_reopen(&rig);
	assert_false(client_wait_is_on(rig.store));
	assert_null(rig_get(&rig, "a", 0));
	assert_non_null(rig_get(&rig, "old", 0));
	assert_int_equal(rig_get(&rig, "old", 0)->value.size, 1);
}

static void a_large_commit_gets_a_second_for_each_mib(void **state)
{
	static uint8_t large[2 * MIB];

	(void)state;
	commit((struct merge_step){.begins = true, .key = "a"});
	assert_false(store_is_writing_merge(rig.store));
	commit((struct merge_step){.ends = true, .key = "b", .value = {large, sizeof(large)}});
	rig_advance(&rig, NS_PER_SECOND);
	assert_true(store_is_writing_merge(rig.store));
	rig_advance(&rig, NS_PER_SECOND);
	assert_false(store_is_writing_merge(rig.store));
}

static void only_a_new_revision_is_progress(void **state)
{
	(void)state;
	rig_advance(&rig, 100 * NS_PER_SECOND);
	assert_int_equal(client_wait_idle_s(rig.store), 0);
	commit((struct merge_step){.begins = true});
	rig_advance(&rig, 7 * NS_PER_SECOND);
	commit((struct merge_step){.key = "a", .result = ERR_OVERTAKEN});
	assert_int_equal(client_wait_idle_s(rig.store), 7);
	commit((struct merge_step){.key = "a"});
	assert_int_equal(client_wait_idle_s(rig.store), 0);
	rig_reopen(&rig);
	rig_advance(&rig, 3 * NS_PER_SECOND);
	assert_int_equal(client_wait_idle_s(rig.store), 3);
}

static void a_merge_that_does_not_fit_raises_no_alarm(void **state)
{
	(void)state;
	assert_int_equal(store_room_for(rig.store, 1), ERR_OK);
	assert_int_equal(store_room_for(rig.store, INT64_MAX), ERR_NO_SPACE);
	assert_int_equal(store_alarms(rig.store), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_mark_survives_a_restart_until_every_cause_ends),
		TEST(the_mark_is_undone_with_its_op),
		TEST(a_write_that_is_queued_behind_the_first_commit_does_nothing),
		TEST(a_lease_does_not_expire_because_of_the_wait),
		TEST(watchers_get_all_events_after_the_last_commit),
		TEST(no_backup_or_export_has_half_a_merge),
		TEST(a_kept_file_has_the_keys_from_before_the_merge),
		TEST(a_large_commit_gets_a_second_for_each_mib),
		TEST(only_a_new_revision_is_progress),
		TEST(a_merge_that_does_not_fit_raises_no_alarm),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
