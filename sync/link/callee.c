/* SPDX-License-Identifier: Apache-2.0 */
/* The end of a link that is dialled: a call of the port's server. */
#include "sync/link/internal.h"

#include <stdio.h>
#include <stdlib.h>

static struct link *link_of(struct call *call)
{
	return *(struct link **)call_state(call);
}

/* --- who comes -------------------------------------------------------------------------------- */

static void refuse(struct call *call, atomic_uint_least64_t *counter, enum status status,
		   const char *why)
{
	if (counter)
		count(counter, 1);
	call_finish(call, status, why);
}

static void serve(struct links *links, struct call *call, const struct link_peer *peer)
{
	struct link *link = link_new(links, NULL);

	if (!link) {
		refuse(call, NULL, STATUS_RESOURCE_EXHAUSTED, "out of memory");
		return;
	}
	links->streams++;
	links->port.streams++;
	links->port.unanswered++;
	link->peer = *peer;
	peer_read_serial(call_own_certificate(call), link->peer.own_serial);
	link->is_metered = call_metadata(call, METERED_KEY) != NULL;
	link->callee = call;
	link->stream.under_way = 2; /* the call, and the question to the loop */
	*(struct link **)call_state(call) = link;
	call_await_sent(call);
	call_set_busy(call, true); /* until the link is open */
	link_arrive(link, &link->admit, ARRIVAL_ADMIT);
}

void callee_open(struct call *call)
{
	const char *said = call_metadata(call, LINK_PROTOCOL_KEY);
	int protocol = said ? (int)strtol(said, NULL, 10) : 0;
	struct links *links = call_context(call);
	struct x509_st *certificate = call_peer(call).certificate;
	char why[LINK_PROBLEM_BYTES];
	struct link_peer peer;

	if (links->is_stopping) {
		refuse(call, NULL, STATUS_UNAVAILABLE, "kedge is stopping");
	} else if (!certificate || !peer_of_certificate(certificate, &peer)) {
		refuse(call, &links->counters.refused_unauthenticated, STATUS_UNAUTHENTICATED,
		       "the connection needs a client certificate from this hub's CA, with a "
		       "common name. Run `kedge join -` at the site first");
	} else if (protocol != LINK_PROTOCOL) {
		protocol_problem(protocol, why);
		refuse(call, &links->counters.refused_protocol, STATUS_FAILED_PRECONDITION, why);
	} else if (links->port.streams >= links->sites_max) {
		snprintf(why, sizeof(why), "the hub has reached its limit of %zu connected sites",
			 links->port.streams);
		refuse(call, &links->counters.refused_full, STATUS_RESOURCE_EXHAUSTED, why);
	} else {
		snprintf(peer.address, sizeof(peer.address), "%s", call_peer(call).address);
		serve(links, call, &peer);
	}
}

void port_answer(struct loop_task *task)
{
	struct link *link = container_of(task, struct link, answer);
	struct port *port = &link->links->port;

	if (port->unanswered-- == LINK_UNANSWERED_MAX)
		server_welcome(port->server);
	if (!link->stream.is_ending && link->admission == LINK_ACCEPTED) {
		call_vouch(link->callee, true);
		if (link->is_metered)
			call_set_keepalive(link->callee, METERED_HUB_PING_AFTER_MS,
					   METERED_HUB_PING_WAIT_MS);
		call_greet(link->callee, LINK_PROTOCOL_KEY, protocol_text);
		stream_is_open(link);
	} else if (!link->stream.is_ending) {
		stream_end(link, route_refusal_status(link->admission), link->refusal);
	}
	stream_came_back(link);
}

/* --- frames ----------------------------------------------------------------------------------- */

static void send_frame(struct link *link, struct buffer *frame)
{
	call_send(link->callee, frame);
}

void callee_writable(struct call *call)
{
	struct link *link = link_of(call);

	if (link && link->stream.is_sending && !call_unsent_bytes(call))
		stream_sent(link);
}

static void read_on(struct link *link)
{
	call_set_busy(link->callee, false);
}

void callee_message(struct call *call, struct bytes message)
{
	struct link *link = link_of(call);

	stream_take(link, message);
	if (!link->stream.is_ending && !link_may_read(link))
		call_set_busy(call, true);
}

/* --- the end ---------------------------------------------------------------------------------- */

static void tell(struct link *link)
{
	char why[LINK_PROBLEM_BYTES];

	link_read_why(link, why);
	if (link->callee)
		call_finish(link->callee, link->stream.end_status, why);
}

void callee_half_close(struct call *call)
{
	stream_end(link_of(call), STATUS_OK, "the peer closed the connection");
}

/* Whoever is still there has to show anew who it is. */
void callee_end(struct call *call)
{
	struct link *link = link_of(call);

	if (!link)
		return;
	call_vouch(call, false);
	link->callee = NULL;
	link->links->port.streams--;
	stream_is_over(link, "connection lost: the site or the network closed the connection");
	stream_came_back(link);
}

static void nothing(struct link *link)
{
	(void)link;
}

/* What was said goes with the call, and a connection that does not take it ends as a stranger's. */
const struct carrier callee_carrier = {send_frame, read_on, tell, nothing, nothing};
