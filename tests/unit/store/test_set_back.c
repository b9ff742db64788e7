/* SPDX-License-Identifier: Apache-2.0 */
/* test_set_back.c - a database that is older than what clients have seen is noticed, and one that
 * lost nothing never is. */
#include "shim/store/db/schema.h"
#include "shim/store/internal.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/write/writer.h"
#include "tests/lib/store_rig.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define DB STORE_DB_NAME
#define WAL STORE_DB_NAME "-wal"
#define BUMP INT64_C(1000000000)

/* A store that works on the test's thread, so that its files stand still between two calls, and a
 * folder into which some of them are copied while it has them open: as a kill would leave them. */
struct scene {
	struct rig rig;
	struct store *store;
	struct store_identity identity;
	char other[160];
};

static void open_scene(struct scene *scene)
{
	char problem[STORE_PROBLEM_BYTES] = "";

	if (store_open(&scene->rig.config, &scene->store, problem))
		fail_msg("%s", problem);
	scene->identity = store_identity(scene->store);
}

static void close_scene(struct scene *scene)
{
	store_stop(scene->store);
	store_close(scene->store);
	scene->store = NULL;
}

static int setup(void **state)
{
	struct scene *scene = calloc(1, sizeof(*scene));

	rig_open(&scene->rig);
	rig_down(&scene->rig);
	rig_remove_folder(scene->rig.dir);
	snprintf(scene->other, sizeof(scene->other), "%s-other", scene->rig.dir);
	open_scene(scene);
	*state = scene;
	return 0;
}

static int teardown(void **state)
{
	struct scene *scene = *state;

	if (scene->store)
		close_scene(scene);
	rig_remove_folder(scene->other);
	rig_close(&scene->rig);
	free(scene);
	return 0;
}

static void on_done(struct op *op)
{
	assert_int_equal(op->err, ERR_OK);
}

static void do_op(struct scene *scene, struct op *op)
{
	op->on_done = on_done;
	assert_int_equal(store_submit(scene->store, op), ERR_OK);
	assert_int_equal(store_turn(scene->store), ERR_OK);
}

static void put(struct scene *scene, int count)
{
	for (int i = 0; i < count; i++) {
		struct op op = {.kind = OP_PUT,
				.in.put = {BYTES_LITERAL("key"), BYTES_LITERAL("value")}};

		do_op(scene, &op);
	}
}

static enum err do_nothing(struct apply *apply, void *context)
{
	(void)apply;
	(void)context;
	return ERR_OK;
}

/* As the watchdog does every 10 s: a commit that gives out no revision. */
static void probe(struct scene *scene)
{
	struct op op = {.kind = OP_APPLY, .in.apply.fn = do_nothing};

	do_op(scene, &op);
}

static void fold(struct scene *scene)
{
	struct op op = {.kind = OP_DEFRAGMENT};

	do_op(scene, &op);
}

/* --- files ------------------------------------------------------------------------------------ */

static void remove_file(const char *folder, const char *name)
{
	char path[256];

	snprintf(path, sizeof(path), "%s/%s", folder, name);
	assert_int_equal(unlink(path), 0);
}

/* --- what a start makes of a folder ----------------------------------------------------------- */

struct start {
	struct store_identity identity;
	int64_t head;
	int64_t compacted;
	int64_t restored;
	int64_t moved;
	bool rolls_back;
};

static struct start start_in(struct scene *scene, const char *folder)
{
	struct store_config config = scene->rig.config;
	char problem[STORE_PROBLEM_BYTES] = "";
	struct store *store;
	struct start start;

	config.data_dir = folder;
	if (store_open(&config, &store, problem))
		fail_msg("%s", problem);
	start = (struct start){.identity = store_identity(store),
			       .head = store_head(store),
			       .compacted = store_compacted(store),
			       .restored = store_restored(store),
			       .moved = store_moved(store),
			       .rolls_back = store_rolls_back(store)};
	store_stop(store);
	store_close(store);
	return start;
}

static void assert_kept(struct scene *scene, struct start start, int64_t head)
{
	assert_int_equal(start.identity.cluster_id, scene->identity.cluster_id);
	assert_int_equal(start.identity.member_id, scene->identity.member_id);
	assert_int_equal(start.head, head);
	assert_int_equal(start.moved, 0);
}

