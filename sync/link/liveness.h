/* SPDX-License-Identifier: Apache-2.0 */
/* liveness.h - decides from TCP statistics whether a site's connection to its hub is dead.
 *
 * On a slow link, a ping or its response can wait behind data for minutes.  A connection is
 * therefore dead only if no data arrives and no backlog drains.  Pings just make an idle connection
 * carry data.  Samples are counted instead of time, so a suspended process draws no conclusion.
 *
 * Ownership: zeroed memory is a connection that has just opened.  Pure. */
#ifndef SYNC_LINK_LIVENESS_H
#define SYNC_LINK_LIVENESS_H

#include "shim/net/tcp.h"

#define LIVENESS_SAMPLE_MS 1000

enum liveness_verdict {
	LIVENESS_ALIVE,
	LIVENESS_ONLY_RECEIVING, /* the hub may get no sign that its data arrives */
	LIVENESS_DEAD,
};

struct liveness {
	struct tcp_sample before;
	int64_t silent_ms;
	int64_t since_sent_ms;
	uint64_t received_when_sent; /* bytes */
};

/* Call it every LIVENESS_SAMPLE_MS.  Very long round trips extend timeout_ms. */
enum liveness_verdict liveness_update(struct liveness *liveness, const struct tcp_sample *now,
				      int64_t timeout_ms);

#endif
