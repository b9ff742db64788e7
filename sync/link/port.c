/* SPDX-License-Identifier: Apache-2.0 */
/* The listening end: a server like the one for clients, not gRPC's, for strangers reach this port.
 * gRPC 1.51 stops to accept for ever when the process has no descriptor left, and what it does with
 * a header before it knows who sent it has no bound. */
#include "sync/link/internal.h"

#include "shim/net/host_port.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>

#define STRANGERS_MIN 16
#define COME_IN_MAX 8		 /* on one turn of io: some 5 ms for their TLS */
#define SILENCE_S 20		 /* before that who says nothing is not even let in */
#define WAITING_BYTES (16 * KIB) /* 2 s of 64 kbit/s; TCP has its window besides */

static const struct method methods[] = {
	{
		.service = "kedge.sync.Link",
		.name = "Exchange",
		.kind = METHOD_BIDI_STREAM,
		.state_bytes = sizeof(struct link *),
		.on_open = callee_open,
		.on_message = callee_message,
		.on_half_close = callee_half_close,
		.on_writable = callee_writable,
		.on_end = callee_end,
	},
	{
		.service = "kedge.sync.Link",
		.name = "Enrol",
		.kind = METHOD_UNARY,
		.state_bytes = sizeof(struct link_reply *),
		.on_message = reply_owe,
		.on_end = reply_end,
	},
	{
		.service = "kedge.sync.Link",
		.name = "Report",
		.kind = METHOD_UNARY,
		.state_bytes = sizeof(struct link_reply *),
		.on_message = reply_owe_report,
		.on_end = reply_end,
	},
};

/* An eighth of what the process may open; sites and clients have the rest. */
static uint32_t strangers_max(void)
{
	struct rlimit files = {.rlim_cur = 0};
	rlim_t most;

	getrlimit(RLIMIT_NOFILE, &files);
	most = files.rlim_cur / 8;
	if (most > LINK_STRANGERS_MAX)
		return LINK_STRANGERS_MAX;
	return most > STRANGERS_MIN ? (uint32_t)most : STRANGERS_MIN;
}

/* The connection stays unauthenticated, so it gives way to newcomers.  Only its timeout restarts,
 * and that timeout makes pings unnecessary. */
void port_offer_to_keep(struct links *links, struct call *call)
{
	if (call_peer(call).certificate ||
	    atomic_load(&links->counters.strangers) > strangers_max() / 2)
		return;
	call_vouch(call, true);
	call_vouch(call, false);
	call_set_keepalive(call, LINK_STRANGER_MS + LINK_PING_AFTER_MS, LINK_PING_WAIT_MS);
	call_greet(call, LINK_KEPT_KEY, "1");
}

static void on_strangers(void *context, uint64_t count, uint64_t closed)
{
	struct links *links = context;

	atomic_store(&links->counters.strangers, count);
	atomic_store(&links->counters.strangers_closed, closed);
}

static void on_traffic(void *context, const char *name, const struct ip_traffic *more)
{
	port_traffic_add(((struct links *)context)->port_traffic, name, more);
}

/* Whoever comes in now would wait for the loop with the others, and all give up together. */
static bool is_busy(void *context)
{
	return ((const struct links *)context)->port.unanswered >= LINK_UNANSWERED_MAX;
}

static enum err listen_on(struct links *links, const char *url, char problem[SERVER_PROBLEM_BYTES])
{
	const char *const urls[] = {url, NULL};
	const struct server_config config = {
		.client_urls = urls,
		.inherited = links->inherited,
		.tls = {.next_ssl = port_next_ssl, .next_ssl_context = links},
		.methods = methods,
		.method_count = sizeof(methods) / sizeof(*methods),
		.handler_context = links,
		.on_traffic = on_traffic,
		.concurrent_streams_max = LINK_STREAMS_PER_CONNECTION,
		.message_bytes_max = 2 * LINK_PIECE_BYTES,
		.keepalive_interval_ms = LINK_PING_AFTER_MS,
		.keepalive_timeout_ms = LINK_PING_WAIT_MS,
		.strangers = {.count_max = strangers_max(),
			      .timeout_ms = LINK_STRANGER_MS,
			      .handshake_ms = LINK_DIAL_MS,
			      .silence_s = SILENCE_S,
			      .by_vouches = true,
			      .per_turn_max = COME_IN_MAX,
			      .late_ms = LINK_DIAL_MS / 2,
			      .is_busy = is_busy,
			      .on_change = on_strangers},
		.proxy_protocol = {.subnets = links->proxy_protocol_from,
				   .untrusted_error = "the peer sent a PROXY protocol header, but "
						      "is not listed in sync-proxy-protocol-from"},
		.stream_window_min = LINK_WINDOW_MIN,
		.stream_window_max = LINK_WINDOW_MAX,
		.waiting_bytes_max = WAITING_BYTES,
		.no_method = "this port only accepts connections from sites; use the client port "
			     "for the etcd API",
		.log_rejected = "rejected connection on the port for sites",
		.log_serving = "serving sites",
	};
	enum err e = server_new(links->io.loop, &config, &links->port.server, problem);

	return e ? e : server_listen(links->port.server, problem);
}

enum err port_open(struct links *links, char problem[LINK_PROBLEM_BYTES])
{
	char url[LINK_ADDRESS_BYTES + 16], cause[SERVER_PROBLEM_BYTES] = "";
	enum err e;

	if (!port_renew(links, problem))
		return ERR_BAD_MEMBER_URLS;
	snprintf(url, sizeof(url), "https://%s", links->listen);
	e = listen_on(links, url, cause);
	if (e) {
		snprintf(problem, LINK_PROBLEM_BYTES,
			 "cannot listen for sites (sync-listen): %.400s", cause);
		port_free(links); /* so that the caller can try again */
		return e;
	}
	links->port.number =
		host_port_split(bytes_of_string(server_address(links->port.server, 0))).number;
	return ERR_OK;
}

void port_free(struct links *links)
{
	server_free(links->port.server);
	links->port.server = NULL;
	port_forget_ssl(links);
}
