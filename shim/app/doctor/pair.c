/* SPDX-License-Identifier: Apache-2.0 */
/* pair.c - the conditions that a running member of a pair reports. */
#include "shim/app/doctor/pair.h"

#include <string.h>

#include "shim/pair/state.h"
#include "sync/object/object_json.h"

/* Release 0.3.0 reports only the role, in these words. */
static void check_old_server(struct doctor *doctor, const char *role)
{
	if (!strcmp(role, "leads the pair") || !strcmp(role, "follows the other box"))
		findings_say(doctor->findings, FINDING_OK, "pair", NULL, "the members are in sync");
	else
		findings_say(doctor->findings, FINDING_WRONG, "pair",
			     "run kedge pair status on both members",
			     "the members are not in sync");
}

/* A warning of the pair is an error here, so that the exit status shows a degraded pair. */
void doctor_pair(struct doctor *doctor, const json_t *status)
{
	const json_t *pair = json_object_get(status, "pair-status"), *condition;
	size_t i;

	if (!pair && json_object_get(status, "pair"))
		check_old_server(doctor, object_json_text(status, "pair"));
	if (!strcmp(object_json_text(pair, "replication"), "in sync"))
		findings_say(doctor->findings, FINDING_OK, "pair", NULL,
			     "the members are in sync (role of this member: %s)",
			     object_json_text(pair, "state"));
	json_array_foreach(json_object_get(pair, "conditions"), i, condition)
	{
		bool is_notice = !strcmp(object_json_text(condition, "severity"), "info");

		findings_say(doctor->findings, is_notice ? FINDING_OK : FINDING_WRONG, "pair",
			     object_json_text(condition, "do"), "%s",
			     object_json_text(condition, "says"));
	}
}

/* The first sentence of the message is the cause, and the rest is the remedy. */
void doctor_pair_state(struct doctor *doctor)
{
	char problem[PAIR_PROBLEM_BYTES];
	struct pair_state state;
	enum err e = pair_state_open(doctor->config->data_dir, &state, problem);
	const char *end = e == ERR_DAMAGED ? strstr(problem, ". ") : NULL;

	if (!e)
		pair_state_close(&state);
	if (end)
		findings_say(doctor->findings, FINDING_WRONG, "pair", end + 2, "%.*s",
			     (int)(end - problem), problem);
}
