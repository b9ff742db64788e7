/* SPDX-License-Identifier: Apache-2.0 */
/* renewal_plan.h - decides whether to restart k3s now, so that it renews its certificates.
 *
 * All functions are pure.  Times are Unix times. */
#ifndef DEPLOY_MACHINE_UPKEEP_RENEWAL_PLAN_H
#define DEPLOY_MACHINE_UPKEEP_RENEWAL_PLAN_H

#include <stdbool.h>
#include <stdint.h>

/* k3s renews a certificate in its last 90 days, and newer versions in its last 120. */
#define RENEWAL_DAYS 85
#define OBSTACLE_BYTES 512

/* A mere risk is accepted in the end, because an expired certificate stops Kubernetes for sure. */
enum obstacle {
	OBSTACLE_CANNOT_START, /* is never accepted */
	OBSTACLE_UNVERIFIED,   /* is accepted after the expiry */
	OBSTACLE_CHANGE, /* is accepted first, so one machine tries it days before the other */
	OBSTACLE_NO_FAILOVER,
	OBSTACLE_COUNT,
};

struct renewal_facts {
	int64_t now_s;
	int local_hour;
	int64_t restarted_s;				/* the last restart for a renewal, or 0 */
	int64_t expiry_s;				/* of the first certificate that is due */
	char obstacles[OBSTACLE_COUNT][OBSTACLE_BYTES]; /* a cause, or "" */
	bool lacks_peer;				/* also an OBSTACLE_NO_FAILOVER */
};

enum certificate_need { CERTIFICATE_LASTS, CERTIFICATE_IS_DUE, CERTIFICATE_WAS_NOT_RENEWED };

/* `written_s` is the time of the certificate's file. */
enum certificate_need renewal_need(const struct renewal_facts *facts, int64_t expiry_s,
				   int64_t written_s);
/* Returns the cause that withholds the restart, or NULL. */
const char *renewal_obstacle(const struct renewal_facts *facts);
bool renewal_waits_for_night(const struct renewal_facts *facts);

#endif
