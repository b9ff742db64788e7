/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upgrade/status.h"

#include "deploy/machine/doctor/public_text.h"
#include "shim/base/plain.h"
#include "sync/core/object/object_json.h"
#include "sync/kube/upgrade_definition.h"

#include <string.h>

#define LINE_BYTES_MAX 8192 /* before it is shortened */
#define QUOTE_BYTES 200

/* The conditions repeat the report with the highest weight.  Up to WEIGHT_NEWER, they are ready. */
enum report_weight {
	WEIGHT_DONE,
	WEIGHT_NEWER,
	WEIGHT_FOLLOWS,
	WEIGHT_WINDOW,
	WEIGHT_WAITS,
	WEIGHT_ACTIVE,
	WEIGHT_STALLED,
};

static enum report_weight weigh(const struct upgrade_report *report)
{
	if (report->is_stalled)
		return WEIGHT_STALLED;
	if (upgrade_step_named(report->step))
		return WEIGHT_ACTIVE;
	if (!strcmp(report->step, "done"))
		return report->message[0] ? WEIGHT_NEWER : WEIGHT_DONE;
	if (!strcmp(report->reason, UPGRADE_WAITS_FOR_WINDOW))
		return WEIGHT_WINDOW;
	return strcmp(report->reason, REASON_WAITS_FOR_PEER) ? WEIGHT_WAITS : WEIGHT_FOLLOWS;
}

/* The result of an earlier request says nothing about this one. */
static void drop_outdated(struct upgrade_report *report, const char *request)
{
	if (!strcmp(report->request, request) ||
	    upgrade_step_named(report->step) > UPGRADE_SNAPSHOT)
		return;
	report->is_stalled = false;
	UPGRADE_SET(report->step, "waiting");
	UPGRADE_SET(report->reason, REASON_WAITS_FOR_PEER);
	UPGRADE_SET(report->message,
		    "The machine has not reported. It must be running, and allow upgrades.");
}

static json_t *condition(const char *type, bool holds, const struct upgrade_report *report)
{
	const char *name = report->name[0] ? report->name : "the other member";
	json_t *message;

	if (report->message[0])
		message = json_sprintf("%s: %s", name, report->message);
	else if (weigh(report) == WEIGHT_DONE)
		message = json_string("All machines run the version.");
	else
		message =
			json_sprintf("%s: The upgrade is at the step \"%s\".", name, report->step);
	return json_pack("{ss ss ss so}", "type", type, "status", holds ? "True" : "False",
			 "reason", report->reason, "message", message);
}

/* Two releases must not keep replacing each other's wording or additional fields. */
static bool is_current(const json_t *old, const json_t *status)
{
	static const char *const lists[][5] = {{"nodes", "name", "version", "step", "message"},
					       {"conditions", "type", "status", "reason"}};
	bool is_same = object_json_is(status, "turn", object_json_text(old, "turn")) &&
		       object_json_integer(old, "observedGeneration") ==
			       object_json_integer(status, "observedGeneration");

	for (size_t list = 0; list < 2; list++) {
		const json_t *before = json_object_get(old, lists[list][0]);
		const json_t *after = json_object_get(status, lists[list][0]);

		is_same &= json_array_size(before) == json_array_size(after);
		for (size_t i = 0; i < json_array_size(after); i++)
			for (size_t field = 1; field < 5 && lists[list][field]; field++)
				is_same &=
					object_json_is(json_array_get(after, i), lists[list][field],
						       object_json_text(json_array_get(before, i),
									lists[list][field]));
	}
	return is_same;
}

json_t *upgrade_status(const json_t *object, const struct upgrade_facts *facts,
		       const struct upgrade_report *own)
{
	struct upgrade_report reports[2] = {facts->peer, facts->peer}, *decisive = reports;
	json_t *nodes = json_array(), *status;
	const char *turn = facts->turn == TURN_OF_PEER ? facts->peer.name : "";

	if (facts->turn == TURN_MINE && upgrade_step_named(own->step))
		turn = own->name;
	reports[facts->server.is_second] = *own;
	for (struct upgrade_report *at = reports; at <= reports + facts->server.is_pair; at++) {
		drop_outdated(at, facts->request);
		if (weigh(at) > weigh(decisive))
			decisive = at;
		if (at->name[0])
			json_array_append_new(nodes, json_pack("{ss ss ss ss}", "name", at->name,
							       "version", at->version, "step",
							       at->step, "message", at->message));
	}
	status = json_pack("{sI ss so s[oo]}", "observedGeneration",
			   (json_int_t)object_json_integer(object, "metadata.generation"), "turn",
			   turn, "nodes", nodes, "conditions",
			   condition("Ready", weigh(decisive) <= WEIGHT_NEWER, decisive),
			   condition("Stalled", decisive->is_stalled, decisive));
	if (!is_current(json_object_get(object, "status"), status))
		return status;
	json_decref(status);
	return NULL;
}

/* A line of the server's log ends with JSON, which public_text() would remove with the cause. */
static void unwrap_fields(char line[LINE_BYTES_MAX])
{
	char *start = strstr(line, "{\"");
	json_t *fields = start ? json_loads(start, 0, NULL) : NULL;

	if (fields)
		snprintf(start, LINE_BYTES_MAX - (size_t)(start - line), "%s %s %s",
			 object_json_text(fields, "msg"), object_json_text(fields, "error"),
			 object_json_text(fields, "why"));
	json_decref(fields);
	for (char *at = line; (at = strpbrk(at, "\t\r"));)
		*at = ' ';
}

void upgrade_quote(char message[UPGRADE_TEXT_BYTES], const char *output, int lines_max)
{
	const char *at = output + strlen(output);

	while (at > output && (at[-1] != '\n' || !*at || --lines_max))
		at--;
	for (size_t size; *(at += strspn(at, "\n")); at += size) {
		char line[LINE_BYTES_MAX], public[PUBLIC_TEXT_BYTES];
		const size_t used = strlen(message);
		struct bytes text;

		if (used + 1 + QUOTE_BYTES > UPGRADE_TEXT_BYTES)
			return;
		size = strcspn(at, "\n");
		snprintf(line, sizeof(line), "%.*s", (int)size, at);
		unwrap_fields(line);
		text = bytes_of_string(public_text(line, "", public));
		message[used] = '\n';
		plain_copy(message + used + 1, QUOTE_BYTES, PLAIN_TEXT, &text);
	}
}
