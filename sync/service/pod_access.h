/* SPDX-License-Identifier: Apache-2.0 */
/* pod_access.h - connects sync/twin/access to the sites, links and store of this server.
 *
 * A link gets its channel with the first request, so a site that is never asked has none.
 * Threads: the daemon's loop, unless noted. */
#ifndef SYNC_SERVICE_POD_ACCESS_H
#define SYNC_SERVICE_POD_ACCESS_H

#include "shim/output/problems.h"
#include "sync/core/engine/engine.h"
#include "sync/host/daemon.h"
#include "sync/twin/access/settings.h"

/* A connection from `kedge twin`; see sync/twin/access/hub_session.h. */
struct pod_client {
	int fd;
	uid_t uid;
	pid_t pid;
	const char *site;
	struct access_request request;
	struct bytes other_member; /* the host of the pair's other member; may be empty */
};

/* At a hub: starts a session, or sends the reason why it cannot.  Takes over the socket. */
void pod_access_open(struct sync_daemon *daemon, const struct pod_client *client);
/* Applies the settings, and ends the sessions that they do not allow.  Any thread. */
enum err pod_access_configure(struct sync_daemon *daemon, const struct access_settings *settings);
/* This is engine_host.access. */
void pod_access_receive(void *context, struct engine_peer *peer,
			const struct access_message *message);
bool pod_access_allows_debugging(void *context, struct bytes namespace);

/* Adds nothing unless this is a site that has opted in. */
void pod_access_put_status(struct sync_daemon *daemon, struct out *out);
void pod_access_add_problem(struct sync_daemon *daemon, struct problems *problems);
bool pod_access_write_metrics(struct sync_daemon *daemon, struct buffer *out);

#endif
