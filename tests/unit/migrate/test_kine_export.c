/* SPDX-License-Identifier: Apache-2.0 */
/* A data folder as the file of a kine: what its rows say, and what comes back from it. */
#include "shim/app/migrate/import.h"
#include "shim/app/migrate/kine_export.h"
#include "tests/lib/store_rig.h"

#include <pthread.h>
#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define PATH_BYTES 160

struct place {
	struct rig rig;
	char path[PATH_BYTES]; /* beside the store's folder, as all others */
	char back[PATH_BYTES];
	char problem[STORE_PROBLEM_BYTES];
	struct kine_exported exported;
	atomic_bool is_done;
};

static int setup(void **state)
{
	struct place *place = calloc(1, sizeof(*place));

	assert_non_null(place);
	rig_open(&place->rig);
	snprintf(place->path, sizeof(place->path), "%s.state.db", place->rig.dir);
	snprintf(place->back, sizeof(place->back), "%s.back", place->rig.dir);
	*state = place;
	return 0;
}

static int teardown(void **state)
{
	struct place *place = *state;

	rig_close(&place->rig);
	unlink(place->path);
	rig_remove_folder(place->back);
	free(place);
	return 0;
}

static void put_all(struct rig *rig, const char *const *keys, size_t count, int64_t lease)
{
	struct request requests[4] = {0};
	struct txn_op txn = {.success = requests, .success_count = count};
	struct op op = {.kind = OP_TXN, .arena = &rig->arena, .in.txn = txn};

	for (size_t i = 0; i < count; i++)
		requests[i] = (struct request){.kind = REQUEST_PUT,
					       .as.put = {.key = bytes_of_string(keys[i]),
							  .value = bytes_of_string(keys[i]),
							  .lease = lease}};
	assert_int_equal(rig_do(rig, &op), ERR_OK);
}

static enum err export(struct place *place, int64_t bump) {
	const struct kine_order order = {.data_dir = place->rig.dir,
					 .prefix = "",
					 .path = place->path,
					 .bump_revision = bump};

	return kine_export_run(&order, &place->exported, place->problem);
}

/* One row as text; the statement is one of ours. */
static void says(const struct place *place, const char *sql, const char *expected)
{
	sqlite3_stmt *stmt = NULL;
	sqlite3 *db;

	assert_int_equal(sqlite3_open_v2(place->path, &db, SQLITE_OPEN_READONLY, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &stmt, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
	assert_string_equal((const char *)sqlite3_column_text(stmt, 0), expected);
	sqlite3_finalize(stmt);
	sqlite3_close(db);
}

#define ROW_OF_NAME(name)                                                                          \
	"SELECT format('%d %d %d %d %d %d %s', id, created, deleted, create_revision,"             \
	" prev_revision, lease, value) FROM kine WHERE name = '" name "'"

static void rows_are_those_of_a_kine(void **state)
{
	static const char *const together[] = {"/b", "/c", "/d"};
	struct place *place = *state;
	struct rig *rig = &place->rig;

	assert_int_equal(rig_put(rig, "/a", "1"), 2);
	put_all(rig, together, 3, 0);
	assert_int_equal(rig_put(rig, "/a", "2"), 4);
	assert_int_equal(rig_grant(rig, 77, 600), ERR_OK);
	put_all(rig, (const char *const[]){"/event"}, 1, 77);
	assert_int_equal(rig_put(rig, "/gone", "x"), 6);
	assert_int_equal(rig_delete(rig, "/gone", NULL), 1);
	assert_int_equal(rig_put(rig, "compact_rev_key", "5"), 8);
	if (export(place, 1000))
		fail_msg("%s", place->problem);
	assert_int_equal(place->exported.tally.keys, 5);
	assert_int_equal(place->exported.revision, 8);
	assert_int_equal(place->exported.head, 1008);
	/* /b has 3; the others take what is free, and push what follows. */
	assert_int_equal(place->exported.moved, 4);
	says(place, ROW_OF_NAME("/b"), "3 1 0 0 0 0 /b");
	says(place, ROW_OF_NAME("/d"), "5 1 0 0 0 0 /d");
	says(place, ROW_OF_NAME("/a"), "6 0 0 2 0 0 2");
	says(place, ROW_OF_NAME("/event"), "7 1 0 0 0 600 /event");
	says(place, ROW_OF_NAME("compact_rev_key"), "1008 1 0 0 1007 0 ");
	says(place, "SELECT seq FROM sqlite_sequence WHERE name = 'kine'", "1008");
	says(place, "SELECT count(*) FROM kine WHERE typeof(name) = 'text'", "6");
	says(place, "PRAGMA integrity_check", "ok");
}

static void an_import_gives_all_of_it_back(void **state)
{
	struct place *place = *state;
	struct source *source = NULL;
	struct imported imported;

	for (int i = 0; i < 50; i++) {
		char key[32];

		snprintf(key, sizeof(key), "/registry/k%d", i % 30);
		rig_put(&place->rig, key, i % 7 ? "some value" : "");
	}
	assert_int_equal(export(place, 0), ERR_OK);
	assert_int_equal(place->exported.moved, 0);
	assert_int_equal(place->exported.head, 1000000051);
	assert_int_equal(source_open_file(place->path, "", &source, place->problem), ERR_OK);
	assert_int_equal(source->extent, EXTENT_WHOLE);
	assert_int_equal(import_run(source, place->back, 0, &imported, place->problem), ERR_OK);
	source->close(source);
	assert_true(tally_equal(&imported.tally, &place->exported.tally));
	assert_int_equal(imported.head, 2000000051);
}

static void nothing_is_overwritten(void **state)
{
	static const char *const ends[] = {"", "-wal", "-journal"};
	struct place *place = *state;

	rig_put(&place->rig, "/a", "1");
	for (size_t i = 0; i < sizeof(ends) / sizeof(*ends); i++) {
		char path[PATH_BYTES + 8];
		FILE *file;

		snprintf(path, sizeof(path), "%s%s", place->path, ends[i]);
		file = fopen(path, "w");
		assert_non_null(file);
		fclose(file);
		assert_int_equal(export(place, 0), ERR_DUPLICATE_KEY);
		assert_non_null(strstr(place->problem, "already exists"));
		assert_int_equal(unlink(path), 0);
	}
	assert_int_equal(export(place, 0), ERR_OK);
}

static void *write_on(void *context)
{
	struct place *place = context;

	while (!place->is_done) {
		rig_put(&place->rig, "/registry/leases/kube-system/kube-scheduler", "renewed");
		usleep(10000);
	}
	return NULL;
}

/* The copy of one key is over before the next renewal. */
static void a_server_that_is_written_to_is_told(void **state)
{
	struct place *place = *state;
	pthread_t writer;

	rig_put(&place->rig, "/registry/leases/kube-system/kube-scheduler", "renewed");
	assert_int_equal(export(place, 0), ERR_OK);
	assert_false(place->exported.written);
	assert_int_equal(unlink(place->path), 0);
	assert_int_equal(pthread_create(&writer, NULL, write_on, place), 0);
	assert_int_equal(export(place, 0), ERR_OK);
	place->is_done = true;
	pthread_join(writer, NULL);
	assert_true(place->exported.written);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(rows_are_those_of_a_kine),
		TEST(an_import_gives_all_of_it_back),
		TEST(nothing_is_overwritten),
		TEST(a_server_that_is_written_to_is_told),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
