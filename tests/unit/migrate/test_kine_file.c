/* SPDX-License-Identifier: Apache-2.0 */
/* The file of a kine in the states in which people have it: with and without its WAL, open in
 * another process, copied in pieces.  What is missing is told, and nothing is written to it. */
#include "shim/app/migrate/source.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define PATH_BYTES 160
#define FOLDED 60 /* rows in the file itself */
#define ALL 100	  /* ... and in its WAL */

struct place {
	char dir[PATH_BYTES / 2];
	char server[PATH_BYTES / 2 + 16];
	char folder[PATH_BYTES / 2 + 32];
	char path[PATH_BYTES];
	char problem[STORE_PROBLEM_BYTES];
	int64_t keys;
	enum extent extent;
	char remark[STORE_PROBLEM_BYTES];
};

static int setup(void **state)
{
	struct place *place = calloc(1, sizeof(*place));
	const char *base = getenv("TMPDIR");

	assert_non_null(place);
	snprintf(place->dir, sizeof(place->dir), "%s/kedge-kine-XXXXXX", base ? base : "/tmp");
	assert_non_null(mkdtemp(place->dir));
	snprintf(place->server, sizeof(place->server), "%s/server", place->dir);
	snprintf(place->folder, sizeof(place->folder), "%s/db", place->server);
	snprintf(place->path, sizeof(place->path), "%s/state.db", place->folder);
	assert_int_equal(mkdir(place->server, 0700) + mkdir(place->folder, 0700), 0);
	*state = place;
	return 0;
}

static int teardown(void **state)
{
	struct place *place = *state;

	rig_remove_folder(place->dir);
	free(place);
	return 0;
}

/* --- making it -------------------------------------------------------------------------------- */

static void run(sqlite3 *db, const char *sql)
{
	char *error = NULL;

	if (sqlite3_exec(db, sql, NULL, NULL, &error) != SQLITE_OK)
		fail_msg("%s: %s", sql, error);
}

static void add_rows(sqlite3 *db, int from, int to)
{
	char sql[256];

	for (int i = from; i < to; i++) {
		snprintf(sql, sizeof(sql),
			 "INSERT INTO kine(name, created, deleted, create_revision, prev_revision,"
			 " lease, value) VALUES('/registry/k%d', 1, 0, 0, 0, 0, zeroblob(1000))",
			 i);
		run(db, sql);
	}
}

static sqlite3 *make(const char *path, const char *pragmas)
{
	sqlite3 *db;

	assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
	run(db, pragmas);
	run(db, "CREATE TABLE kine(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT,"
		" created INTEGER, deleted INTEGER, create_revision INTEGER,"
		" prev_revision INTEGER, lease INTEGER, value BLOB, old_value BLOB);"
		"CREATE INDEX kine_name_id_index ON kine (name,id)");
	return db;
}

/* In another process, which ends without closing it, as one that is killed, or stays. */
static pid_t make_elsewhere(const struct place *place, const char *pragmas, bool stays)
{
	int ready[2];
	char byte;
	pid_t pid;

	assert_int_equal(pipe(ready), 0);
	pid = fork();
	if (!pid) {
		sqlite3 *db = make(place->path, pragmas);

		add_rows(db, 0, FOLDED);
		run(db, "PRAGMA wal_checkpoint(TRUNCATE)");
		add_rows(db, FOLDED, ALL);
		if (stays && write(ready[1], "x", 1) == 1)
			pause();
		_exit(0);
	}
	close(ready[1]);
	assert_int_equal(read(ready[0], &byte, 1), stays);
	close(ready[0]);
	if (!stays)
		waitpid(pid, NULL, 0);
	return pid;
}

static void beside(const struct place *place, const char *end, char ret_path[PATH_BYTES + 8])
{
	snprintf(ret_path, PATH_BYTES + 8, "%s%s", place->path, end);
}

static void take_away(const struct place *place, const char *end)
{
	char path[PATH_BYTES + 8];

	beside(place, end, path);
	assert_int_equal(unlink(path), 0);
}

