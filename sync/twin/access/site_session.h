/* SPDX-License-Identifier: Apache-2.0 */
/* site_session.h - the site's end of a session: one TLS connection to its own API server.
 *
 * The connection carries one request, which the site builds.  Bytes from the hub are written only
 * after the API server has switched protocols, so they cannot form a second request.
 *
 * Ownership: a session copies what it needs, and frees itself.  Threads: the sync loop. */
#ifndef SYNC_TWIN_ACCESS_SITE_SESSION_H
#define SYNC_TWIN_ACCESS_SITE_SESSION_H

#include "shim/net/loop.h"
#include "sync/twin/access/account.h"
#include "sync/twin/access/settings.h"
#include "sync/twin/access/usage.h"

struct site_session_config {
	struct loop *loop;
	struct access_channel *channel;
	const struct api_server *server;
	const struct access_account *account;
	const struct access_usage *usage;
};

/* The caller has checked the policy.  After a failure, the caller refuses the request. */
bool site_session_start(const struct site_session_config *config, const struct access_message *open,
			struct access_error *error);
/* Ends the sessions that the policy does not allow. */
void site_sessions_enforce(struct access_channel *channel, const struct access_policy *policy);

#endif
