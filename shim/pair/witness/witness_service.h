/* SPDX-License-Identifier: Apache-2.0 */
/* witness_service.h - the state of `kedge witness`, shared by witness_serve.c (the port) and
 * witness_http.c (health and metrics).
 *
 * Threads: the loop's.  Pool threads use only the votes, the token and the fingerprint. */
#ifndef SHIM_PAIR_WITNESS_WITNESS_SERVICE_H
#define SHIM_PAIR_WITNESS_WITNESS_SERVICE_H

#include "shim/net/server.h"
#include "shim/pair/witness/witness.h"
#include "shim/pair/witness/witness_token.h"

#define WITNESS_QUEUE_MAX 1024 /* requests that wait for the disk; more are dropped */
#define WITNESS_STALLED_MS 3000 /* without progress on the queue, the witness is unhealthy */

struct witness_service {
	int lock_fd; /* of the data directory */
	struct ssl_ctx_st *ssl;
	uint8_t fingerprint[KEY_FINGERPRINT_BYTES];
	char token[WITNESS_TOKEN_BYTES]; /* "": any client may register a pair */
	struct votes *votes;
	struct loop *loop;
	struct server *port;
	struct server *metrics_port;

	size_t queued;
	int64_t progress_ns; /* when the queue last moved, or stopped being empty */
	uint64_t requests, malformed, dropped;
	uint64_t votes_granted, votes_denied, registrations_refused;
};

/* Answers /health and /metrics. port: the figures of the port for members. */
void witness_http(const struct witness_service *service, const struct server_stats *port,
		  const struct http_request *request, struct http_reply *ret_reply);

#endif