/* --- reading it ------------------------------------------------------------------------------- */

static enum err on_key(void *context, const struct kv *kv, char *problem)
{
	(void)kv;
	(void)problem;
	((struct place *)context)->keys++;
	return ERR_OK;
}

static enum err on_lease(void *context, int64_t id, int64_t ttl_seconds, char *problem)
{
	(void)context;
	(void)id;
	(void)ttl_seconds;
	(void)problem;
	return ERR_OK;
}

/* meanwhile: what another process does between the two readings. */
static enum err read_it(struct place *place, void (*meanwhile)(const struct place *place))
{
	const struct sink sink = {.key = on_key, .lease = on_lease, .context = place};
	struct source *source = NULL;
	enum err e = source_open_file(place->path, "", &source, place->problem);

	if (e)
		return e;
	place->keys = 0;
	e = source->read(source, &sink, place->problem);
	if (meanwhile)
		meanwhile(place);
	if (!e)
		e = source->read_again(source, &sink, place->problem);
	assert_int_equal(place->keys % 2, 0);
	place->keys /= 2;
	place->extent = source->extent;
	memcpy(place->remark, source->remark, sizeof(place->remark));
	source->close(source);
	return e;
}

static void reads(struct place *place, int64_t keys, enum extent extent, const char *remark)
{
	struct stat before, after;

	assert_int_equal(stat(place->folder, &before), 0);
	if (read_it(place, NULL))
		fail_msg("%s", place->problem);
	assert_int_equal(place->keys, keys);
	assert_int_equal(place->extent, extent);
	if (!strstr(place->remark, remark))
		fail_msg("no \"%s\" in: %s", remark, place->remark);
	/* Neither made nor removed a file, not even for a moment. */
	assert_int_equal(stat(place->folder, &after), 0);
	assert_memory_equal(&before.st_mtim, &after.st_mtim, sizeof(before.st_mtim));
}

static void refuses(struct place *place, const char *words)
{
	assert_int_not_equal(read_it(place, NULL), ERR_OK);
	if (!strstr(place->problem, words))
		fail_msg("no \"%s\" in: %s", words, place->problem);
}

/* --- tests ------------------------------------------------------------------------------------ */

static void what_is_in_the_wal_alone_is_read(void **state)
{
	make_elsewhere(*state, "PRAGMA journal_mode=WAL", false);
	reads(*state, ALL, EXTENT_WHOLE, "");
	take_away(*state, "-shm");
	reads(*state, ALL, EXTENT_WHOLE, "");
}

static void pages_may_have_any_size(void **state)
{
	make_elsewhere(*state, "PRAGMA page_size=1024; PRAGMA journal_mode=WAL", false);
	reads(*state, ALL, EXTENT_WHOLE, "");
}

static void a_copy_without_its_wal_is_told(void **state)
{
	make_elsewhere(*state, "PRAGMA journal_mode=WAL", false);
	take_away(*state, "-shm");
	take_away(*state, "-wal");
	reads(*state, FOLDED, EXTENT_UNSURE, "does not exist");
}

/* SQLite takes the WAL away when it is folded into the file: beside its certificates, the file of a
 * k3s that was stopped is whole without. */
static void the_file_of_a_stopped_k3s_needs_no_wal(void **state)
{
	struct place *place = *state;
	char tls[PATH_BYTES + 8];
	sqlite3 *db = make(place->path, "PRAGMA journal_mode=WAL");

	add_rows(db, 0, ALL);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
	reads(place, ALL, EXTENT_UNSURE, "does not exist");
	snprintf(tls, sizeof(tls), "%s/tls", place->server);
	assert_int_equal(mkdir(tls, 0700), 0);
	reads(place, ALL, EXTENT_WHOLE, "");
}

