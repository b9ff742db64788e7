/* SPDX-License-Identifier: Apache-2.0 */
/* backoff.h - how long a site waits before it connects to its hubs again.
 *
 * The wait doubles from LINK_BACKOFF_MS_MIN to LINK_BACKOFF_MS_MAX.  A refused attempt costs a TLS
 * handshake, so after refusals the wait keeps growing, in proportion to how long they have lasted.
 *
 * Ownership: zeroed memory, apart from is_metered, is a site that has not failed yet.  Pure. */
#ifndef SYNC_LINK_BACKOFF_H
#define SYNC_LINK_BACKOFF_H

#include <stdbool.h>
#include <stdint.h>

/* If several hubs fail in different ways, the highest value counts. */
enum dial_failure {
	DIAL_NOT_ATTEMPTED, /* for a local reason, such as a pause at the site */
	DIAL_NETWORK,	    /* the hub is unreachable, or the connection was cut */
	DIAL_REFUSED,
	DIAL_REVOKED, /* refused until an operator invites the site again */
};

struct dial_backoff {
	bool is_metered;
	int64_t doubling_ms;
	int64_t unreachable_ms; /* the sum of the waits after DIAL_NETWORK */
	int64_t refused_ms;	/* the sum of the waits after refusals */
};

/* Returns the next wait.  `random` spreads the sites of a hub over time. */
int64_t backoff_next_ms(struct dial_backoff *backoff, enum dial_failure failure, uint64_t random);
void backoff_reset(struct dial_backoff *backoff);

#endif
