/* SPDX-License-Identifier: Apache-2.0 */
/* Enrol: one request of a newcomer without a certificate, answered later by the loop.
 * Report is the same for a site that has a certificate.
 *
 * A reply is freed when the loop has answered and the call is over, in either order. */
#include "sync/link/internal.h"

#include <stdio.h>
#include <stdlib.h>

struct link_reply {
	struct links *links;
	struct list at;	   /* in links->replies; io's */
	struct call *call; /* held until the reply goes, for the request is in it */
	int under_way;	   /* the call, and the question to the loop */
	bool is_settled;   /* answered, or the newcomer is gone */
	struct loop_timer deadline;
	size_t counted_bytes;
	char address[LINK_ADDRESS_BYTES];
	struct link_peer *reporter; /* NULL for Enrol */

	/* The loop's from the request to the answer. */
	struct loop_task ask;
	struct loop_task answer;
	struct bytes request;
	struct buffer text; /* the answer */
	enum link_verdict verdict;
};

static void came_back(struct link_reply *reply)
{
	struct links *links = reply->links;

	if (--reply->under_way)
		return;
	loop_timer_stop(&reply->deadline);
	list_remove(&reply->at);
	call_release(reply->call);
	buffer_fini(&reply->text);
	links->port.enrol_bytes -= reply->counted_bytes;
	free(reply->reporter);
	free(reply);
	links->streams--;
	links_settle(links);
}

/* --- the answer ------------------------------------------------------------------------------- */

static void refuse(struct link_reply *reply, enum status status, const char *text)
{
	if (reply->is_settled)
		return;
	reply->is_settled = true;
	count(&reply->links->counters.enrols_refused, !reply->reporter);
	call_finish(reply->call, status, text);
}

static void on_answer(struct loop_task *task)
{
	struct link_reply *reply = container_of(task, struct link_reply, answer);
	char text[LINK_PROBLEM_BYTES];
	struct bytes bytes = buffer_bytes(&reply->text);

	if (reply->verdict == LINK_ACCEPTED && !reply->is_settled) {
		reply->is_settled = true;
		port_offer_to_keep(reply->links, reply->call);
		call_reply(reply->call, &reply->text);
	} else {
		snprintf(text, sizeof(text), "%.*s", (int)bytes.size, (const char *)bytes.data);
		refuse(reply, route_refusal_status(reply->verdict), text);
	}
	came_back(reply);
}

void link_reply_send(struct link_reply *reply, enum link_verdict verdict,
		     struct bytes answer_or_text)
{
	reply->verdict = verdict;
	if (!buffer_append(&reply->text, answer_or_text) && verdict == LINK_ACCEPTED) {
		reply->verdict = LINK_REFUSED;
		buffer_append_format(&reply->text, "the hub's answer exceeds the size limit");
	}
	loop_post(reply->links->io.loop, &reply->answer);
}

const char *link_reply_address(const struct link_reply *reply)
{
	return reply->address;
}

/* --- the request ------------------------------------------------------------------------------ */

static void on_ask(struct loop_task *task)
{
	struct link_reply *reply = container_of(task, struct link_reply, ask);
	struct links *links = reply->links;

	if (links->phase != LINKS_STARTED)
		link_reply_send(reply, LINK_REFUSED, BYTES_LITERAL("kedge is stopping"));
	else if (reply->reporter)
		links->events.report(links->events.context, reply->reporter, reply->request, reply);
	else if (!links->events.enrol)
		link_reply_send(
			reply, LINK_REFUSED,
			BYTES_LITERAL("this server is not a hub and does not accept joins"));
	else
		links->events.enrol(links->events.context, reply->request, reply);
}

static void on_deadline(struct loop_timer *timer)
{
	refuse(container_of(timer, struct link_reply, deadline), STATUS_DEADLINE_EXCEEDED,
	       "the hub did not process the request in time. Try again");
}

static struct link_reply *reply_new(struct links *links, struct call *call, struct bytes request)
{
	struct link_reply *reply = calloc(1, sizeof(*reply));

	if (!reply)
		return NULL;
	reply->links = links;
	reply->call = call;
	reply->deadline.fn = on_deadline;
	reply->ask.fn = on_ask;
	reply->answer.fn = on_answer;
	reply->request = request;
	reply->counted_bytes = request.size + LINK_ENROL_OVERHEAD_BYTES;
	reply->text = BUFFER_INIT(LINK_ENROL_BYTES_MAX);
	snprintf(reply->address, sizeof(reply->address), "%s", call_peer(call).address);
	return reply;
}

static struct link_reply *take_request(struct links *links, struct call *call, struct bytes request)
{
	struct link_reply *reply = NULL;

	if (links->is_stopping)
		call_finish(call, STATUS_UNAVAILABLE, "kedge is stopping");
	else if (request.size > LINK_ENROL_BYTES_MAX)
		call_finish(call, STATUS_RESOURCE_EXHAUSTED, "the request is too long");
	else if (links->port.enrol_bytes + request.size > LINK_ENROLS_BYTES_MAX ||
		 !(reply = reply_new(links, call, request)))
		call_finish(call, STATUS_RESOURCE_EXHAUSTED,
			    "too many sites are joining at once. Try again");
	return reply;
}

/* Takes over `reporter`. */
static void pass_to_loop(struct call *call, struct bytes request, struct link_peer *reporter)
{
	struct links *links = call_context(call);
	struct link_reply *reply = take_request(links, call, request);

	if (!reply) {
		count(&links->counters.enrols_refused, !reporter);
		free(reporter);
		return;
	}
	reply->reporter = reporter;
	*(struct link_reply **)call_state(call) = reply;
	call_hold(call);
	links->streams++;
	links->port.enrol_bytes += reply->counted_bytes;
	list_append(&links->replies, &reply->at);
	loop_timer_start(links->io.loop, &reply->deadline, LINK_ENROL_MS, 0);
	count(&links->counters.enrols, !reporter);
	reply->under_way = 2;
	loop_post(links->loop, &reply->ask);
}

void reply_owe(struct call *call, struct bytes request)
{
	pass_to_loop(call, request, NULL);
}

/* Reports leave half of the room to joins and to witness requests, on which failovers depend. */
void reply_owe_report(struct call *call, struct bytes request)
{
	struct x509_st *certificate = call_peer(call).certificate;
	struct link_peer *peer = malloc(sizeof(*peer));
	struct links *links = call_context(call);

	if (!links->events.report) {
		call_finish(call, STATUS_UNIMPLEMENTED, "this server is not a hub");
	} else if (!peer || links->port.enrol_bytes + request.size > LINK_ENROLS_BYTES_MAX / 2) {
		call_finish(call, STATUS_RESOURCE_EXHAUSTED,
			    "too many sites are reporting at once. Try again");
	} else if (!certificate || !peer_of_certificate(certificate, peer)) {
		call_finish(call, STATUS_UNAUTHENTICATED,
			    "a report needs the certificate of a site of this hub");
	} else {
		snprintf(peer->address, sizeof(peer->address), "%s", call_peer(call).address);
		pass_to_loop(call, request, peer);
		return;
	}
	free(peer);
}

void reply_end(struct call *call)
{
	struct link_reply *reply = *(struct link_reply **)call_state(call);

	if (!reply)
		return;
	reply->is_settled = true;
	came_back(reply);
}

void replies_refuse(struct links *links)
{
	list_for_each (node, &links->replies)
		refuse(container_of(node, struct link_reply, at), STATUS_UNAVAILABLE,
		       "kedge is stopping");
}
