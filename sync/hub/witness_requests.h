/* SPDX-License-Identifier: Apache-2.0 */
/* witness_requests.h - a hub as the witness of the pairs among its sites.  The witness decides
 * which member may lead when the members cannot reach each other (shim/pair/witness/witness.h).
 *
 *     "kedge witness 1\n" | number of the pair, 8 bytes | question
 *
 * The request uses the Enrol call, because a follower has no link.  The hub registers a pair only
 * while the pair is connected as a site, and is no witness for other pairs.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HUB_WITNESS_REQUESTS_H
#define SYNC_HUB_WITNESS_REQUESTS_H

#include "sync/host/daemon.h"

#include <stdatomic.h>

struct link_reply;
struct sync_hub;

enum witness_sender {
	SENDER_UNKNOWN,
	SENDER_SITE,	 /* the pair is connected as a site, and may be registered */
	SENDER_REPLACED, /* a former member of its pair (sync/enrol/key_claim.h) */
};

/* Answers a witness request.  It runs on a pool thread, and may wait for the disk.  Returns false
 * if the request is malformed. */
typedef bool sync_witness_fn(void *context, struct bytes question, enum witness_sender sender,
			     struct buffer *answer);

struct witness_asker {
	const char *data_dir;
	uint64_t pair;
	const atomic_bool *must_hurry; /* may be NULL */
};

/* Sends a member's witness request to its hub, with the site's certificates.  Waits a second for
 * each preferred address of the hub, and for one fallback.  If that is not enough, it tries them
 * again with more time, until must_hurry is true.  Any thread may call it. */
bool sync_ask_witness(const struct witness_asker *asker, struct bytes question,
		      struct buffer *answer, char problem[SYNC_PROBLEM_BYTES]);

/* Answers an Enrol request if it is a witness request.  Returns false for any other request. */
bool witness_requests_handle(struct sync_hub *hub, struct bytes request, struct link_reply *reply);

#endif
