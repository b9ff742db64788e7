/* SPDX-License-Identifier: Apache-2.0 */
/* test_scratch.c - scratch stores, whose connections are suspended and reopen themselves. */
#include "shim/store/internal.h"
#include "shim/store/scratch.h"
#include "tests/lib/store_rig.h"

#include <dirent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#define STORES 5
#define RACE_ROUNDS 300

struct scratch {
	char dir[128];
	struct store *store;
	enum err consent;
};

static enum err before_commit(void *context, const struct store_group *group)
{
	(void)group;
	return ((const struct scratch *)context)->consent;
}

static enum err after_commit(void *context, enum err committed)
{
	(void)context;
	return committed;
}

static void scratch_open(struct scratch *scratch)
{
	const struct store_config config = {.data_dir = scratch->dir,
					    .no_fsync = true,
					    .clock = &clock_system,
					    .consent = {.before_commit = before_commit,
							.after_commit = after_commit,
							.context = scratch}};
	char problem[STORE_PROBLEM_BYTES];

	*scratch = (struct scratch){.consent = ERR_OK};
	snprintf(scratch->dir, sizeof(scratch->dir), "%s/kedge-scratch-%s",
		 getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp",
		 "XX"
		 "XX"
		 "XX"); /* for mkdtemp() to replace */
	assert_non_null(mkdtemp(scratch->dir));
	assert_int_equal(store_open_scratch(&config, &scratch->store, problem), ERR_OK);
}

static void scratch_close(struct scratch *scratch)
{
	store_stop(scratch->store);
	store_close(scratch->store);
	rig_remove_folder(scratch->dir);
}

static size_t open_files(void)
{
	DIR *dir = opendir("/proc/self/fd");
	size_t count = 0;

	assert_non_null(dir);
	while (readdir(dir))
		count++;
	closedir(dir);
	return count;
}

static void on_done(struct op *op)
{
	(void)op;
}

static struct op put_op(const char *value)
{
	return (struct op){.kind = OP_PUT,
			   .on_done = on_done,
			   .in.put = {.key = BYTES_LITERAL("k"), .value = bytes_of_string(value)}};
}

static enum err put(struct store *store, const char *value)
{
	struct op op = put_op(value);

	assert_int_equal(store_submit(store, &op), ERR_OK);
	store_turn(store);
	return op.err;
}

/* Returns the first byte of the value, or -1 if the read fails. */
static int get(struct store_reader *reader)
{
	const struct range_op op = {.key = BYTES_LITERAL("k")};
	struct range_result result;
	struct arena arena;
	int first = -1;

	arena_init(&arena, MIB);
	if (!store_range(reader, &op, &arena, &result) && result.kv_count)
		first = result.kvs[0].value.data[0];
	arena_fini(&arena);
	return first;
}

static void test_a_suspended_store_holds_no_file(void **state)
{
	size_t before = open_files();
	struct store_reader *reader;
	struct scratch scratch;

	(void)state;
	scratch_open(&scratch);
	assert_int_equal(store_reader_new(scratch.store, &reader), ERR_OK);
	for (char value[] = "a"; value[0] <= 'c'; value[0]++) {
		assert_int_equal(put(scratch.store, value), ERR_OK);
		assert_int_equal(get(reader), value[0]);
		assert_true(store_suspend(scratch.store));
		assert_int_equal(get(reader), value[0]);
		assert_true(store_reader_suspend(reader));
		assert_int_equal(store_turn(scratch.store), ERR_OK); /* there is no work */
		assert_int_equal(open_files(), before);
	}
	assert_int_equal(store_head(scratch.store), 4);
	store_reader_free(reader);
	scratch_close(&scratch);
}

static void test_transactions_prevent_suspension(void **state)
{
	struct op op = put_op("b");
	struct store_reader *reader;
	struct scratch scratch;

	(void)state;
	scratch_open(&scratch);
	assert_int_equal(store_reader_new(scratch.store, &reader), ERR_OK);
	assert_int_equal(put(scratch.store, "a"), ERR_OK);
	assert_int_equal(conn_do(&reader->conn, STMT_READ_BEGIN), ERR_OK);
	assert_int_equal(get(reader), 'a');
	assert_false(store_reader_suspend(reader));
	assert_false(store_suspend(scratch.store)); /* the reader needs the WAL */
	assert_int_equal(conn_do(&reader->conn, STMT_COMMIT), ERR_OK);

	scratch.consent = ERR_AGAIN;
	assert_int_equal(store_submit(scratch.store, &op), ERR_OK);
	assert_int_equal(store_turn(scratch.store), ERR_OK);
	assert_false(store_suspend(scratch.store));
	scratch.consent = ERR_OK;
	assert_int_equal(store_turn(scratch.store), ERR_OK);
	assert_true(store_suspend(scratch.store));
	assert_int_equal(get(reader), 'b');
	store_reader_free(reader);
	scratch_close(&scratch);
}