/* `seen`: the newest revision that was acknowledged, `restored`: the newest that is there. */
static void assert_moved(struct scene *scene, struct start start, int64_t seen, int64_t restored)
{
	assert_int_not_equal(start.identity.cluster_id, scene->identity.cluster_id);
	assert_int_not_equal(start.identity.member_id, scene->identity.member_id);
	assert_true(start.head > seen + BUMP / 2);
	assert_int_equal(start.compacted, start.head);
	assert_int_equal(start.moved, start.head);
	assert_int_equal(start.restored, restored);
}

/* The same start again finds nothing new. */
static void assert_settled(struct scene *scene, const char *folder, struct start first)
{
	struct start again = start_in(scene, folder);

	assert_int_equal(again.identity.cluster_id, first.identity.cluster_id);
	assert_int_equal(again.head, first.head);
}

/* --- what was lost ---------------------------------------------------------------------------- */

static void test_a_wal_that_was_removed_after_a_kill_is_noticed(void **state)
{
	struct scene *scene = *state;
	struct start start;

	put(scene, 1);
	fold(scene);
	put(scene, 3);
	rig_copy_file(scene->rig.dir, scene->other, DB);
	rig_copy_file(scene->rig.dir, scene->other, SEEN_NAME);
	start = start_in(scene, scene->other);
	assert_moved(scene, start, 5, 2);
	assert_settled(scene, scene->other, start);
}

/* However long ago the file beside the database was written: what is only in the WAL is noticed
 * when it is gone, from the first commit on. */
static void test_no_commit_is_too_new_to_be_missed(void **state)
{
	struct scene *scene = *state;
	struct rig_random random = {rig_seed()};
	struct checkpoint *checkpoint = &scene->store->writer->checkpoint;
	int64_t folded_head = 1;
	int losses = 0;

	checkpoint->fold_pages = 40;
	for (int i = 0; i < 300; i++) {
		uint64_t folds = checkpoint->folds;
		struct start start;

		put(scene, 1);
		if (checkpoint->folds != folds)
			folded_head = store_head(scene->store);
		for (uint64_t s = rig_random(&random, 90); s >= 10; s -= 10) {
			atomic_fetch_add(&scene->rig.now_ns, 10 * NS_PER_SECOND);
			probe(scene);
		}
		if (rig_random(&random, 4))
			continue;
		rig_remove_folder(scene->other);
		rig_copy_file(scene->rig.dir, scene->other, DB);
		rig_copy_file(scene->rig.dir, scene->other, SEEN_NAME);
		start = start_in(scene, scene->other);
		if (store_head(scene->store) == folded_head) {
			assert_kept(scene, start, folded_head);
		} else {
			assert_moved(scene, start, store_head(scene->store),
				     folded_head > 1 ? folded_head : 0);
			losses++;
		}
	}
	assert_true(losses > 30);
}

static void test_an_older_copy_in_place_of_the_database_is_noticed(void **state)
{
	struct scene *scene = *state;
	struct start start;

	put(scene, 5);
	close_scene(scene);
	rig_copy_file(scene->rig.dir, scene->other, DB);
	open_scene(scene);
	put(scene, 1);
	close_scene(scene);
	rig_copy_file(scene->other, scene->rig.dir, DB);
	start = start_in(scene, scene->rig.dir);
	assert_moved(scene, start, 7, 6);
	assert_settled(scene, scene->rig.dir, start);
}

static void test_a_second_rollback_to_the_same_copy_repeats_no_revision(void **state)
{
	struct scene *scene = *state;

	put(scene, 5);
	close_scene(scene);
	rig_copy_file(scene->rig.dir, scene->other, DB);
	open_scene(scene);
	put(scene, 1);
	close_scene(scene);
	for (int i = 1; i <= 2; i++) {
		rig_copy_file(scene->other, scene->rig.dir, DB);
		assert_true(start_in(scene, scene->rig.dir).head > i * BUMP);
	}
}

static void test_an_empty_store_where_one_was_is_noticed(void **state)
{
	struct scene *scene = *state;

	put(scene, 5);
	close_scene(scene);
	remove_file(scene->rig.dir, DB);
	assert_moved(scene, start_in(scene, scene->rig.dir), 6, 0);
}

static void test_the_database_of_another_store_is_noticed(void **state)
{
	struct scene *scene = *state;

	put(scene, 50);
	close_scene(scene);
	rig_copy_file(scene->rig.dir, scene->other, DB);
	rig_remove_folder(scene->rig.dir);
	open_scene(scene); /* another one */
	put(scene, 5);
	close_scene(scene);
	rig_copy_file(scene->other, scene->rig.dir, DB);
	assert_moved(scene, start_in(scene, scene->rig.dir), 6, 51);
}

