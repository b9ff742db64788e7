/* SPDX-License-Identifier: Apache-2.0 */
/* call_ask.h - lets a handler send a request to its own server, on behalf of its client.
 *
 * The request is a call without a connection (call_relay() in call.h), and call_ask() fills in
 * relay->peer.
 *
 * Threads: the loop.  Errors: NOMEM, in which case nothing was sent. */
#ifndef SHIM_NET_CALL_ASK_H
#define SHIM_NET_CALL_ASK_H

#include "shim/net/call.h"

enum err call_ask(struct call *call, struct call_relay *relay);

/* Returns the server, for a call_relay() that may outlive this call. */
const struct server_config *call_server(const struct call *call);

/* Returns whether on_end() is called when the client disconnects or the server stops.  That is not
 * so for a call that the other member forwarded, so such a call must not wait indefinitely. */
bool call_reports_end(const struct call *call);

#endif
