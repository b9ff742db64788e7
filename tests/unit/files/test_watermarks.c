/* SPDX-License-Identifier: Apache-2.0 */
/* test_watermarks.c - no watermark survives an unfenced promotion, whichever call fails. */
#include "sync/host/internal.h"
#include "tests/unit/files/failing.h"

#include <sys/stat.h>

static struct sync_daemon member = {.data_dir = (char[]){"."}, .lock = PTHREAD_MUTEX_INITIALIZER};

static void write_watermarks(void)
{
	assert_int_equal(mkdir("sync", 0700), 0);
	assert_int_equal(mkdir("sync/witness.directory", 0700), 0);
	text_write("sync/witness", "old");
	text_write("sync/witness.shop", "old");
}

static bool are_removed(void)
{
	return text_is("sync/witness", NULL) && text_is("sync/witness.shop", NULL);
}

static void test_a_failed_removal_is_reported(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		write_watermarks();
		assert_true(FAILING(sync_daemon_doubt(&member)) || are_removed());
	}
}

static bool has_doubt_after_timer(void)
{
	member.leading.again.fn(&member.leading.again);
	return member.leading.has_doubt;
}

static void test_the_removal_of_a_late_watermark_is_repeated(void **state)
{
	(void)state;
	assert_int_equal(loop_new(&member.loop), ERR_OK);
	list_init(&member.sites);
	sync_daemon_pair(&member, &(struct sync_pair){.number = 1});
	for (failing_start(FAIL_ANY); failing_next();) {
		assert_int_equal(sync_daemon_doubt(&member), ERR_OK);
		write_watermarks();
		if (FAILING(has_doubt_after_timer()))
			assert_false(has_doubt_after_timer());
		assert_true(are_removed());
	}
	loop_timer_stop(&member.leading.again);
	loop_free(member.loop);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_a_failed_removal_is_reported),
		failing_test(test_the_removal_of_a_late_watermark_is_repeated),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
