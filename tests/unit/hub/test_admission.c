/* SPDX-License-Identifier: Apache-2.0 */
/* test_admission.c - which new sites a hub on etcd serves, and which ones wait. */
#include "sync/hub/etcd/admission.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define SITES (ADMISSION_SLOTS + 3)
#define NEXT ADMISSION_SLOTS /* the first site in the queue */

static struct new_site {
	struct admission_ticket ticket;
	enum first_sync sync;
	bool is_disconnected;
	unsigned starts;
} sites[SITES];
static struct admission admission;
static struct loop *loop;

static bool start(struct admission_ticket *ticket)
{
	struct new_site *site = container_of(ticket, struct new_site, ticket);

	site->starts += !site->is_disconnected;
	return !site->is_disconnected;
}

static enum first_sync check(struct admission_ticket *ticket)
{
	return container_of(ticket, struct new_site, ticket)->sync;
}

static void advance(unsigned ms)
{
	for (unsigned i = 0; i < ms / ADMISSION_STEP_MS && admission.timer.loop; i++)
		admission.timer.fn(&admission.timer);
}

static int connect_all(void **state)
{
	(void)state;
	memset(sites, 0, sizeof(sites));
	assert_int_equal(loop_new(&loop), ERR_OK);
	admission_init(&admission, &(struct admission_hooks){start, check});
	for (size_t i = 0; i < SITES; i++)
		admission_request(&admission, &sites[i].ticket, loop);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	admission_stop(&admission);
	loop_free(loop);
	return 0;
}

static void assert_started(size_t count)
{
	for (size_t i = 0; i < SITES; i++)
		assert_int_equal(sites[i].starts, i < count);
	assert_int_equal(admission.queued_count, SITES - count);
}

static void test_sites_start_in_the_order_of_their_first_request(void **state)
{
	(void)state;
	admission_request(&admission, &sites[NEXT].ticket, loop);
	assert_started(ADMISSION_SLOTS);
	sites[5].sync = FIRST_SYNC_ENDED;
	advance(ADMISSION_STEP_MS);
	assert_started(ADMISSION_SLOTS + 1);
}

static void test_a_slow_site_frees_its_slot_although_it_makes_progress(void **state)
{
	(void)state;
	advance(ADMISSION_GRACE_MS_MAX);
	for (int i = 0; i < 2; i++) {
		assert_started(ADMISSION_SLOTS);
		sites[0].sync = FIRST_SYNC_IDLE;
		advance(ADMISSION_IDLE_MS_MAX / 2);
		sites[0].sync = FIRST_SYNC_BUSY;
		advance(ADMISSION_STEP_MS);
	}
	assert_started(ADMISSION_SLOTS + 1);
}

static void test_no_site_counts_as_slow_while_many_connect(void **state)
{
	(void)state;
	sites[0].sync = FIRST_SYNC_IDLE;
	advance(SITES * ADMISSION_GRACE_MS);
	assert_started(ADMISSION_SLOTS);
	advance(ADMISSION_IDLE_MS_MAX);
	assert_started(ADMISSION_SLOTS + 1);
}

static void test_a_large_site_frees_its_slot(void **state)
{
	(void)state;
	sites[0].ticket.commits = ADMISSION_COMMITS_MAX;
	sites[1].ticket.commits = ADMISSION_COMMITS_MAX - 1;
	advance(ADMISSION_STEP_MS);
	assert_started(ADMISSION_SLOTS + 1);
}

static void test_commits_that_never_complete_do_not_block_the_queue(void **state)
{
	(void)state;
	advance(ADMISSION_SLOT_MS_MAX - ADMISSION_STEP_MS);
	assert_started(ADMISSION_SLOTS);
	advance(ADMISSION_STEP_MS);
	assert_started(SITES);
	advance(ADMISSION_SLOT_MS_MAX);
	assert_null(admission.timer.loop);
}

static void test_disconnected_and_removed_sites_are_skipped(void **state)
{
	(void)state;
	sites[NEXT].is_disconnected = true;
	admission_withdraw(&admission, &sites[NEXT + 1].ticket);
	admission_withdraw(&admission, &sites[0].ticket);
	advance(ADMISSION_STEP_MS);
	assert_int_equal(sites[NEXT + 1].starts, 0);
	assert_int_equal(sites[NEXT + 2].starts, 1);
}

static void test_a_stopping_hub_starts_no_site(void **state)
{
	(void)state;
	admission_stop(&admission);
	admission_withdraw(&admission, &sites[0].ticket);
	admission_request(&admission, &sites[0].ticket, loop);
	advance(ADMISSION_SLOT_MS_MAX);
	assert_started(ADMISSION_SLOTS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, connect_all, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_sites_start_in_the_order_of_their_first_request),
		TEST(test_a_slow_site_frees_its_slot_although_it_makes_progress),
		TEST(test_no_site_counts_as_slow_while_many_connect),
		TEST(test_a_large_site_frees_its_slot),
		TEST(test_commits_that_never_complete_do_not_block_the_queue),
		TEST(test_disconnected_and_removed_sites_are_skipped),
		TEST(test_a_stopping_hub_starts_no_site),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
