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

static enum err write_watermark(void)
{
	return watermark_change(".", NULL, watermark_yield);
}

/* Returns the result of a write after the daemon's loop has handled the promotion. */
static enum err write_after_promotion(bool is_hub)
{
	failing_new_directory();
	member.is_hub = is_hub;
	member.leading = (struct pair_duty){.has_led = true, .is_posted = true};
	list_init(&member.sites);
	sync_daemon_pair(&member, &(struct sync_pair){.number = 1});
	assert_int_equal(sync_daemon_doubt(&member), ERR_OK);
	assert_int_equal(write_watermark(), ERR_NOT_LEADER);
	assert_true(are_removed() && watermark_is_blocked());
	member.leading.again.fn(&member.leading.again);
	return write_watermark();
}

static void test_no_watermark_is_written_until_the_engines_have_stopped(void **state)
{
	(void)state;
	assert_int_equal(write_after_promotion(false), ERR_OK);
	assert_true(sync_daemon_take_part(&member, SYNC_LEADS, 1));
}

static void test_a_hub_does_not_lead_with_its_old_engines(void **state)
{
	(void)state;
	assert_int_equal(write_after_promotion(true), ERR_NOT_LEADER);
	atomic_store(&member.leading.is_hub_open, true);
	assert_false(sync_daemon_take_part(&member, SYNC_LEADS, 1));
	assert_true(sync_daemon_is_elsewhere(&member));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_a_failed_removal_is_reported),
		failing_test(test_no_watermark_is_written_until_the_engines_have_stopped),
		failing_test(test_a_hub_does_not_lead_with_its_old_engines),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
