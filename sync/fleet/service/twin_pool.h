/* SPDX-License-Identifier: Apache-2.0 */
/* twin_pool.h - runs a limited number of twins' API servers, each only while it is used.
 *
 * The pool has a fixed number of places.  A place with a connection belongs to its site.  Another
 * site takes over the place that has been idle longest.
 * Ownership: twin_pool_new() .. twin_pool_free(), when all visits have left.
 * Threads: any.  Each place has a thread while it has a process.  One lock guards the pool, and is
 * never held during a wait. */
#ifndef SYNC_FLEET_SERVICE_TWIN_POOL_H
#define SYNC_FLEET_SERVICE_TWIN_POOL_H

#include "shim/app/cli/invocation.h"
#include "shim/base/list.h"
#include "shim/base/problem.h"
#include "sync/fleet/service/twin_route.h"

#include <openssl/ssl.h>

#define TWIN_PLACES_MAX 64 /* Each API server needs about 200 MiB. */
#define TWIN_VISITS_MAX 448 /* leaves 64 connections of the egress socket for fleet commands */
#define TWIN_USER_VISITS_MAX 128

struct twin_pool;

/* One connection of a user to a site. */
struct twin_visit {
	struct bytes user;
	const char *site;
	char problem[PROBLEM_BYTES]; /* the reason for any answer but TWIN_READY */
	SSL *tls;		     /* with TWIN_READY: not connected yet; the caller frees it */
	uint16_t port;		     /* likewise, on 127.0.0.1 */

	struct twin_place *place; /* NULL: it has none yet */
	struct list node;
};

enum twin_answer {
	TWIN_READY,
	TWIN_WAIT, /* for a start, or for an idle place */
	TWIN_BUSY, /* until other connections end */
	TWIN_FAILED,
};

struct twin_usage {
	int64_t servers, visits, starts;
	char sites[TWIN_PLACES_MAX][TWIN_NAME_BYTES]; /* the first `servers` are set */
};

/* `call` is the fleet server's command line, which must outlive the pool.  NULL: no memory. */
struct twin_pool *twin_pool_new(const struct invocation *call, size_t places);
void twin_pool_free(struct twin_pool *pool);

/* Returns false if there are too many visits.  Otherwise the visit must leave later. */
bool twin_pool_enter(struct twin_pool *pool, struct twin_visit *visit);
/* Finds a place for the visit, and starts its server.  The caller repeats this while it waits. */
enum twin_answer twin_pool_ask(struct twin_pool *pool, struct twin_visit *visit);
void twin_pool_leave(struct twin_pool *pool, struct twin_visit *visit);

/* Stops the site's server, even if it has connections. */
void twin_pool_drop(struct twin_pool *pool, const char *site);
void twin_pool_usage(struct twin_pool *pool, struct twin_usage *ret_usage);

#endif