static void a_file_that_is_open_elsewhere_is_told(void **state)
{
	pid_t pid = make_elsewhere(*state, "PRAGMA journal_mode=WAL", true);
	char name[32];

	snprintf(name, sizeof(name), "process %d", (int)pid);
	reads(*state, ALL, EXTENT_SHORT, name);
	assert_int_equal(kill(pid, SIGKILL), 0);
	waitpid(pid, NULL, 0);
	reads(*state, ALL, EXTENT_WHOLE, "");
}

static void a_wal_that_is_damaged_or_cut_is_told(void **state)
{
	struct place *place = *state;
	char path[PATH_BYTES + 8];
	struct stat wal;
	FILE *file;

	make_elsewhere(place, "PRAGMA journal_mode=WAL", false);
	beside(place, "-wal", path);
	assert_int_equal(stat(path, &wal), 0);
	assert_int_equal(truncate(path, wal.st_size - 100), 0);
	assert_int_equal(read_it(place, NULL), ERR_OK);
	assert_int_equal(place->extent, EXTENT_UNSURE);
	assert_non_null(strstr(place->remark, "ends in an incomplete write"));
	file = fopen(path, "r+b");
	assert_non_null(file);
	assert_int_equal(fseek(file, wal.st_size / 2, SEEK_SET), 0);
	fputs("flipped", file);
	fclose(file);
	assert_int_equal(read_it(place, NULL), ERR_OK);
	assert_in_range(place->keys, FOLDED, ALL - 1);
	assert_int_equal(place->extent, EXTENT_SHORT);
	assert_non_null(strstr(place->remark, "is corrupt partway through"));
}

/* Pages of one moment beside those of another: the newest row of a key is found by the index. */
static void an_index_that_lacks_rows_is_refused(void **state)
{
	struct place *place = *state;
	sqlite3 *db = make(place->path, "PRAGMA journal_mode=DELETE");

	add_rows(db, 0, FOLDED);
	run(db, "PRAGMA writable_schema=ON; CREATE TEMP TABLE kept AS SELECT * FROM sqlite_schema"
		" WHERE type='index'; DELETE FROM sqlite_schema WHERE type='index'");
	run(db, "PRAGMA writable_schema=RESET");
	add_rows(db, FOLDED, ALL);
	run(db, "PRAGMA writable_schema=ON; INSERT INTO sqlite_schema SELECT * FROM kept");
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
	refuses(place, "index kine_"); /* the rest of the text depends on the version of SQLite */
}

static void what_a_killed_process_left_half_done_is_refused(void **state)
{
	struct place *place = *state;
	pid_t pid = fork();

	if (!pid) {
		sqlite3 *db = make(place->path, "PRAGMA journal_mode=DELETE; PRAGMA cache_size=2");

		add_rows(db, 0, FOLDED);
		run(db, "BEGIN; UPDATE kine SET value=zeroblob(3000)");
		_exit(0);
	}
	waitpid(pid, NULL, 0);
	refuses(place, "interrupted transaction");
}

static void write_one(const struct place *place)
{
	pid_t pid = fork();

	if (!pid) {
		sqlite3 *db;

		assert_int_equal(sqlite3_open(place->path, &db), SQLITE_OK);
		add_rows(db, ALL, ALL + 1);
		sqlite3_close(db);
		_exit(0);
	}
	waitpid(pid, NULL, 0);
}

static void a_file_that_changes_meanwhile_is_refused(void **state)
{
	struct place *place = *state;

	make_elsewhere(place, "PRAGMA journal_mode=WAL", false);
	assert_int_not_equal(read_it(place, write_one), ERR_OK);
	assert_non_null(strstr(place->problem, "changed while it was being read"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(what_is_in_the_wal_alone_is_read),
		TEST(pages_may_have_any_size),
		TEST(a_copy_without_its_wal_is_told),
		TEST(the_file_of_a_stopped_k3s_needs_no_wal),
		TEST(a_file_that_is_open_elsewhere_is_told),
		TEST(a_wal_that_is_damaged_or_cut_is_told),
		TEST(an_index_that_lacks_rows_is_refused),
		TEST(what_a_killed_process_left_half_done_is_refused),
		TEST(a_file_that_changes_meanwhile_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
