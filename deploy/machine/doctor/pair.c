/* SPDX-License-Identifier: Apache-2.0 */
/* pair.c - whether the members of a pair are in sync, and the state file of a stopped member. */
#include "deploy/machine/doctor/pair.h"

#include <string.h>

#include "shim/pair/state.h"
#include "sync/core/object/object_json.h"

void doctor_pair(struct doctor *doctor, const json_t *status)
{
	const json_t *pair = json_object_get(status, "pair-status");

	if (!strcmp(object_json_text(pair, "replication"), "in sync"))
		findings_say(doctor->findings, FINDING_OK, "pair", NULL,
			     "the members are in sync (role of this member: %s)",
			     object_json_text(pair, "state"));
}

void doctor_pair_state(struct doctor *doctor)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct pair_state state;
	enum err e = pair_state_open(doctor->config->data_dir, &state, problem);

	if (!e)
		pair_state_close(&state);
	if (e == ERR_DAMAGED)
		findings_say(doctor->findings, FINDING_WRONG, "pair", PAIR_STATE_LOST_REMEDY,
			     "%s/pair/state " PAIR_STATE_LOST_CAUSE, doctor->config->data_dir);
}
