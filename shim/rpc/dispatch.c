/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/dispatch.h"

#include "shim/rpc/audit_client.h"
#include "shim/rpc/loopback_client.h"

/* As in etcd, a malformed request is refused before its sender is checked. */
void dispatch_run(struct call *call, struct bytes message)
{
	const struct rpc_route *route = call_method(call)->about;
	bool is_write = route->answers == ANSWERS_WRITE;
	enum err e;

	if (is_write && !audit_client_begin(call, message))
		return;
	if (route->needs != NEEDS_HANDLER && !rpc_take_numbers(call, message, NULL, 0))
		return;
	/* A follower forwards its own revocation of a waiter's lease without a user. */
	e = route->needs == NEEDS_USER && loopback_is_from_server(call)
		    ? ERR_OK
		    : principal_check(call, route->needs);
	if (e) {
		call_fail(call, e);
		return;
	}
	route->run(call, message);
	if (!is_write && !call_is_ended(call))
		open_access_track(call, message);
}

void dispatch_refuse(struct call *call, struct bytes message, enum err e)
{
	if (audit_client_begin(call, message))
		call_fail(call, e);
}
