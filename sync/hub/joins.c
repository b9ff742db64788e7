/* SPDX-License-Identifier: Apache-2.0 */
/* joins.c - answers the certificate requests of sites.  An answer waits for the disk or for the
 * hubs' etcd, so it is made on a pool thread.  Requests run one at a time, which leaves the pool
 * free for other jobs.  The links limit how many may wait (LINK_ENROLS_BYTES_MAX). */
#include "sync/hub/hub.h"

#include "shim/base/audit.h"
#include "sync/enrol/message.h"
#include "sync/enrol/rotation.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

struct join_request {
	struct list node;
	struct loop_job job;
	struct sync_hub *hub;
	struct link_reply *reply;
	struct buffer request, answer;
	enum err e;
	char problem[ENROL_PROBLEM_BYTES];
};

/* Records a granted or refused request in the audit trail.  Anyone may send a request, so a refused
 * one is recorded under the name that it claims. */
static void audit_request(struct bytes request, const char *address, const char *why)
{
	struct enrol_request claimed = {.name = BYTES_LITERAL("")};
	bool is_renewal = !enrol_request_decode(request, &claimed) && !claimed.proof.size;
	char site[ENROL_NAME_BYTES_MAX + sizeof("site ")];
	struct audit_entry entry = {
		.verb = is_renewal ? "renew certificate" : "join",
		.object = claimed.name,
		.source = address,
		.result = why,
	};

	if (why) {
		audit_refuse(&entry);
		return;
	}
	snprintf(site, sizeof(site), "site %.*s", (int)claimed.name.size,
		 (const char *)claimed.name.data);
	entry.user = site;
	entry.authenticated_by = is_renewal ? "site key" : "join token";
	audit_put(&entry);
}

static void answer(struct join_request *join)
{
	enum link_verdict refusal = join->e == ERR_MEMBER_NOT_FOUND ? LINK_REVOKED : LINK_REFUSED;

	audit_request(buffer_bytes(&join->request), link_reply_address(join->reply),
		      join->e ? join->problem : NULL);
	link_reply_send(join->reply, join->e ? refusal : LINK_ACCEPTED,
			join->e ? bytes_of_string(join->problem) : buffer_bytes(&join->answer));
	list_remove(&join->node);
	buffer_fini(&join->request);
	buffer_fini(&join->answer);
	free(join);
}

static void begin_first(struct sync_hub *hub)
{
	while (!list_is_empty(&hub->joins)) {
		struct join_request *join =
			container_of(hub->joins.next, struct join_request, node);

		if (!hub->daemon->is_stopping && !loop_offload(hub->daemon->loop, &join->job))
			return;
		join->e = ERR_STOPPED;
		snprintf(join->problem, sizeof(join->problem), "the hub is stopping. Try again");
		list_remove(&join->node);
		assert(hub->joins.next != &join->node);
		answer(join);
	}
}

static void on_work(struct loop_job *job)
{
	struct join_request *join = container_of(job, struct join_request, job);
	const struct sync_pair *pair = &join->hub->daemon->leading.pair;

	if (pair->has_follower)
		enrol_hub_note_follower(join->hub->daemon->hub, pair->has_follower(pair->context));
	join->e = enrol_hub_answer(join->hub->daemon->hub, buffer_bytes(&join->request),
				   daemon_wall_s(), &join->answer, join->problem);
}

/* The new site gets its engine before the next answer locks the list of sites. */
static void on_done(struct loop_job *job)
{
	struct join_request *join = container_of(job, struct join_request, job);
	struct sync_hub *hub = join->hub;

	assert(hub->joins.next == &join->node);
	answer(join);
	if (!hub->daemon->is_stopping)
		sites_tick(hub);
	begin_first(hub);
}

void joins_add(struct sync_hub *hub, struct bytes request, struct link_reply *reply)
{
	struct join_request *join = malloc(sizeof(*join));
	bool is_first = list_is_empty(&hub->joins);

	if (join)
		*join = (struct join_request){.job = {.work = on_work, .done = on_done},
					      .hub = hub,
					      .reply = reply,
					      .request = BUFFER_INIT(LINK_ENROL_BYTES_MAX),
					      .answer = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX)};
	if (!join || !buffer_append(&join->request, request)) {
		free(join);
		link_reply_send(reply, LINK_REFUSED, BYTES_LITERAL("out of memory"));
		return;
	}
	list_append(&hub->joins, &join->node);
	if (is_first)
		begin_first(hub);
}
