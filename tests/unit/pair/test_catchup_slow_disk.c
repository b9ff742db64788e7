/* SPDX-License-Identifier: Apache-2.0 */
/* test_catchup_slow_disk.c - a follower on a slow disk keeps sending heartbeats in a catch-up. */
#include "shim/store/sync.h"
#include "tests/lib/twin_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#define READ_MS 25
#define RECORDS 80
#define RECORD_BYTES 4000 /* about one page */

static struct twins twins;
static struct twin *const leader = &twins.twin[0], *const follower = &twins.twin[1];
static _Thread_local bool is_slow;
static atomic_uint reads, reads_in_one_turn_max;

/* libuv reads the clock once in each turn of the loop. */
static void count_read(void)
{
	static uint64_t turn;
	static unsigned reads_in_turn;
	uint64_t now = uv_now(loop_uv(follower->member.loop));

	reads_in_turn = now == turn ? reads_in_turn + 1 : 1;
	turn = now;
	reads++;
	if (reads_in_turn > reads_in_one_turn_max)
		reads_in_one_turn_max = reads_in_turn;
}

/* Replaces the function of the C library, also for SQLite. */
ssize_t pread64(int fd, void *to, size_t size, off_t offset)
{
	if (is_slow) {
		count_read();
		usleep(READ_MS * 1000);
		follower->rig.now_ns += READ_MS * NS_PER_MS;
	}
	return syscall(SYS_pread64, fd, to, size, offset);
}

struct records {
	int step;
	char fill; /* 0 deletes the records */
};

static enum err apply_records(struct apply *apply, void *context)
{
	const struct records *records = context;
	char value[RECORD_BYTES];
	enum err e = ERR_OK;

	memset(value, records->fill, sizeof(value));
	for (int i = 0; i < RECORDS && !e; i += records->step) {
		char name[32];

		snprintf(name, sizeof(name), "staged/%04d", i);
		e = records->fill ? apply_set_state(apply, bytes_of_string(name),
						    bytes_of(value, sizeof(value)))
				  : apply_delete_state(apply, bytes_of_string(name));
	}
	return e;
}

static void write_records(struct records records)
{
	struct op op = {.kind = OP_APPLY, .in.apply = {.fn = apply_records, .context = &records}};

	assert_int_equal(rig_do(&leader->rig, &op), ERR_OK);
}

static void slow_down_this_thread(void *context)
{
	(void)context;
	is_slow = true;
}

static void test_the_loop_runs_while_the_records_are_compared(void **state)
{
	unsigned copies, steps;

	(void)state;
	twins_open(&twins, true);
	write_records((struct records){1, 'a'});
	twins_compare(&twins);
	twin_stop(follower);
	write_records((struct records){3, 'b'});
	write_records((struct records){7, 0});
	copies = follower->copies;
	steps = leader->in_steps;

	cable_cut(&twins.cable, true);
	twin_start(follower);
	member_call(&follower->member, slow_down_this_thread, NULL);
	cable_cut(&twins.cable, false);
	twin_until_in_step(leader, steps);
	twins_compare(&twins);
	assert_int_equal(follower->copies, copies);
	assert_true(reads >= RECORDS / 2);
	assert_in_range(reads_in_one_turn_max, 1, RECORDS / 3);
	twins_close(&twins);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_loop_runs_while_the_records_are_compared),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
