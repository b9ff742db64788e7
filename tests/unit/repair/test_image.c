/* SPDX-License-Identifier: Apache-2.0 */
/* test_image.c - damages copies of the files that a killed store leaves, and compares what
 * wal_check() and the image make of them with the pages that SQLite reads from the original. */
#include "shim/repair/image.h"

#include "shim/store/db/wal.h"
#include "shim/store/vfs/page_sum.h"
#include "shim/store/vfs/wal_format.h"
#include "shim/store/write/writer.h"
#include "tests/lib/store_rig.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define DB STORE_DB_NAME
#define WAL DB "-wal"
#define SHM DB "-shm"
#define FRAME_BYTES (FRAME_HEADER_BYTES + DB_PAGE_BYTES)
#define COMMITS 8
#define LAST (COMMITS - 1)

enum { SOUND = 0, CORRECTED = 1, HOLE = 2, LOST_TAIL = 4 };

static struct rig rig;
static char copy[160];
static struct image *image;
static struct {
	int64_t start, end; /* offsets in the WAL */
	uint8_t *pages;
	sqlite3_int64 bytes;
} commits[COMMITS];

static const char *path_of(const char *name)
{
	static char path[200];

	snprintf(path, sizeof(path), "%s/%s", copy, name);
	return path;
}

static void on_done(struct op *op)
{
	assert_int_equal(op->err, ERR_OK);
}

/* Each commit adds overflow pages, and its first frame is page 1. */
static void commit(int number)
{
	static uint8_t value[5000];
	static struct rig_random random = {1};
	struct op op = {
		.kind = OP_PUT,
		.in.put = {.key = BYTES_LITERAL("key"), .value = bytes_of(value, sizeof(value))},
		.on_done = on_done};
	struct writer *writer = rig.store->writer;

	for (size_t i = 0; i < sizeof(value); i++)
		value[i] = (uint8_t)rig_random(&random, 256);
	assert_int_equal(store_submit(rig.store, &op), ERR_OK);
	assert_int_equal(store_turn(rig.store), ERR_OK);
	commits[number].start = number ? commits[number - 1].end : WAL_HEADER_BYTES;
	commits[number].end = WAL_HEADER_BYTES + writer->checkpoint.pages * FRAME_BYTES;
	sqlite3_free(commits[number].pages);
	commits[number].pages =
		sqlite3_serialize(writer->conn.db, "main", &commits[number].bytes, 0);
	assert_non_null(commits[number].pages);
}

static void checkpoint(void)
{
	assert_int_equal(sqlite3_wal_checkpoint(rig.store->writer->conn.db, NULL), SQLITE_OK);
}

static void copy_files(void)
{
	rig_remove_folder(copy);
	rig_copy_file(rig.dir, copy, DB);
	rig_copy_file(rig.dir, copy, WAL);
	rig_copy_file(rig.dir, copy, SHM);
}

/* The WAL has restarted, so obsolete frames follow the commits. */
static int setup(void **state)
{
	char problem[STORE_PROBLEM_BYTES];

	(void)state;
	rig_open(&rig);
	rig_down(&rig);
	assert_int_equal(store_open(&rig.config, &rig.store, problem), ERR_OK);
	snprintf(copy, sizeof(copy), "%s-copy", rig.dir);
	for (int i = 0; i < 2 * COMMITS; i++)
		commit(0);
	checkpoint();
	for (int i = 0; i < COMMITS; i++)
		commit(i);
	copy_files();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	image_close(image);
	image = NULL;
	rig_remove_folder(copy);
	rig_close(&rig);
	return 0;
}

static void fill(const char *name, int64_t offset, int64_t count, uint8_t byte)
{
	FILE *file = fopen(path_of(name), "r+e");

	assert_non_null(file);
	assert_int_equal(fseeko(file, offset, SEEK_SET), 0);
	while (count--)
		fputc(byte, file);
	assert_int_equal(fclose(file), 0);
}

static void flip(const char *name, int64_t bit)
{
	int fd = open(path_of(name), O_RDONLY | O_CLOEXEC);
	uint8_t byte = 0;

	assert_int_equal(pread(fd, &byte, 1, bit / 8), 1);
	close(fd);
	fill(name, bit / 8, 1, (uint8_t)(byte ^ 1u << bit % 8));
}

static void lose_index(void)
{
	assert_int_equal(unlink(path_of(SHM)), 0);
}

/* A start must be refused exactly if the image differs from what SQLite would recover. */
static int examine(void)
{
	char problem[STORE_PROBLEM_BYTES];
	struct image_facts facts;
	int found;

	image_close(image);
	assert_int_equal(image_open(path_of(DB), &image), ERR_OK);
	facts = image_facts(image);
	found = (facts.corrected_frames ? CORRECTED : 0) | (facts.has_hole ? HOLE : 0) |
		(facts.has_lost_tail ? LOST_TAIL : 0);
	assert_int_equal(wal_check(path_of(DB), problem), found ? ERR_DAMAGED : ERR_OK);
	return found;
}

