/* SPDX-License-Identifier: Apache-2.0 */
/* slowest.h - the slowest requests of the last hour, for people who ask why something hung.
 *
 * The hour is cut into SLOWEST_SPANS; of each the SLOWEST_KEPT slowest are kept, so the memory is
 * bounded and what was slow an hour ago goes by itself.  Streams (watches, keepalives, snapshots)
 * are no requests that somebody waits for.
 *
 * Ownership: zeroed memory is an empty table.  Threads: guarded by its lock; what is not slow costs
 * one comparison.  Keys are kept, values never. */
#ifndef SHIM_METRICS_SLOWEST_H
#define SHIM_METRICS_SLOWEST_H

#include "shim/net/call.h"

#include <pthread.h>

#define SLOWEST_SPANS 12
#define SLOWEST_SPAN_NS (300 * INT64_C(1000000000))
#define SLOWEST_KEPT 10
#define SLOWEST_MIN_NS (10 * INT64_C(1000000)) /* what is faster hangs nobody */
#define SLOWEST_KEY_BYTES 160
#define SLOWEST_PEER_BYTES 64

struct slow_call {
	const struct method *method;
	enum status status;
	int64_t took_ns;
	int64_t ended_ms;	     /* wall */
	char key[SLOWEST_KEY_BYTES]; /* the first one that the request names; a long one is cut */
	char peer[SLOWEST_PEER_BYTES];
};

struct slowest_span {
	int64_t number; /* since the clock's beginning */
	size_t count;
	struct slow_call calls[SLOWEST_KEPT]; /* slowest first */
};

struct slowest {
	pthread_mutex_t lock;
	struct slowest_span spans[SLOWEST_SPANS];
};

void slowest_init(struct slowest *slowest);
void slowest_fini(struct slowest *slowest);

struct ended_call {
	const struct method *method;
	struct bytes request;
	const char *peer;
	enum status status;
	int64_t took_ns;
};

/* now_ns: monotonic. */
void slowest_add(struct slowest *slowest, const struct ended_call *call, int64_t now_ns);
/* The slowest of the hour before now_ns, slowest first. */
size_t slowest_read(struct slowest *slowest, int64_t now_ns, struct slow_call calls[SLOWEST_KEPT]);

/* The first key in a request of etcd's KV service; empty where there is none. */
struct bytes request_key(const struct method *method, struct bytes request);

#endif
