/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/way.h"

#include "api/reader.h"
#include "shim/rpc/watch.h"

bool way_is_serializable(struct bytes message)
{
	struct reader reader = reader_of(message);
	bool is_serializable = false;
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == 7 && field.type == FIELD_VARINT)
			is_serializable = field.value;
	return is_serializable || reader.malformed;
}

/* See client_wait.h.  The watch hub holds back events itself, so streams stay open.  A client gives
 * up a lease that it cannot renew, and an operator must be able to log in and clear an alarm. */
static bool waits_for_merge(const struct call *call)
{
	const struct rpc_route *route = call_method(call)->about;

	return route->run != watch_message && route->run != lease_keep_alive &&
	       route->run != auth_authenticate && route->run != maintenance_alarm;
}

enum way way_choose(struct call *call, enum rpc_answers answers)
{
	const struct rpc_server *server = rpc_of(call);
	const struct lead_port *lead = &server->config.lead;
	enum lead who;

	if (answers == ANSWERS_THIS)
		return WAY_RUN;
	if (client_wait_is_on(server->config.store) && waits_for_merge(call))
		return WAY_HOLD;
	who = lead->who ? lead->who(lead->context) : LEAD_ALONE;
	if (answers == ANSWERS_SHOWN)
		return who == LEAD_UNSURE ? WAY_HOLD : WAY_RUN;
	if (who >= LEAD_NOBODY || (answers == ANSWERS_LEVEL && server->is_hanging))
		return WAY_HOLD;
	if (who == LEAD_THERE && answers != ANSWERS_LEVEL)
		return WAY_FORWARD;
	return who == LEAD_ALONE || answers == ANSWERS_WRITE ? WAY_RUN : WAY_ASK;
}