/* Returns the number of damaged pages.  All others must be as they were after the commit. */
static int compare(enum image_view view, int number)
{
	uint8_t page[DB_PAGE_BYTES];
	int damaged = 0;

	assert_int_equal(image_page_count(image, view), commits[number].bytes / DB_PAGE_BYTES);
	for (uint32_t i = 0; i < image_page_count(image, view); i++) {
		if (image_read(image, view, i + 1, page) == QUALITY_DAMAGED)
			damaged++;
		else
			assert_memory_equal(page, commits[number].pages + (size_t)i * DB_PAGE_BYTES,
					    PAGE_SUMMED_BYTES);
	}
	return damaged;
}

static void expect(int found, int newest_commit)
{
	assert_int_equal(examine(), found);
	assert_int_equal(compare(IMAGE_NEWEST, newest_commit), 0);
}

static void test_a_kill_or_a_stale_index_is_no_damage(void **state)
{
	(void)state;
	expect(SOUND, LAST);
	flip(SHM, 16 * 8 + 7); /* in the number of frames */
	expect(SOUND, LAST);
	copy_files();
	checkpoint();
	commit(0);
	rig_copy_file(rig.dir, copy, DB);
	rig_copy_file(rig.dir, copy, WAL);
	expect(SOUND, 0);
}

static void test_a_flipped_bit_in_a_frame_is_corrected_or_reported(void **state)
{
	int64_t start = (commits[LAST].end - FRAME_BYTES) * 8;
	int corrected = 0, tried = 0;

	(void)state;
	for (int bit = 0; bit < FRAME_BYTES * 8; bit += bit < FRAME_HEADER_BYTES * 8 ? 3 : 131) {
		int found;

		flip(WAL, start + bit);
		found = examine();
		assert_int_not_equal(found, SOUND);
		assert_int_equal(compare(IMAGE_BEFORE_HOLE, found == CORRECTED ? LAST : LAST - 1),
				 0);
		flip(WAL, start + bit);
		corrected += found == CORRECTED;
		tried++;
	}
	assert_in_range(corrected, tried * 3 / 4, tried - 1);
}

static void test_a_bit_of_the_last_commit_is_corrected_without_the_index(void **state)
{
	static const int bytes[] = {FRAME_SALT_OFFSET, FRAME_SUM_OFFSET + 2, 101};

	(void)state;
	lose_index();
	for (size_t i = 0; i < sizeof(bytes) / sizeof(*bytes); i++) {
		flip(WAL, (commits[LAST].start + bytes[i]) * 8);
		expect(CORRECTED, LAST);
		flip(WAL, (commits[LAST].start + bytes[i]) * 8);
	}
}

static void test_a_destroyed_header_loses_nothing(void **state)
{
	(void)state;
	lose_index();
	fill(WAL, 0, WAL_HEADER_BYTES, 0);
	expect(CORRECTED, LAST);
	fill(WAL, 0, 512, 0xff);
	expect(HOLE, LAST);
	fill(WAL, 0, commits[LAST].start, 0);
	assert_int_equal(examine(), LOST_TAIL);
}

static void test_obsolete_frames_do_not_replace_destroyed_ones(void **state)
{
	(void)state;
	fill(WAL, 0, commits[LAST].end, 0);
	assert_int_equal(examine(), LOST_TAIL);
}

static void test_a_replaced_frame_is_no_hole_if_its_page_is_certain(void **state)
{
	(void)state;
	fill(WAL, commits[3].start + 100, 40, 0x5a);
	expect(CORRECTED, LAST);
	/* This frame of an overflow page then claims to be one of page 1. */
	fill(WAL, commits[4].end - FRAME_BYTES + 3, 1, 1);
	assert_int_equal(examine(), HOLE);
	assert_int_equal(compare(IMAGE_BEFORE_HOLE, 2), 0);
}

static void test_commits_after_a_hole_are_kept(void **state)
{
	(void)state;
	lose_index();
	fill(WAL, commits[3].end - FRAME_BYTES - 600, 512, 0x5a);
	assert_int_equal(examine(), HOLE);
	assert_int_equal(compare(IMAGE_NEWEST, LAST), 1);
	assert_int_equal(compare(IMAGE_BEFORE_HOLE, 2), 0);
}

static void test_the_index_reveals_a_lost_tail(void **state)
{
	(void)state;
	fill(WAL, commits[2].start, commits[LAST].end - commits[2].start, 0);
	expect(LOST_TAIL, 1);
	assert_int_equal(truncate(path_of(WAL), commits[0].end), 0);
	expect(LOST_TAIL, 0);
	fill(WAL, 0, commits[0].end, 0);
	assert_int_equal(examine(), LOST_TAIL);
	assert_int_equal(unlink(path_of(WAL)), 0);
	assert_int_equal(examine(), LOST_TAIL);
}

