/* SPDX-License-Identifier: Apache-2.0 */
/* forward_request.h - a client's request as the message that a follower forwards (forward.h).
 *
 * Pure functions; any thread.  Each result points into the arguments. */
#ifndef SHIM_PAIR_FORWARD_FORWARD_REQUEST_H
#define SHIM_PAIR_FORWARD_FORWARD_REQUEST_H

#include "api/proto/forward.pb-c.h"
#include "shim/rpc/leadership.h"

Kedge__Forward__Request forward_request_encode(const struct lead_request *pending_request);
/* The method is NULL if it cannot be forwarded.  The caller sets on_answer. */
struct call_relay forward_request_decode(const struct server_config *server,
					 const Kedge__Forward__Request *request);

#endif