static void test_a_pool_suspends_the_least_recently_used(void **state)
{
	struct store_reader *readers[STORES];
	struct scratch scratches[STORES];
	struct reader_pool pool;

	(void)state;
	reader_pool_init(&pool, 2);
	for (int i = 0; i < STORES; i++) {
		const char value[] = {(char)('a' + i), 0};

		scratch_open(&scratches[i]);
		assert_int_equal(put(scratches[i].store, value), ERR_OK);
		assert_int_equal(reader_pool_add(&pool, scratches[i].store, &readers[i]), ERR_OK);
		assert_int_equal(get(readers[i]), value[0]);
		assert_false(store_reader_is_suspended(readers[0]));
		assert_int_equal(get(readers[0]), 'a');
	}
	for (int i = 0; i < STORES; i++) {
		assert_int_equal(store_reader_is_suspended(readers[i]), i && i < STORES - 1);
		store_reader_free(readers[i]);
		scratch_close(&scratches[i]);
	}
	assert_int_equal(pool.open_count, 0);
}

static void test_a_lack_of_descriptors_is_temporary(void **state)
{
	struct store_reader *reader;
	struct scratch scratch;
	struct rlimit files;
	enum err refused;
	int unread;

	(void)state;
	scratch_open(&scratch);
	assert_int_equal(store_reader_new(scratch.store, &reader), ERR_OK);
	assert_int_equal(put(scratch.store, "a"), ERR_OK);
	assert_true(store_suspend(scratch.store));
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, files.rlim_max}), 0);
	refused = put(scratch.store, "b");
	unread = get(reader);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
	assert_int_equal(refused, ERR_FILES);
	assert_int_equal(unread, -1);
	assert_int_equal(get(reader), 'a');
	assert_int_equal(put(scratch.store, "c"), ERR_OK);
	assert_int_equal(get(reader), 'c');
	store_reader_free(reader);
	scratch_close(&scratch);
}

static void test_a_deleted_database_stops_the_store(void **state)
{
	struct scratch scratch;

	(void)state;
	scratch_open(&scratch);
	assert_true(store_suspend(scratch.store));
	assert_int_equal(unlink(scratch.store->db_path), 0);
	assert_int_equal(put(scratch.store, "a"), ERR_STOPPED);
	assert_int_equal(access(scratch.store->db_path, F_OK), -1);
	scratch_close(&scratch);
}

static atomic_bool is_racing;
static atomic_int failed_reads;

static void *read_and_suspend(void *reader)
{
	while (is_racing)
		failed_reads += get(reader) != 'a' || !store_reader_suspend(reader);
	return NULL;
}

static void test_connections_open_and_close_concurrently(void **state)
{
	struct store_reader *reader;
	struct scratch scratch;
	int failed_writes = 0;
	pthread_t thread;

	(void)state;
	scratch_open(&scratch);
	assert_int_equal(store_reader_new(scratch.store, &reader), ERR_OK);
	assert_int_equal(put(scratch.store, "a"), ERR_OK);
	is_racing = true;
	assert_int_equal(pthread_create(&thread, NULL, read_and_suspend, reader), 0);
	for (int i = 0; i < RACE_ROUNDS; i++) {
		failed_writes += put(scratch.store, "a") != ERR_OK;
		store_suspend(scratch.store);
	}
	is_racing = false;
	pthread_join(thread, NULL);
	assert_int_equal(failed_reads, 0);
	assert_int_equal(failed_writes, 0);
	store_reader_free(reader);
	scratch_close(&scratch);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_suspended_store_holds_no_file),
		cmocka_unit_test(test_transactions_prevent_suspension),
		cmocka_unit_test(test_a_pool_suspends_the_least_recently_used),
		cmocka_unit_test(test_a_lack_of_descriptors_is_temporary),
		cmocka_unit_test(test_a_deleted_database_stops_the_store),
		cmocka_unit_test(test_connections_open_and_close_concurrently),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