/* Damages the WAL while the copy is open, and closes it, which runs a checkpoint. */
static void checkpoint_with_damage(int64_t offset)
{
	struct conn conn = {0};

	copy_files();
	assert_int_equal(conn_open(&conn, path_of(DB), CONN_WRITE, true), ERR_OK);
	fill(WAL, offset, 40, 0x5a);
	conn_close(&conn);
}

static void test_a_checkpoint_writes_nothing_if_it_needs_a_damaged_frame(void **state)
{
	uint32_t pages;

	(void)state;
	expect(SOUND, LAST);
	pages = image_page_count(image, IMAGE_FILE);
	checkpoint_with_damage(commits[3].end - FRAME_BYTES - 600);
	assert_int_equal(examine(), HOLE);
	assert_int_equal(image_page_count(image, IMAGE_FILE), pages);
	assert_int_equal(compare(IMAGE_BEFORE_HOLE, 2), 0);
	checkpoint_with_damage(commits[3].start + 100);
	expect(SOUND, LAST);
}

static void test_an_older_copy_keeps_its_wal_despite_a_newer_index(void **state)
{
	(void)state;
	checkpoint();
	commit(0);
	rig_copy_file(rig.dir, copy, SHM);
	expect(LOST_TAIL, LAST);
}

static void test_an_interrupted_or_invalidated_commit_stays_out(void **state)
{
	(void)state;
	lose_index();
	fill(WAL, commits[LAST].start + 100, 512, 0x5a);
	expect(SOUND, LAST - 1);
	copy_files();
	lose_index();
	fill(WAL, commits[LAST].end - FRAME_BYTES, FRAME_HEADER_BYTES, 0); /* as in wal_undo.c */
	expect(SOUND, LAST - 1);
	fill(WAL, commits[3].start, 512, 0);
	assert_int_equal(examine(), HOLE);
	/* The successor of a destroyed frame header cannot be verified. */
	assert_int_equal(compare(IMAGE_NEWEST, LAST - 1), 1);
}

static void test_a_checkpointed_file_is_not_set_back_by_the_rest_of_its_wal(void **state)
{
	(void)state;
	checkpoint();
	copy_files();
	expect(SOUND, LAST);
	assert_int_equal(truncate(path_of(WAL), commits[3].end), 0);
	expect(CORRECTED, LAST);
	lose_index();
	expect(HOLE | LOST_TAIL, LAST);
}

static void test_a_vacuum_before_its_checkpoint_is_no_damage(void **state)
{
	(void)state;
	assert_int_equal(conn_exec(&rig.store->writer->conn, "DELETE FROM log; VACUUM"), ERR_OK);
	copy_files();
	assert_int_equal(examine(), SOUND);
	assert_true(image_page_count(image, IMAGE_NEWEST) < image_page_count(image, IMAGE_FILE));
}

static void test_a_file_is_read_despite_a_bit_a_trailer_or_a_cut(void **state)
{
	uint8_t page[DB_PAGE_BYTES];

	(void)state;
	checkpoint();
	rig_remove_folder(copy);
	rig_copy_file(rig.dir, copy, DB);
	fill(DB, commits[LAST].bytes, 32, 0x5a);
	for (int bit = DB_PAGE_BYTES * 8 - 1; bit >= 0; bit -= 381) {
		flip(DB, bit);
		expect(SOUND, LAST);
		assert_int_equal(image_read(image, IMAGE_FILE, 1, page), QUALITY_CORRECTED);
		assert_true(page_sum_fits(page, 1));
		flip(DB, bit);
	}
	fill(DB, 200, 8, 0x5a);
	assert_int_equal(truncate(path_of(DB), commits[LAST].bytes - 100), 0);
	assert_int_equal(examine(), SOUND);
	assert_int_equal(compare(IMAGE_FILE, LAST), 2);
	assert_int_equal(image_read(image, IMAGE_FILE, 0, page), QUALITY_DAMAGED);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_a_kill_or_a_stale_index_is_no_damage),
		TEST(test_a_flipped_bit_in_a_frame_is_corrected_or_reported),
		TEST(test_a_bit_of_the_last_commit_is_corrected_without_the_index),
		TEST(test_a_destroyed_header_loses_nothing),
		TEST(test_obsolete_frames_do_not_replace_destroyed_ones),
		TEST(test_a_replaced_frame_is_no_hole_if_its_page_is_certain),
		TEST(test_commits_after_a_hole_are_kept),
		TEST(test_the_index_reveals_a_lost_tail),
		TEST(test_a_checkpoint_writes_nothing_if_it_needs_a_damaged_frame),
		TEST(test_an_older_copy_keeps_its_wal_despite_a_newer_index),
		TEST(test_an_interrupted_or_invalidated_commit_stays_out),
		TEST(test_a_checkpointed_file_is_not_set_back_by_the_rest_of_its_wal),
		TEST(test_a_vacuum_before_its_checkpoint_is_no_damage),
		TEST(test_a_file_is_read_despite_a_bit_a_trailer_or_a_cut),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
