/* SPDX-License-Identifier: Apache-2.0 */
/* test_wal.c - which write-ahead logs have lost a commit, and which only what no commit ended.  The
 * logs are made here, frame by frame, as https://www.sqlite.org/fileformat2.html has them. */
#include "shim/store/db/wal.h"

#include "shim/base/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#define FRAMES_MAX 80
#define HEADER_BYTES 32
#define FRAME_BYTES (24 + DB_PAGE_BYTES)

struct log {
	uint8_t bytes[HEADER_BYTES + FRAMES_MAX * FRAME_BYTES];
	size_t frames;
	char path[64];
	char wal_path[80];
};

static void put32(uint8_t *to, uint32_t number)
{
	for (int i = 0; i < 4; i++)
		to[i] = (uint8_t)(number >> (24 - 8 * i));
}

static uint32_t get32(const uint8_t *from)
{
	return (uint32_t)from[0] << 24 | (uint32_t)from[1] << 16 | (uint32_t)from[2] << 8 | from[3];
}

static void add(uint32_t sum[2], const uint8_t *data, size_t bytes)
{
	for (size_t i = 0; i < bytes; i += 8) {
		sum[0] += get32(data + i) + sum[1];
		sum[1] += get32(data + i + 4) + sum[0];
	}
}

static uint8_t *frame_at(struct log *log, size_t number)
{
	return log->bytes + HEADER_BYTES + (number - 1) * FRAME_BYTES;
}

/* Over the frame of that number, with the checksum that follows from the one before.  pages: the
 * size of the database after a commit; 0: it is none. */
static void write_frame_of(struct log *log, size_t number, uint32_t page, uint32_t pages)
{
	uint8_t *frame = frame_at(log, number);
	const uint8_t *before = number > 1 ? frame_at(log, number - 1) + 16 : log->bytes + 24;
	uint32_t sum[2] = {get32(before), get32(before + 4)};

	put32(frame, page);
	put32(frame + 4, pages);
	memcpy(frame + 8, log->bytes + 16, 8);
	memset(frame + 24, (int)page, DB_PAGE_BYTES);
	add(sum, frame, 8);
	add(sum, frame + 24, DB_PAGE_BYTES);
	put32(frame + 16, sum[0]);
	put32(frame + 20, sum[1]);
	if (log->frames < number)
		log->frames = number;
}

static void write_frame(struct log *log, size_t number, uint32_t page, bool is_commit)
{
	write_frame_of(log, number, page, is_commit ? (uint32_t)number : 0);
}

static void write_header(struct log *log, uint32_t first_salt, uint32_t second_salt)
{
	const uint32_t header[] = {0x377f0683, 3007000, DB_PAGE_BYTES, 7, first_salt, second_salt};
	uint32_t sum[2] = {0};

	for (size_t i = 0; i < 6; i++)
		put32(log->bytes + 4 * i, header[i]);
	add(sum, log->bytes, 24);
	put32(log->bytes + 24, sum[0]);
	put32(log->bytes + 28, sum[1]);
}

static int setup(void **state)
{
	struct log *log = calloc(1, sizeof(*log));
	int fd;

	write_header(log, 0x11111111, 0x22222222);
	snprintf(log->path, sizeof(log->path), "/tmp/kedge-wal-XXXXXX");
	fd = mkstemp(log->path);
	assert_true(fd >= 0);
	close(fd);
	snprintf(log->wal_path, sizeof(log->wal_path), "%s-wal", log->path);
	*state = log;
	return 0;
}

static int teardown(void **state)
{
	struct log *log = *state;

	unlink(log->path);
	unlink(log->wal_path);
	free(log);
	return 0;
}

static enum err check(const struct log *log)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	FILE *file = fopen(log->wal_path, "w");
	size_t bytes = HEADER_BYTES + log->frames * FRAME_BYTES;
	enum err e;

	assert_non_null(file);
	assert_int_equal(fwrite(log->bytes, 1, bytes, file), bytes);
	fclose(file);
	e = wal_check(log->path, problem);
	assert_int_equal(!e, !problem[0]);
	return e;
}

static void commits(struct log *log, size_t count)
{
	for (size_t i = 1; i <= count; i++)
		write_frame(log, i, (uint32_t)i, true);
}

static void test_a_commit_before_others_is_missed(void **state)
{
	struct log *log = *state;

	commits(log, 10);
	assert_int_equal(check(log), ERR_OK);
	frame_at(log, 5)[700] ^= 1;
	assert_int_equal(check(log), ERR_DAMAGED);
}

/* SQLite reads no further than to a frame of page 0, whatever its checksum. */
static void test_a_frame_of_no_page_is_damage(void **state)
{
	struct log *log = *state;

	commits(log, 4);
	write_frame(log, 5, 0, true);
	assert_int_equal(check(log), ERR_OK);
	for (size_t i = 6; i <= 10; i++)
		write_frame(log, i, (uint32_t)i, true);
	assert_int_equal(check(log), ERR_DAMAGED);
}

