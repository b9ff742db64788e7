/* SPDX-License-Identifier: Apache-2.0 */
/* test_catchup_threads.c - a catch-up that could not start its thread is repeated on the same
 * connection.  The linker redirects pthread_create() to this file. */
#include "shim/pair/replication/replication_internal.h"
#include "tests/lib/twin_rig.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#define ATTEMPTS 3000
#define PAUSE_NS 20000000

static _Thread_local bool is_refusing;
static atomic_uint refusals;

int real_pthread_create(pthread_t *thread, const pthread_attr_t *attributes,
			void *(*run)(void *context),
			void *context) __asm__("__real_pthread_create");
int wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes,
			void *(*run)(void *context),
			void *context) __asm__("__wrap_pthread_create");

int wrap_pthread_create(pthread_t *thread, const pthread_attr_t *attributes,
			void *(*run)(void *context), void *context)
{
	if (!is_refusing)
		return real_pthread_create(thread, attributes, run, context);
	is_refusing = false;
	atomic_fetch_add(&refusals, 1);
	return EAGAIN;
}

static int set_up(void **state)
{
	struct twins *twins = calloc(1, sizeof(*twins));

	assert_non_null(twins);
	twins_open(twins, true);
	atomic_store(&refusals, 0);
	*state = twins;
	return 0;
}

static int tear_down(void **state)
{
	twins_close(*state);
	free(*state);
	return 0;
}

/* Runs on the loop of a member. */
static void refuse_next_thread(void *context)
{
	(void)context;
	is_refusing = true;
}

/* Runs on the loop of a member. */
static void require_copy(void *context)
{
	((struct twin *)context)->stream->needs_copy = true;
}

/* Unlike rig_until(), this fails only the test, and does not abort the program. */
static bool eventually(bool (*condition)(void *context), void *context)
{
	for (int i = 0; i < ATTEMPTS; i++) {
		if (condition(context))
			return true;
		nanosleep(&(struct timespec){.tv_nsec = PAUSE_NS}, NULL);
	}
	return false;
}

static bool has_refused(void *context)
{
	(void)context;
	return atomic_load(&refusals);
}

static bool writes_and_is_in_sync(void *context)
{
	struct twin *leader = context;

	rig_put(&leader->rig, "heartbeat", "1");
	return atomic_load(&leader->in_steps);
}

static bool has_copy_or_is_in_sync(void *context)
{
	struct twins *twins = context;

	return atomic_load(&twins->twin[1].copies) || atomic_load(&twins->twin[0].in_steps);
}

static void test_the_leader_retries_after_a_write(void **state)
{
	struct twins *twins = *state;
	struct twin *leader = &twins->twin[0];

	twin_stop(&twins->twin[1]);
	rig_put(&leader->rig, "missed", "1");
	member_call(&leader->member, refuse_next_thread, NULL);
	atomic_store(&leader->in_steps, 0);
	twin_start(&twins->twin[1]);
	assert_true(eventually(has_refused, NULL));
	assert_true(eventually(writes_and_is_in_sync, leader));
	twins_compare(twins);
}

static void test_the_receiver_of_a_full_copy_retries(void **state)
{
	struct twins *twins = *state;
	struct twin *follower = &twins->twin[1];

	atomic_store(&follower->copies, 0);
	atomic_store(&twins->twin[0].in_steps, 0);
	member_call(&follower->member, refuse_next_thread, NULL);
	member_call(&follower->member, require_copy, follower);
	cable_break(&twins->cable);
	assert_true(eventually(has_refused, NULL));
	assert_true(eventually(has_copy_or_is_in_sync, twins));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_the_leader_retries_after_a_write, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_the_receiver_of_a_full_copy_retries, set_up,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
