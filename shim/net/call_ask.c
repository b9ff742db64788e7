/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/call_ask.h"

#include "shim/net/call_internal.h"

bool call_reports_end(const struct call *call)
{
	return !call_is_relayed(call);
}

const struct server_config *call_server(const struct call *call)
{
	return call->server;
}

enum err call_ask(struct call *call, struct call_relay *relay)
{
	relay->peer = call_peer(call);
	return call_relay(call->loop, call->server, relay);
}
