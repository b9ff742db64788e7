/* SPDX-License-Identifier: Apache-2.0 */
/* test_validator.c - how often the fleet API server is asked for a dry run. */
#include "sync/fleet/service/validator.h"
#include "tests/unit/fleet/objects.h"

static struct validator validator;
static struct dry_run_result answer;
static int64_t now_ms, duration_ms, requests;
static char message[FLEET_MESSAGE_BYTES];

static int64_t now_ns(void *context)
{
	(void)context;
	return now_ms * NS_PER_MS;
}

static struct dry_run_result dry_run(const struct apiserver *server, struct bytes key,
				     struct bytes value)
{
	(void)server;
	(void)key;
	(void)value;
	requests++;
	now_ms += duration_ms;
	return answer;
}

static int reset(void **state)
{
	static const struct clock clock = {.monotonic_ns = now_ns};
	static struct apiserver server;

	(void)state;
	validator_fini(&validator);
	validator = (struct validator){.clock = &clock, .dry_run = dry_run, .server = &server};
	answer = (struct dry_run_result){.validity = FLEET_VALID};
	requests = duration_ms = 0;
	return 0;
}

static enum fleet_validity check(int value)
{
	return validator_check(&validator, BYTES_LITERAL("key"), bytes_of(&value, sizeof(value)),
			       message);
}

static void only_a_rejected_object_is_sent_again(void **state)
{
	(void)state;
	assert_int_equal(check(1), FLEET_VALID);
	answer = (struct dry_run_result){.validity = FLEET_INVALID, .message = "why"};
	assert_int_equal(check(2), FLEET_INVALID);
	answer.validity = FLEET_VALID;
	message[0] = 0;
	assert_int_equal(check(2), FLEET_INVALID);
	assert_string_equal(message, "why");
	now_ms += VALIDATOR_RETRY_MS;
	assert_int_equal(check(1), FLEET_VALID);
	assert_int_equal(check(2), FLEET_VALID);
	assert_int_equal(requests, 3);
}

static void a_request_without_a_response_delays_the_others_only_briefly(void **state)
{
	(void)state;
	answer =
		(struct dry_run_result){.validity = FLEET_VALIDITY_UNKNOWN, .is_server_down = true};
	assert_int_equal(check(1), FLEET_VALIDITY_UNKNOWN);
	answer = (struct dry_run_result){.validity = FLEET_VALID};
	assert_int_equal(check(2), FLEET_VALIDITY_UNKNOWN);
	now_ms += VALIDATOR_BACK_OFF_MS;
	assert_int_equal(check(1), FLEET_VALIDITY_UNKNOWN);
	assert_int_equal(check(2), FLEET_VALID);
}

static void a_step_spends_limited_time_on_dry_runs(void **state)
{
	(void)state;
	duration_ms = VALIDATOR_STEP_MS;
	assert_int_equal(check(1), FLEET_VALID);
	assert_int_equal(check(2), FLEET_VALIDITY_UNKNOWN);
	validator.spent_ms = 0;
	assert_int_equal(check(2), FLEET_VALID);
}

static void a_full_cache_forgets_only_unused_results(void **state)
{
	const int count = 3 * VALIDATOR_GENERATION_BYTES / 1000;

	(void)state;
	answer.validity = FLEET_INVALID;
	for (int i = 0; i < count; i++) {
		check(i);
		check(0);
	}
	assert_int_equal(requests, count);
	check(1);
	assert_int_equal(requests, count + 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(only_a_rejected_object_is_sent_again, reset),
		cmocka_unit_test_setup(a_request_without_a_response_delays_the_others_only_briefly,
				       reset),
		cmocka_unit_test_setup(a_step_spends_limited_time_on_dry_runs, reset),
		cmocka_unit_test_setup(a_full_cache_forgets_only_unused_results, reset),
	};

	return cmocka_run_group_tests(tests, NULL, reset);
}
