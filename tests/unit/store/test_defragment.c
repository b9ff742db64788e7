/* SPDX-License-Identifier: Apache-2.0 */
/* test_defragment.c - a defragmentation removes compacted values, and changes nothing else. */
#include "shim/app/runtime/file_check.h"
#include "shim/store/files/successor.h"
#include "shim/store/replica.h"
#include "shim/store/sync.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/vfs/seal.h"
#include "shim/store/write/writer.h"
#include "sync/host/watermark.h"
#include "tests/lib/store_rig.h"

#include <fcntl.h>
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

#define SECRET "compacted-secret"
#define KEYS 40

static struct rig rig;

static const char *in_dir(const char *name)
{
	static char paths[4][256];
	static unsigned next;
	char *path = paths[next++ % 4];

	snprintf(path, sizeof(paths[0]), "%s/%s", rig.dir, name);
	return path;
}

static struct stat status_of(const char *name)
{
	struct stat status;

	assert_int_equal(stat(in_dir(name), &status), 0);
	return status;
}

static bool file_has_secret(const char *path)
{
	static char content[4 * MIB];
	int fd = open(path, O_RDONLY);
	ssize_t size = fd < 0 ? 0 : read(fd, content, sizeof(content));

	assert_true(size < (ssize_t)sizeof(content));
	/* The descriptor stays open, because closing it would release SQLite's locks. */
	return size > 0 && memmem(content, (size_t)size, SECRET, strlen(SECRET));
}

static bool has_secret(void)
{
	glob_t files;
	bool is_found = false;

	assert_int_equal(glob(in_dir("*"), 0, NULL, &files), 0);
	for (size_t i = 0; i < files.gl_pathc; i++)
		is_found |= file_has_secret(files.gl_pathv[i]);
	globfree(&files);
	return is_found;
}

/* Every third value needs overflow pages. */
static void put_all(const char *text)
{
	for (int i = 0; i < KEYS; i++) {
		char key[16], value[6000] = "";

		snprintf(key, sizeof(key), "k%d", i);
		for (int j = 0; j < (i % 3 ? 1 : 300); j++)
			memcpy(value + (size_t)j * strlen(text), text, strlen(text) + 1);
		rig_put(&rig, key, value);
	}
}

static void compact(void)
{
	assert_int_equal(rig_compact(&rig, store_head(rig.store), false), ERR_OK);
}

static enum err defragment(void)
{
	return rig_do(&rig, &(struct op){.kind = OP_DEFRAGMENT});
}

static void assert_value(const char *key, int64_t revision, const char *value)
{
	const struct kv *kv = rig_get(&rig, key, revision);

	assert_non_null(kv);
	assert_true(bytes_equal(kv->value, bytes_of_string(value)));
}

static void assert_defragments(void)
{
	compact();
	assert_int_equal(defragment(), ERR_OK);
	assert_false(has_secret());
	rig_put(&rig, "later", "1");
	rig.reader->conn.values = NULL; /* so that it reads the file */
	assert_value("k1", 0, "new");
	assert_value("later", 0, "1");
}

static sqlite3 *connect_other(const char *sql)
{
	sqlite3 *db;

	assert_int_equal(
		sqlite3_open_v2(in_dir(STORE_DB_NAME), &db, SQLITE_OPEN_READWRITE, PAGES_VFS),
		SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, sql, NULL, NULL, NULL), SQLITE_OK);
	return db;
}