/* What an earlier restore was to undo must not be undone once more. */
static void test_an_older_copy_rolls_nothing_back(void **state)
{
	struct scene *scene = *state;
	struct conn *conn = &scene->store->writer->conn;
	struct start start;

	put(scene, 1);
	assert_int_equal(conn_setting_set(conn, SETTING_ROLLBACK, 1), ERR_OK);
	fold(scene);
	put(scene, 1);
	rig_copy_file(scene->rig.dir, scene->other, DB);
	rig_copy_file(scene->rig.dir, scene->other, SEEN_NAME);
	start = start_in(scene, scene->other);
	assert_moved(scene, start, 3, 2);
	assert_false(start.rolls_back);
}

/* A move counts all as compacted, where nobody looks for gaps: damage must not hide there. */
static void test_an_older_copy_that_is_damaged_is_refused(void **state)
{
	struct scene *scene = *state;
	struct store_config config = scene->rig.config;
	char path[256], problem[STORE_PROBLEM_BYTES] = "";
	struct store *store = NULL;
	sqlite3 *db;

	put(scene, 9);
	fold(scene);
	put(scene, 1);
	rig_copy_file(scene->rig.dir, scene->other, DB);
	rig_copy_file(scene->rig.dir, scene->other, SEEN_NAME);
	snprintf(path, sizeof(path), "%s/" DB, scene->other);
	assert_int_equal(sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, PAGES_VFS), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, "DELETE FROM log WHERE rev >> 23 = 5", NULL, NULL, NULL),
			 SQLITE_OK);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
	config.data_dir = scene->other;
	assert_int_equal(store_open(&config, &store, problem), ERR_DAMAGED);
}

/* As a disk that is mounted over the folder: the path leads to another store, whose rows have the
 * same numbers.  A snapshot of that one must not pass for one of this. */
static void test_what_is_mounted_over_the_folder_is_not_read(void **state)
{
	struct scene *scene = *state;
	struct store_reader *reader = NULL;
	char hidden[160];

	snprintf(hidden, sizeof(hidden), "%s-hidden", scene->rig.dir);
	put(scene, 5);
	start_in(scene, scene->other);
	assert_int_equal(store_reader_new(scene->store, &reader), ERR_OK);
	store_reader_free(reader);
	assert_int_equal(rename(scene->rig.dir, hidden), 0);
	assert_int_equal(store_reader_new(scene->store, &reader), ERR_STORAGE);
	assert_int_equal(rename(scene->other, scene->rig.dir), 0);
	assert_int_equal(store_reader_new(scene->store, &reader), ERR_STORAGE);
	assert_false(scene->store->place.is_lost);
	atomic_fetch_add(&scene->rig.now_ns, 10 * NS_PER_SECOND);
	probe(scene);
	assert_true(scene->store->place.is_lost);
	assert_int_equal(rename(scene->rig.dir, scene->other), 0);
	assert_int_equal(rename(hidden, scene->rig.dir), 0);
	assert_int_equal(store_reader_new(scene->store, &reader), ERR_OK);
	store_reader_free(reader);
}

/* --- what was not ----------------------------------------------------------------------------- */

static void test_a_kill_loses_nothing(void **state)
{
	struct scene *scene = *state;

	for (int i = 0; i < 20; i++) {
		put(scene, 1);
		if (i % 7 == 3)
			fold(scene);
		rig_copy_file(scene->rig.dir, scene->other, DB);
		rig_copy_file(scene->rig.dir, scene->other, WAL);
		rig_copy_file(scene->rig.dir, scene->other, SEEN_NAME);
		assert_kept(scene, start_in(scene, scene->other), i + 2);
		rig_remove_folder(scene->other);
	}
}

/* The last connection folds and removes the WAL, as that of an sqlite3 shell does. */
static void test_a_wal_that_another_program_folded_is_no_loss(void **state)
{
	struct scene *scene = *state;
	char path[256];
	sqlite3 *db;

	put(scene, 5);
	rig_copy_file(scene->rig.dir, scene->other, DB);
	rig_copy_file(scene->rig.dir, scene->other, WAL);
	rig_copy_file(scene->rig.dir, scene->other, SEEN_NAME);
	snprintf(path, sizeof(path), "%s/" DB, scene->other);
	assert_int_equal(sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, PAGES_VFS), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, "VACUUM", NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
	snprintf(path, sizeof(path), "%s/" WAL, scene->other);
	assert_int_not_equal(access(path, F_OK), 0);
	assert_kept(scene, start_in(scene, scene->other), 6);
}

