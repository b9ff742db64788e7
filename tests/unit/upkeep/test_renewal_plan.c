/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upkeep/renewal_plan.h"
#include "shim/base/thresholds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define HOUR_S 3600
#define START_S (21000 * DAY_S)

struct simulated_k3s {
	int life_days;	    /* of a renewed certificate; 0: a restart renews nothing */
	bool rewrites_file; /* even without a renewal */
	bool sleeps_at_night;
	unsigned obstacles; /* a bit for each */
	int restarts, restarts_by_day;
	int64_t days_left; /* at the last restart */
};

static struct simulated_k3s three_years(struct simulated_k3s k3s)
{
	struct renewal_facts facts = {.expiry_s = START_S + 365 * DAY_S};
	int64_t written_s = START_S;

	for (int i = 0; i < OBSTACLE_COUNT; i++)
		facts.obstacles[i][0] = k3s.obstacles & 1U << i ? 'x' : 0;
	for (int64_t hour = 0; hour < INT64_C(3) * 365 * 24; hour++) {
		facts.now_s = START_S + hour * HOUR_S;
		facts.local_hour = (int)(hour % 24);
		if ((k3s.sleeps_at_night && facts.local_hour < 8) ||
		    renewal_need(&facts, facts.expiry_s, written_s) != CERTIFICATE_IS_DUE ||
		    renewal_obstacle(&facts) || renewal_waits_for_night(&facts))
			continue;
		k3s.restarts++;
		k3s.restarts_by_day += facts.local_hour < 2 || facts.local_hour > 4;
		k3s.days_left = (facts.expiry_s - facts.now_s) / DAY_S;
		facts.restarted_s = facts.now_s;
		if (k3s.life_days || k3s.rewrites_file)
			written_s = facts.now_s;
		if (k3s.life_days && k3s.days_left < 90)
			facts.expiry_s = facts.now_s + k3s.life_days * DAY_S;
	}
	return k3s;
}

static struct simulated_k3s with(enum obstacle obstacle)
{
	return three_years((struct simulated_k3s){.life_days = 365, .obstacles = 1U << obstacle});
}

static void a_healthy_server_restarts_at_night_if_it_can(void **state)
{
	struct simulated_k3s k3s = three_years((struct simulated_k3s){.life_days = 365});

	(void)state;
	assert_int_equal(k3s.restarts, 3);
	assert_int_equal(k3s.restarts_by_day, 0);
	assert_in_range(k3s.days_left, 80, 89);
	k3s = three_years((struct simulated_k3s){.life_days = 365, .sleeps_at_night = true});
	assert_int_equal(k3s.restarts, 3);
	assert_in_range(k3s.days_left, 80, 89);
}

static void a_risk_delays_the_restart_and_a_sure_failure_prevents_it(void **state)
{
	const struct simulated_k3s both = three_years((struct simulated_k3s){
		.life_days = 365, .obstacles = 1U << OBSTACLE_CHANGE | 1U << OBSTACLE_NO_FAILOVER});

	(void)state;
	assert_int_equal(both.restarts, 3);
	assert_int_equal(both.days_left, 0);
	assert_int_equal(with(OBSTACLE_CHANGE).days_left, 19);
	assert_int_equal(with(OBSTACLE_NO_FAILOVER).days_left, 9);
	assert_int_equal(with(OBSTACLE_NO_FAILOVER).restarts_by_day, 0);
	assert_int_equal(with(OBSTACLE_UNVERIFIED).restarts, 2);
	assert_int_equal(with(OBSTACLE_UNVERIFIED).days_left, 0);
	assert_int_equal(with(OBSTACLE_CANNOT_START).restarts, 0);
}

static void restarts_do_not_loop(void **state)
{
	const struct simulated_k3s short_lived =
		three_years((struct simulated_k3s){.life_days = 60});

	(void)state;
	assert_int_equal(three_years((struct simulated_k3s){0}).restarts, 1);
	assert_in_range(three_years((struct simulated_k3s){.rewrites_file = true}).restarts, 1, 8);
	assert_in_range(short_lived.restarts, 25, 30);
	assert_int_equal(short_lived.days_left, 30);
}

static void a_restart_in_the_future_does_not_count(void **state)
{
	const struct renewal_facts facts = {.now_s = START_S, .restarted_s = START_S + DAY_S};

	(void)state;
	assert_int_equal(renewal_need(&facts, START_S - 1, 0), CERTIFICATE_IS_DUE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_healthy_server_restarts_at_night_if_it_can),
		cmocka_unit_test(a_risk_delays_the_restart_and_a_sure_failure_prevents_it),
		cmocka_unit_test(restarts_do_not_loop),
		cmocka_unit_test(a_restart_in_the_future_does_not_count),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