/* Also closes the connection. */
static void assert_sees_the_store(sqlite3 *db)
{
	sqlite3_stmt *stmt;

	assert_int_equal(sqlite3_prepare_v2(db, "SELECT count(*), max(rev) FROM log", -1, &stmt, 0),
			 SQLITE_OK);
	assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
	assert_int_equal(sqlite3_column_int(stmt, 0), KEYS + 1);
	assert_int_equal(row_main(sqlite3_column_int64(stmt, 1)), store_head(rig.store));
	sqlite3_finalize(stmt);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

static int setup(void **state)
{
	(void)state;
	rig_open(&rig);
	rig.config.clock = &clock_system; /* The pauses of the sweep must pass. */
	rig_reopen(&rig);
	put_all(SECRET);
	rig_reopen(&rig); /* moves them from the WAL to the database */
	put_all(SECRET);
	put_all("new");
	assert_true(has_secret());
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	rig_close(&rig);
	return 0;
}

static void test_a_new_file_has_everything_except_the_compacted_values(void **state)
{
	struct store_identity identity = store_identity(rig.store);
	ino_t inode = status_of(STORE_DB_NAME).st_ino;
	int64_t compacted, older, head, ttl;
	char replaced[32];

	(void)state;
	snprintf(replaced, sizeof(replaced), "/proc/self/fd/%d",
		 open(in_dir(STORE_DB_NAME), O_RDONLY));
	assert_int_equal(rig_grant(&rig, 7, 1000), ERR_OK);
	compact();
	compacted = store_compacted(rig.store);
	older = rig_put(&rig, "k1", "older");
	head = rig_put(&rig, "k1", "newest");
	assert_int_equal(defragment(), ERR_OK);
	assert_false(has_secret());
	assert_false(file_has_secret(replaced));
	assert_int_not_equal(status_of(STORE_DB_NAME).st_ino, inode);
	assert_int_equal(status_of(STORE_DB_NAME "-wal").st_size, 0);
	assert_true(seal_is_whole(in_dir(STORE_DB_NAME)));
	assert_true(store_is_in_place(rig.store));
	rig_crash(&rig);
	assert_int_equal(store_identity(rig.store).cluster_id, identity.cluster_id);
	assert_int_equal(store_identity(rig.store).member_id, identity.member_id);
	assert_int_equal(store_head(rig.store), head);
	assert_int_equal(store_compacted(rig.store), compacted);
	assert_int_equal(store_lease_renew(rig.store, 7, &ttl), ERR_OK);
	assert_value("k1", older, "older");
	assert_value("k1", 0, "newest");
}

static void test_the_new_file_inherits_the_identity_and_a_copy_does_not(void **state)
{
	struct file_identity before, after;

	(void)state;
	assert_true(file_identity_of(in_dir(STORE_DB_NAME), &before));
	for (int i = 0; i < 3; i++) {
		assert_defragments();
		assert_true(file_identity_of(in_dir(STORE_DB_NAME), &after));
		assert_memory_equal(&after, &before, sizeof(before));
	}
	/* A crash can come between this step and the rename. */
	assert_true(file_identity_pass_on(in_dir(STORE_DB_NAME), in_dir("kedge.lock")));
	assert_true(file_identity_of(in_dir(STORE_DB_NAME), &after));
	assert_memory_equal(&after, &before, sizeof(before));
	rig_copy_file(rig.dir, in_dir("copy"), STORE_DB_NAME);
	rig_copy_file(rig.dir, in_dir("copy"), FILE_IDENTITY_NAME);
	assert_true(file_identity_of(in_dir("copy/" STORE_DB_NAME), &after));
	assert_memory_not_equal(&after, &before, sizeof(before));
}

static void test_sync_and_the_file_check_accept_the_new_file(void **state)
{
	uint8_t before[WATERMARK_DISK_BYTES], after[WATERMARK_DISK_BYTES];
	struct file_check check = {.directories[IN_DATA_DIR] = rig.dir};
	size_t size;

	(void)state;
	assert_int_equal(watermark_disk(in_dir(STORE_DB_NAME), before, &size), ERR_OK);
	assert_true(file_check_run(&check).is_database_in_place);
	assert_defragments();
	assert_int_equal(watermark_disk(in_dir(STORE_DB_NAME), after, &size), ERR_OK);
	assert_memory_equal(after, before, size);
	assert_true(file_check_run(&check).is_database_in_place);
	assert_int_equal(unlink(in_dir(FILE_IDENTITY_NAME)), 0);
	assert_true(file_check_run(&check).is_database_in_place);
}

static void test_the_new_file_keeps_the_link_and_the_attributes(void **state)
{
	const char *target = "elsewhere/data";
	struct stat before, after;
	bool has_attribute;
	char value;

	(void)state;
	rig_down(&rig);
	assert_int_equal(mkdir(in_dir("elsewhere"), 0700), 0);
	assert_int_equal(rename(in_dir(STORE_DB_NAME), in_dir(target)), 0);
	assert_int_equal(symlink(target, in_dir(STORE_DB_NAME)), 0);
	assert_int_equal(chmod(in_dir(target), 0640), 0);
	assert_true(geteuid() || !chown(in_dir(target), 1, 2));
	has_attribute = !setxattr(in_dir(target), "user.note", "x", 1, 0);
	assert_int_equal(rig_up(&rig, (char[STORE_PROBLEM_BYTES]){0}), ERR_OK);
	before = status_of(target);
	assert_defragments();
	after = status_of(target);
	assert_int_not_equal(after.st_ino, before.st_ino);
	assert_int_equal(after.st_ino, status_of(STORE_DB_NAME).st_ino);
	assert_int_equal(after.st_mode, before.st_mode);
	assert_int_equal(after.st_uid, before.st_uid);
	assert_int_equal(after.st_gid, before.st_gid);
	assert_int_equal(getxattr(in_dir(target), "user.note", &value, 1) == 1, has_attribute);
}

static void test_a_file_with_a_second_name_is_rewritten_in_place(void **state)
{
	(void)state;
	assert_int_equal(link(in_dir(STORE_DB_NAME), in_dir("second")), 0);
	assert_defragments();
}

static void test_an_idle_connection_keeps_seeing_new_writes(void **state)
{
	sqlite3 *db = connect_other("SELECT count(*) FROM log");

	(void)state;
	assert_defragments();
	assert_sees_the_store(db);
}

static void test_a_connection_that_has_not_read_yet_moves_to_the_new_file(void **state)
{
	ino_t inode = status_of(STORE_DB_NAME).st_ino;
	sqlite3 *db = connect_other("");

	(void)state;
	assert_defragments();
	assert_int_not_equal(status_of(STORE_DB_NAME).st_ino, inode);
	assert_sees_the_store(db);
}

/* The request fails while the reader stays, and otherwise waits for it without blocking writes. */
static void assert_waits_for(void (*end)(void *reader), void *reader)
{
	struct rig_op waiting = {.op.kind = OP_DEFRAGMENT};

	rig.store->writer->defragment.timeout_ns = 1;
	compact();
	assert_int_equal(defragment(), ERR_TIMEOUT);
	rig.store->writer->defragment.timeout_ns = 0;
	assert_int_equal(rig_submit(&rig, &waiting), ERR_OK);
	rig_put(&rig, "meanwhile", "1");
	rig_put(&rig, "meanwhile", "2");
	assert_false(waiting.done);
	end(reader);
	assert_int_equal(rig_wait(&waiting), ERR_OK);
	assert_false(has_secret());
}

static void close_connection(void *db)
{
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

static void test_it_waits_for_a_transaction_of_another_connection(void **state)
{
	(void)state;
	assert_waits_for(close_connection, connect_other("BEGIN; SELECT count(*) FROM log"));
}

static void release_state(void *reader)
{
	assert_int_equal(replica_state_release(reader), ERR_OK);
}

static void test_it_waits_for_a_transaction_of_a_reader(void **state)
{
	(void)state;
	assert_int_equal(replica_state_hold(rig.reader), ERR_OK);
	assert_waits_for(release_state, rig.reader);
}

static void close_hold(void *hold)
{
	store_hold_close(hold);
}

static void test_it_waits_for_rows_that_a_reader_needs(void **state)
{
	struct log_hold *hold;

	(void)state;
	assert_int_equal(store_hold_open(rig.store, &hold), ERR_OK);
	store_hold_move(hold, 0);
	pins_overrule(&rig.store->pins, store_head(rig.store));
	assert_waits_for(close_hold, hold);
}

static void test_it_removes_rows_that_are_only_kept_for_an_absent_peer(void **state)
{
	struct log_hold *hold;

	(void)state;
	assert_int_equal(store_hold_open(rig.store, &hold), ERR_OK);
	store_hold_prefer(hold, 0);
	assert_int_equal(rig_compact(&rig, store_head(rig.store) - 1, true), ERR_OK);
	assert_true(store_swept(rig.store) <= 0);
	assert_defragments();
	store_hold_close(hold);
}

static void test_a_stop_answers_a_request_that_waits(void **state)
{
	struct rig_op waiting = {.op.kind = OP_DEFRAGMENT};
	sqlite3 *db = connect_other("BEGIN; SELECT count(*) FROM log");

	(void)state;
	assert_int_equal(rig_submit(&rig, &waiting), ERR_OK);
	rig_reopen(&rig);
	assert_int_equal(rig_wait(&waiting), ERR_STOPPED);
	close_connection(db);
}

static void test_it_does_not_overwrite_a_file_that_has_replaced_the_database(void **state)
{
	ino_t inode;

	(void)state;
	assert_int_equal(rename(in_dir(STORE_DB_NAME), in_dir("moved")), 0);
	close(creat(in_dir(STORE_DB_NAME), 0600));
	inode = status_of(STORE_DB_NAME).st_ino;
	assert_int_equal(defragment(), ERR_STORAGE);
	assert_false(place_replace(&rig.store->place, in_dir(STORE_DB_NAME), in_dir("moved")));
	assert_int_equal(status_of(STORE_DB_NAME).st_ino, inode);
	assert_int_equal(rename(in_dir("moved"), in_dir(STORE_DB_NAME)), 0);
}

static void test_a_start_removes_an_unfinished_file(void **state)
{
	(void)state;
	close(creat(in_dir(STORE_DB_NAME SUCCESSOR_SUFFIX), 0600));
	close(creat(in_dir(FILE_IDENTITY_NAME ".kedge.part"), 0600));
	rig_reopen(&rig);
	assert_int_equal(access(in_dir(STORE_DB_NAME SUCCESSOR_SUFFIX), F_OK), -1);
	assert_int_equal(access(in_dir(FILE_IDENTITY_NAME ".kedge.part"), F_OK), -1);
}

static enum err ignore_row(void *context, const struct row *row)
{
	(void)context;
	(void)row;
	return ERR_OK;
}

/* Returns false if a read fails, or if the reader would hold up the writer afterwards. */
static bool read_in_many_ways(struct store_reader *reader)
{
	struct range_op all = {.key = BYTES_LITERAL("k"), .end = BYTES_LITERAL("l")};
	struct range_op one = {.key = BYTES_LITERAL("k1")};
	struct range_result result;
	struct bytes value;
	struct arena arena;
	int64_t next = 0;
	uint32_t hash;
	bool found, is_good;

	arena_init(&arena, SIZE_MAX);
	is_good = !store_range(reader, &all, &arena, &result) && result.count == KEYS &&
		  !store_range(reader, &one, &arena, &result) && !store_hash(reader, &hash) &&
		  !store_state_get(reader, bytes_of_string("x"), &arena, &found, &value) &&
		  !replica_rows(reader, &next, store_head(rig.store), ignore_row, NULL);
	arena_fini(&arena);
	return is_good && !reader->conn.is_inside;
}

static atomic_bool is_over;

static void *keep_reading(void *ret_failures)
{
	while (!is_over) {
		struct store_reader *reader = NULL;
		enum err e = store_reader_new(rig.store, &reader);

		if (!e)
			reader->conn.values = NULL;
		for (int i = 0; i < 5; i++)
			*(int *)ret_failures += e || !read_in_many_ways(reader);
		store_reader_free(reader);
	}
	return NULL;
}

static void test_reads_on_other_threads_continue(void **state)
{
	int failures[2] = {0};
	pthread_t threads[2];

	(void)state;
	for (int i = 0; i < 2; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, keep_reading, &failures[i]), 0);
	for (int i = 0; i < 30; i++) {
		rig_put(&rig, "k1", "again");
		assert_int_equal(defragment(), ERR_OK);
	}
	is_over = true;
	for (int i = 0; i < 2; i++)
		pthread_join(threads[i], NULL);
	assert_int_equal(failures[0] + failures[1], 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(test_a_new_file_has_everything_except_the_compacted_values),
		TEST(test_the_new_file_inherits_the_identity_and_a_copy_does_not),
		TEST(test_sync_and_the_file_check_accept_the_new_file),
		TEST(test_the_new_file_keeps_the_link_and_the_attributes),
		TEST(test_a_file_with_a_second_name_is_rewritten_in_place),
		TEST(test_an_idle_connection_keeps_seeing_new_writes),
		TEST(test_a_connection_that_has_not_read_yet_moves_to_the_new_file),
		TEST(test_it_waits_for_a_transaction_of_another_connection),
		TEST(test_it_waits_for_a_transaction_of_a_reader),
		TEST(test_it_waits_for_rows_that_a_reader_needs),
		TEST(test_it_removes_rows_that_are_only_kept_for_an_absent_peer),
		TEST(test_a_stop_answers_a_request_that_waits),
		TEST(test_it_does_not_overwrite_a_file_that_has_replaced_the_database),
		TEST(test_a_start_removes_an_unfinished_file),
		TEST(test_reads_on_other_threads_continue),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
