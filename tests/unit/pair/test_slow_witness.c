/* SPDX-License-Identifier: Apache-2.0 */
/* test_slow_witness.c - what a member does while a request to its witness is in progress. */
#include "shim/pair/pair_witness.h"
#include "shim/pair/transport/transport_internal.h"

#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#define GRANTED BYTES_LITERAL("\x08\x01")
#define UNREGISTERED BYTES_LITERAL("\x18\x07")
#define SILENT "the first address is silent"
#define NO_ANSWER BYTES_LITERAL("")

static struct pair_core core;
static struct pair_witness witness;
static struct transport transport;
static sem_t has_begun, may_end;
static const atomic_bool *is_hurried;
static struct bytes next_answer;
static bool has_decided;

static bool ask_hub(void *context, struct bytes request, const atomic_bool *must_hurry,
		    struct buffer *answer, char problem[PAIR_PROBLEM_BYTES])
{
	(void)context;
	(void)request;
	snprintf(problem, PAIR_PROBLEM_BYTES, SILENT);
	is_hurried = must_hurry;
	sem_post(&has_begun);
	sem_wait(&may_end);
	return next_answer.size && buffer_append(answer, next_answer);
}

static void decide(struct pair_core *unused)
{
	(void)unused;
	has_decided = true;
}

static void end_request(struct bytes answer)
{
	next_answer = answer;
	sem_post(&may_end);
	for (has_decided = false; !has_decided; usleep(1000))
		loop_turn(core.loop);
}

static int set_up(void **state)
{
	(void)state;
	core = (struct pair_core){
		.hooks.ask_hub = ask_hub,
		.state.member = {.witness = PAIR_HUB, .requested_epoch = 1, .nonce = 1},
		.transport = &transport,
		.decide = decide,
		.lock = PTHREAD_MUTEX_INITIALIZER};
	witness = (struct pair_witness){.core = &core};
	election_init(&core.election, 0, &(struct election_facts){.epoch = 1, .in_sync = true}, 1);
	sem_init(&has_begun, 0, 0);
	sem_init(&may_end, 0, 0);
	assert_int_equal(loop_new(&core.loop), ERR_OK);
	assert_int_equal(pair_witness_start(&witness), ERR_OK);
	loop_timer_stop(&witness.poll_timer);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	pair_witness_stop(&witness);
	loop_free(core.loop);
	return 0;
}

static void test_a_vote_does_not_wait_for_a_slow_poll(void **state)
{
	(void)state;
	pair_witness_poll(&witness);
	sem_wait(&has_begun);
	pair_witness_withdraw_vote(&witness);
	assert_false(*is_hurried);
	pair_witness_request_vote(&witness);
	assert_true(*is_hurried);
	assert_false(core.election.is_unanswered);
	end_request(NO_ANSWER);
	assert_true(witness.is_voting);
	sem_wait(&has_begun);
	assert_false(*is_hurried);
	end_request(GRANTED);
	assert_int_equal(core.election.granted, 2);
}

static void test_an_overdue_vote_counts_as_unanswered_until_its_reply(void **state)
{
	(void)state;
	pair_witness_request_vote(&witness);
	sem_wait(&has_begun);
	pair_witness_request_vote(&witness);
	assert_true(core.election.is_unanswered);
	assert_false(*is_hurried);
	end_request(GRANTED);
	assert_false(core.election.is_unanswered);
	assert_int_equal(core.election.granted, 2);
	assert_false(witness.is_voting);
}

static void test_a_withdrawn_vote_is_not_repeated(void **state)
{
	(void)state;
	pair_witness_request_vote(&witness);
	sem_wait(&has_begun);
	pair_witness_request_vote(&witness);
	election_connected(&core.election, 1);
	pair_witness_withdraw_vote(&witness);
	assert_true(*is_hurried);
	end_request(NO_ANSWER);
	assert_false(witness.is_voting);
}

static void test_only_a_complete_failure_is_reported(void **state)
{
	(void)state;
	pair_witness_request_vote(&witness);
	pair_witness_withdraw_vote(&witness);
	end_request(NO_ANSWER);
	assert_string_equal(core.status.witness_problem, "");
	pair_witness_poll(&witness);
	end_request(NO_ANSWER);
	assert_string_equal(core.status.witness_problem, SILENT);
	pair_witness_poll(&witness);
	end_request(GRANTED);
	assert_string_equal(core.status.witness_problem, "");
}

static uint64_t count_connections(void *context)
{
	return *(uint64_t *)context;
}

static int polls_in_ten_ticks(struct bytes answer)
{
	int count = 0;

	for (int tick = 0; tick < 10; tick++) {
		pair_witness_tick(&witness);
		count += witness.is_busy;
		if (witness.is_busy)
			end_request(answer);
	}
	return count;
}

static void test_a_new_sync_connection_causes_a_few_polls(void **state)
{
	static uint64_t connections;

	(void)state;
	core.hooks.hub_connections = count_connections;
	core.hooks.context = &connections;
	assert_int_equal(polls_in_ten_ticks(GRANTED), 0);
	connections++;
	assert_int_equal(polls_in_ten_ticks(GRANTED), 1);
	connections++;
	assert_int_equal(polls_in_ten_ticks(NO_ANSWER), 3);
}

static bool plans_early_poll(struct bytes answer)
{
	loop_timer_stop(&witness.poll_timer);
	pair_witness_poll(&witness);
	end_request(answer);
	return witness.poll_timer.loop;
}

static void test_a_member_waits_for_the_registration_with_a_few_early_polls(void **state)
{
	(void)state;
	assert_false(plans_early_poll(NO_ANSWER));
	assert_false(core.status.awaits_registration);
	for (int i = 0; i < 4; i++)
		assert_true(plans_early_poll(UNREGISTERED));
	assert_int_equal(witness.poll_timer.repeat_ms, 30000);
	assert_true(core.status.awaits_registration);
	assert_false(plans_early_poll(UNREGISTERED));
	assert_false(plans_early_poll(GRANTED));
	assert_false(core.status.awaits_registration);
	assert_true(plans_early_poll(UNREGISTERED));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_vote_does_not_wait_for_a_slow_poll),
		TEST(test_an_overdue_vote_counts_as_unanswered_until_its_reply),
		TEST(test_a_withdrawn_vote_is_not_repeated),
		TEST(test_only_a_complete_failure_is_reported),
		TEST(test_a_new_sync_connection_causes_a_few_polls),
		TEST(test_a_member_waits_for_the_registration_with_a_few_early_polls),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