static void test_a_moved_folder_is_no_loss(void **state)
{
	struct scene *scene = *state;

	put(scene, 5);
	close_scene(scene);
	rig_copy_file(scene->rig.dir, scene->other, DB);
	assert_kept(scene, start_in(scene, scene->other), 6); /* without what is remembered */
	rig_copy_file(scene->rig.dir, scene->other, SEEN_NAME);
	assert_kept(scene, start_in(scene, scene->other), 6);
}

static void test_a_restored_snapshot_is_no_loss(void **state)
{
	struct scene *scene = *state;
	const struct restore_how how = {0};
	char snapshot[256], problem[STORE_PROBLEM_BYTES];
	struct start start;

	put(scene, 5);
	snprintf(snapshot, sizeof(snapshot), "%s.snapshot", scene->rig.dir);
	assert_int_equal(store_snapshot_save(scene->rig.dir, snapshot, problem), ERR_OK);
	put(scene, 5);
	close_scene(scene);
	remove_file(scene->rig.dir, DB); /* what is remembered stays, and is not in the way */
	if (store_snapshot_restore(snapshot, scene->rig.dir, &how, problem))
		fail_msg("%s", problem);
	unlink(snapshot);
	start = start_in(scene, scene->rig.dir);
	assert_int_equal(start.head, 6 + BUMP);
	assert_int_equal(start.moved, 0);
	assert_settled(scene, scene->rig.dir, start);
}

/* --- the file itself -------------------------------------------------------------------------- */

static void test_what_cannot_be_read_is_not_remembered(void **state)
{
	static const char *const texts[] = {
		"", "cluster",
		"cluster 0000000000000001 revision 00000000000000000099 sum 00000000\n"};
	struct scene *scene = *state;
	char path[256];

	put(scene, 5);
	snprintf(path, sizeof(path), "%s/" SEEN_NAME, scene->rig.dir);
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
		FILE *file;

		close_scene(scene);
		file = fopen(path, "we");
		assert_non_null(file);
		fputs(texts[i], file);
		fclose(file);
		open_scene(scene);
		assert_int_equal(store_head(scene->store), 6);
		assert_int_equal(store_moved(scene->store), 0);
	}
	close_scene(scene);
	remove_file(scene->rig.dir, SEEN_NAME);
	assert_int_equal(mkdir(path, 0700), 0);
	assert_kept(scene, start_in(scene, scene->rig.dir), 6);
	assert_int_equal(rmdir(path), 0);
}

/* A node with 1.4 writes a second (docs/reference/performance.md) folds its WAL every 20
 * minutes. */
static void test_a_quiet_day_costs_a_few_writes(void **state)
{
	struct scene *scene = *state;
	struct seen seen;
	int pages = 0;

	seen_open(&seen, scene->rig.dir);
	for (int64_t ms = 0, i = 0; ms < 24 * 3600 * MS_PER_SECOND; ms += 714, i++) {
		int64_t before = seen.cached_until_ns;

		seen_commit(&seen, i + 2, (uint64_t)(ms / (1200 * MS_PER_SECOND)), ms * NS_PER_MS);
		pages += seen.cached_until_ns != before;
	}
	seen_close(&seen);
	assert_in_range(pages, 72, 216);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		T(test_a_wal_that_was_removed_after_a_kill_is_noticed),
		T(test_no_commit_is_too_new_to_be_missed),
		T(test_an_older_copy_in_place_of_the_database_is_noticed),
		T(test_a_second_rollback_to_the_same_copy_repeats_no_revision),
		T(test_an_empty_store_where_one_was_is_noticed),
		T(test_the_database_of_another_store_is_noticed),
		T(test_an_older_copy_rolls_nothing_back),
		T(test_an_older_copy_that_is_damaged_is_refused),
		T(test_what_is_mounted_over_the_folder_is_not_read),
		T(test_a_kill_loses_nothing),
		T(test_a_wal_that_another_program_folded_is_no_loss),
		T(test_a_moved_folder_is_no_loss),
		T(test_a_restored_snapshot_is_no_loss),
		T(test_what_cannot_be_read_is_not_remembered),
		T(test_a_quiet_day_costs_a_few_writes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
