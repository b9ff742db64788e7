/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upkeep/renewal_plan.h"

#include "shim/base/thresholds.h"

#include <stddef.h>

#define NIGHT_FROM_HOUR 2
#define NIGHT_UNTIL_HOUR 5
#define NIGHTS_AWAITED 3
#define CHANGE_DAYS 20
#define NO_FAILOVER_DAYS 10

enum certificate_need renewal_need(const struct renewal_facts *facts, int64_t expiry_s,
				   int64_t written_s)
{
	/* A restart in the future was recorded with a wrong clock. */
	const int64_t restarted_s = facts->restarted_s <= facts->now_s ? facts->restarted_s : 0;

	if (expiry_s - facts->now_s >= RENEWAL_DAYS * DAY_S)
		return CERTIFICATE_LASTS;
	if (expiry_s - restarted_s >= RENEWAL_DAYS * DAY_S)
		return CERTIFICATE_IS_DUE;
	if (written_s < restarted_s || written_s > facts->now_s || expiry_s - restarted_s < DAY_S)
		return CERTIFICATE_WAS_NOT_RENEWED;
	/* k3s issues certificates with a short life, which are due after half of it. */
	return facts->now_s - restarted_s >= expiry_s - facts->now_s ? CERTIFICATE_IS_DUE
								     : CERTIFICATE_LASTS;
}

static bool is_time(const struct renewal_facts *facts, int64_t days_left)
{
	if (facts->local_hour < NIGHT_FROM_HOUR || facts->local_hour >= NIGHT_UNTIL_HOUR)
		days_left -= NIGHTS_AWAITED;
	return facts->expiry_s - facts->now_s < days_left * DAY_S;
}

const char *renewal_obstacle(const struct renewal_facts *facts)
{
	/* The same change may be why the other machine has not returned from its restart. */
	const bool is_last_day = facts->expiry_s - facts->now_s < DAY_S;
	const bool has_change = facts->obstacles[OBSTACLE_CHANGE][0];
	const bool is_accepted[OBSTACLE_COUNT] = {
		[OBSTACLE_UNVERIFIED] = facts->expiry_s <= facts->now_s,
		[OBSTACLE_NO_FAILOVER] =
			has_change ? is_last_day : is_time(facts, NO_FAILOVER_DAYS),
		[OBSTACLE_CHANGE] = is_time(facts, CHANGE_DAYS),
	};

	for (size_t i = 0; i < OBSTACLE_COUNT; i++)
		if (facts->obstacles[i][0] && !is_accepted[i])
			return facts->obstacles[i];
	return NULL;
}

bool renewal_waits_for_night(const struct renewal_facts *facts)
{
	return !is_time(facts, RENEWAL_DAYS);
}
