/* SPDX-License-Identifier: Apache-2.0 */
/* joins.c - who asks the hub for a certificate.  An answer waits for the disk, or for the hubs'
 * etcd, so it is made off the loop: one at a time, which leaves the pool to others.  How many may
 * wait is the links' to say (LINK_ENROLS_BYTES_MAX). */
#include "sync/daemon/internal.h"

#include "shim/base/audit.h"
#include "sync/enrol/message.h"

#include <stdio.h>
#include <stdlib.h>

struct join {
	struct list node;
	struct loop_job job;
	struct sync_daemon *daemon;
	struct link_reply *reply;
	struct buffer request, answer;
	enum err e;
	char problem[ENROL_PROBLEM_BYTES];
};

/* Who was given one, and who was not: anybody may ask, and is told of by what he says himself. */
static void tell_enrolled(struct bytes request, const char *address, const char *why)
{
	struct enrol_request said = {.name = BYTES_LITERAL("")};
	bool is_renewal = !enrol_request_decode(request, &said) && !said.proof.size;
	char site[ENROL_NAME_BYTES_MAX + sizeof("site ")];
	struct audit_entry entry = {
		.verb = is_renewal ? "renew certificate" : "join",
		.object = said.name,
		.source = address,
		.result = why,
	};

	if (why) {
		audit_refuse(&entry);
		return;
	}
	snprintf(site, sizeof(site), "site %.*s", (int)said.name.size,
		 (const char *)said.name.data);
	entry.user = site;
	entry.authenticated_by = is_renewal ? "site key" : "join token";
	audit_put(&entry);
}

static void answer(struct join *join)
{
	tell_enrolled(buffer_bytes(&join->request), link_reply_address(join->reply),
		      join->e ? join->problem : NULL);
	link_reply_send(join->reply, !join->e,
			join->e ? bytes_of_string(join->problem) : buffer_bytes(&join->answer));
	list_remove(&join->node);
	buffer_fini(&join->request);
	buffer_fini(&join->answer);
	free(join);
}

static void begin_first(struct sync_daemon *daemon)
{
	while (!list_is_empty(&daemon->joins)) {
		struct join *join = container_of(daemon->joins.next, struct join, node);

		if (!daemon->is_stopping && !loop_offload(daemon->loop, &join->job))
			return;
		join->e = ERR_STOPPED;
		snprintf(join->problem, sizeof(join->problem), "the hub is stopping. Try again");
		answer(join);
	}
}

static void on_work(struct loop_job *job)
{
	struct join *join = container_of(job, struct join, job);

	join->e = enrol_hub_answer(join->daemon->hub, buffer_bytes(&join->request), daemon_wall_s(),
				   &join->answer, join->problem);
}

/* The site has its engine before the next answer holds the list. */
static void on_done(struct loop_job *job)
{
	struct join *join = container_of(job, struct join, job);
	struct sync_daemon *daemon = join->daemon;

	answer(join);
	if (!daemon->is_stopping)
		sites_tick(daemon);
	begin_first(daemon);
}

void joins_add(struct sync_daemon *daemon, struct bytes request, struct link_reply *reply)
{
	struct join *join = malloc(sizeof(*join));
	bool is_first = list_is_empty(&daemon->joins);

	if (join)
		*join = (struct join){.job = {.work = on_work, .done = on_done},
				      .daemon = daemon,
				      .reply = reply,
				      .request = BUFFER_INIT(LINK_ENROL_BYTES_MAX),
				      .answer = BUFFER_INIT(ENROL_MESSAGE_BYTES_MAX)};
	if (!join || !buffer_append(&join->request, request)) {
		free(join);
		link_reply_send(reply, false, BYTES_LITERAL("out of memory"));
		return;
	}
	list_append(&daemon->joins, &join->node);
	if (is_first)
		begin_first(daemon);
}
