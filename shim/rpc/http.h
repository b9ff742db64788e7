/* SPDX-License-Identifier: Apache-2.0 */
/* http.h - the plain HTTP paths of etcd: /version, /health, /livez, /readyz, /metrics, /debug/vars
 * and /v3/.
 *
 * Bodies, headers and status codes are those of etcd 3.7 (server/etcdserver/api/etcdhttp), since
 * probes and scrapers compare them; the checks of a verbose answer come in a fixed order.
 * /readyz?verbose adds a warning line while clients are locked out, and still answers 200.
 * /readyz/disk is kedge's own, and no part of /readyz.
 * Ownership: the caller owns the struct and what its context points to.
 * Threads: the loop's; the functions below must not block. */
#ifndef SHIM_RPC_HTTP_H
#define SHIM_RPC_HTTP_H

#include "api/op.h"
#include "shim/net/http.h"
#include "shim/rpc/gateway.h"
#include "shim/store/obstacle.h"

struct rpc_alarms;

/* What the paths tell about; main fills it in. */
struct http_endpoints {
	bool (*has_alarm)(void *context, enum alarm alarm);
	const struct rpc_alarms *alarms;       /* for those of an unknown number; may be NULL */
	const char *(*version)(void *context); /* of cluster and storage; may be NULL */
	/* Whether one key can be read, as a client would. */
	enum err (*read)(void *context, bool is_serializable);
	/* Appends the Prometheus text; false without memory. */
	bool (*write_metrics)(void *context, struct buffer *out);
	/* Appends what /debug/vars tells, in JSON; NULL: there is no such path. */
	bool (*write_vars)(struct buffer *out);
	void (*on_health)(void *context, bool is_healthy); /* a /health answer; may be NULL */
	/* Why writes are refused, where they are; may be NULL. */
	bool (*refuses)(void *context, struct store_obstacle *ret_obstacle);
	/* Whether a commit waits for this machine's disk for long; NULL: no /readyz/disk. */
	bool (*is_stalled)(void *context);
	/* Whether a hub has yet to reach its etcd; NULL: there is no check hub_etcd. */
	bool (*awaits_etcd)(void *context);
	/* Whether authentication locks out clients; may be NULL. */
	bool (*locks_out)(void *context);
	void *context;
	const struct gateway *gateway; /* NULL: there is no /v3/ */
	const char *host_list;	       /* --host-whitelist, see access.h */
	const char *origin_list;       /* --cors */
};

/* Whether the answer tells if writes would be answered: then the caller lets the writer come by
 * before it calls the next, and its read() fails for what is not serializable if that takes too
 * long. */
bool http_endpoints_ask_writer(const struct http_request *request);

void http_endpoints_serve(const struct http_endpoints *endpoints,
			  const struct http_request *request, struct http_reply *ret_reply);

#endif
