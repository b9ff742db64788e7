/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/promotion_relay.h"

#include "shim/app/runtime/control.h"
#include "shim/output/machine_report.h"

#include <stdlib.h>

#define VALID_S_MAX 3600

/* The server has written the verdict to its audit trail. */
static bool discard(void *context, int exit_status, struct bytes part)
{
	(void)context;
	(void)exit_status;
	(void)part;
	return true;
}

/* The hub has computed "valid-s" after the findings were recorded.  Counting from their time can
 * therefore only shorten the request's life, however long the answer was under way. */
void promotion_relay(const json_t *recorded, const json_t *answer)
{
	json_int_t recorded_s = json_integer_value(json_object_get(recorded, "uptime-s")), valid_s;
	const char *id, *state, *user;
	json_t *request;
	char *text;

	if (json_unpack(json_object_get(answer, "promotion"), "{ss ss ss sI}", "id", &id, "state",
			&state, "user", &user, "valid-s", &valid_s) ||
	    valid_s < 0 || valid_s > VALID_S_MAX)
		return;
	request = json_pack("{ss ss ss sI}", "id", id, "state", state, "user", user, "deadline-s",
			    recorded_s + valid_s);
	text = json_dumps(request, JSON_COMPACT);
	if (text)
		control_request(machine_report_text(recorded, "control-socket"),
				(const char *const[]){"pair", "hub-promote", text}, 3, discard,
				NULL);
	free(text);
	json_decref(request);
}
