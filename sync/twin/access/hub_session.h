/* SPDX-License-Identifier: Apache-2.0 */
/* hub_session.h - the hub's end of a session: a connection from `kedge twin`.
 *
 * The client first receives one line.  After "0", the connection carries the session's bytes, which
 * begin with the response of the site's API server.  After "STATUS TEXT", it is closed.
 *
 * Ownership: both functions take over the socket, which must not block.  Threads: the sync loop. */
#ifndef SYNC_TWIN_ACCESS_HUB_SESSION_H
#define SYNC_TWIN_ACCESS_HUB_SESSION_H

#include "shim/net/loop.h"
#include "sync/twin/access/usage.h"

#define ACCESS_LINE_BYTES 2048 /* the limit for the first line, including its line feed */

void hub_session_start(struct loop *loop, struct access_channel *channel, int fd,
		       const struct access_request *request, const struct access_usage *usage);
void hub_session_refuse(int fd, const struct access_usage *usage, const struct access_error *error);

#endif