static void test_the_last_commit_may_be_half_written(void **state)
{
	struct log *log = *state;

	commits(log, 10);
	memset(frame_at(log, 10) + 700, 0, 1000);
	assert_int_equal(check(log), ERR_OK);
}

/* The first eight bytes of some frames end a sector.  If that sector was not written, they can
 * differ from the right ones in a single bit. */
static void test_a_torn_frame_header_is_not_taken_for_a_flipped_bit(void **state)
{
	struct log *log = *state;
	size_t number = 1;

	while ((frame_at(log, number) + 8 - log->bytes) % 512)
		number++;
	commits(log, number - 1);
	write_frame_of(log, number, 1, 2);
	put32(frame_at(log, number) + 4, 0);
	assert_int_equal(check(log), ERR_OK);
}

/* A cut leaves frames that no commit ended.  The next process writes over the first of them, and
 * the power fails again: some sectors are new, the others are old. */
static void tear_over_remains(struct log *log, size_t number)
{
	uint8_t old[FRAME_BYTES];
	size_t start = HEADER_BYTES + (number - 1) * FRAME_BYTES;
	size_t new_bytes = 512 - start % 512;

	commits(log, number - 1);
	for (size_t i = number; i < number + 4; i++)
		write_frame(log, i, (uint32_t)i, false);
	memcpy(old, frame_at(log, number), sizeof(old));
	write_frame(log, number, (uint32_t)number, true);
	memcpy(frame_at(log, number) + new_bytes, old + new_bytes, sizeof(old) - new_bytes);
}

static void test_a_commit_torn_over_remains_was_never_acknowledged(void **state)
{
	for (size_t number = 1; number <= FRAMES_MAX - 4; number++) {
		tear_over_remains(*state, number);
		assert_int_equal(check(*state), ERR_OK);
	}
}

/* The WAL restarts, and a transaction writes the same pages over obsolete frames.  Only one of its
 * sectors reaches the disk.  That frame has the new salts, but fits between its old neighbors. */
static void test_a_torn_commit_does_not_revive_obsolete_frames(void **state)
{
	static struct log complete;
	struct log *log = *state;

	for (size_t start = 512; start < (size_t)(FRAMES_MAX - 4) * FRAME_BYTES; start += 512) {
		write_header(log, 0x11111111, 0x22222222);
		write_header(&complete, 0x11111112, 0x3456789a);
		for (uint32_t i = 1; i <= FRAMES_MAX; i++) {
			write_frame(log, i, i, i > FRAMES_MAX - 3);
			write_frame(&complete, i, i, i == FRAMES_MAX);
		}
		memcpy(log->bytes, complete.bytes, HEADER_BYTES);
		memcpy(log->bytes + start, complete.bytes + start, 512);
		assert_int_equal(check(log), ERR_OK);
	}
}

/* The database is empty here: each of its pages is in the WAL, but for the one at 1 GiB. */
static void test_a_commit_speaks_of_the_pages_there_are(void **state)
{
	struct log *log = *state;

	commits(log, 9);
	write_frame_of(log, 10, 10, 11);
	assert_int_equal(check(log), ERR_OK);
	write_frame_of(log, 10, 10, 12);
	assert_int_equal(check(log), ERR_DAMAGED);
	write_frame_of(log, 10, 10, UINT32_MAX);
	assert_int_equal(check(log), ERR_DAMAGED);
	assert_int_equal(truncate(log->path, (off_t)2 * DB_PAGE_BYTES), 0);
	write_frame_of(log, 10, 10, 13);
	assert_int_equal(check(log), ERR_OK);
}

static void test_a_log_that_ends_within_a_frame_is_told(void **state)
{
	struct log *log = *state;

	commits(log, 10);
	assert_int_equal(check(log), ERR_OK);
	assert_int_equal(wal_look(log->wal_path), WAL_SOUND);
	assert_int_equal(truncate(log->wal_path, HEADER_BYTES + 9 * FRAME_BYTES + 100), 0);
	assert_int_equal(wal_look(log->wal_path), WAL_CUT);
	frame_at(log, 5)[700] ^= 1;
	assert_int_equal(check(log), ERR_DAMAGED);
	assert_int_equal(wal_look(log->wal_path), WAL_DAMAGED);
	assert_int_equal(unlink(log->wal_path), 0);
	assert_int_equal(wal_look(log->wal_path), WAL_SOUND);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(test_a_commit_before_others_is_missed),
		TEST(test_a_frame_of_no_page_is_damage),
		TEST(test_the_last_commit_may_be_half_written),
		TEST(test_a_torn_frame_header_is_not_taken_for_a_flipped_bit),
		TEST(test_a_commit_torn_over_remains_was_never_acknowledged),
		TEST(test_a_torn_commit_does_not_revive_obsolete_frames),
		TEST(test_a_commit_speaks_of_the_pages_there_are),
		TEST(test_a_log_that_ends_within_a_frame_is_told),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
