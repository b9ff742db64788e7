/* SPDX-License-Identifier: Apache-2.0 */
/* test_spill.c - a batch that is bigger than the writer's cache of pages, with an op that is undone
 * in it, is whole after a kill.  SQLite before 3.50.2 leaves frames without checksums in the WAL
 * when it has written pages ahead of the commit and a savepoint is rolled back; what reads the WAL
 * again, as a start after a kill does, takes them for its end. */
#include "shim/store/internal.h"
#include "shim/store/sync.h"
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

#define RECORDS 3000
#define RECORD_BYTES 5000

static enum err set_record(struct apply *apply, uint64_t name, int byte, size_t size)
{
	static uint8_t value[RECORD_BYTES];

	memset(value, byte, size);
	return apply_set_state(apply, bytes_of(&name, sizeof(name)), bytes_of(value, size));
}

/* More than the cache holds, each record several times, and then it fails. */
static enum err fail_late(struct apply *apply, void *context)
{
	struct rig_random *random = context;
	enum err e = ERR_OK;

	for (int i = 0; i < 2 * RECORDS && !e; i++)
		e = set_record(apply, rig_random(random, RECORDS), 'x', RECORD_BYTES);
	return e ? e : ERR_LEASE_NOT_FOUND;
}

static enum err change_few(struct apply *apply, void *context)
{
	struct rig_random *random = context;
	enum err e = ERR_OK;

	for (int i = 0; i < 5 && !e; i++)
		e = set_record(apply, rig_random(random, RECORDS), 1 + (int)rig_random(random, 9),
			       1 + rig_random(random, 50));
	return e;
}

static bool add_record(void *context, struct bytes name, struct bytes value)
{
	uint32_t *sum = context;

	*sum = *sum * 31 + (uint32_t)name.data[0] + 256u * name.data[1];
	*sum = *sum * 31 + (uint32_t)value.size;
	*sum = *sum * 31 + value.data[0];
	return true;
}

static uint32_t hash_records(struct rig *rig)
{
	uint32_t sum = 0;

	assert_int_equal(store_state_scan(rig->reader, bytes_of(NULL, 0), bytes_of(NULL, 0),
					  add_record, &sum),
			 ERR_OK);
	return sum;
}

/* Both in one batch: they wait before the writer starts. */
static void write_batch(struct rig *rig, struct rig_random *random)
{
	static struct rig_op ops[2];
	char problem[STORE_PROBLEM_BYTES];

	rig_down(rig);
	assert_int_equal(store_open(&rig->config, &rig->store, problem), ERR_OK);
	assert_int_equal(store_reader_new(rig->store, &rig->reader), ERR_OK);
	ops[0].op = (struct op){.kind = OP_APPLY, .in.apply = {fail_late, random}};
	ops[1].op = (struct op){.kind = OP_APPLY, .in.apply = {change_few, random}};
	assert_int_equal(rig_submit(rig, &ops[0]), ERR_OK);
	assert_int_equal(rig_submit(rig, &ops[1]), ERR_OK);
	assert_int_equal(store_start(rig->store), ERR_OK);
	assert_int_equal(rig_wait(&ops[0]), ERR_LEASE_NOT_FOUND);
	assert_int_equal(rig_wait(&ops[1]), ERR_OK);
}

static void test_a_batch_beyond_the_cache_survives_a_kill(void **state)
{
	static struct rig rig, copy;
	struct rig_random random = {2}; /* whose ops lose a commit where pages go ahead */

	(void)state;
	rig_open(&rig);
	rig_open(&copy);
	write_batch(&rig, &random);
	rig_down(&copy);
	rig_copy_file(rig.dir, copy.dir, STORE_DB_NAME);
	rig_copy_file(rig.dir, copy.dir, STORE_DB_NAME "-wal");
	assert_int_equal(rig_up(&copy, (char[STORE_PROBLEM_BYTES]){0}), ERR_OK);
	assert_int_equal(hash_records(&copy), hash_records(&rig));
	rig_close(&copy);
	rig_close(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_batch_beyond_the_cache_survives_a_kill),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
