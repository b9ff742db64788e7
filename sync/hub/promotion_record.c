/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/promotion_record.h"

#include "shim/base/audit.h"
#include "shim/output/machine_report.h"
#include "shim/pair/promotion/verdict.h"
#include "sync/hub/hub.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DATE_SKEW_MS 60000 /* between the hubs on one etcd */
#define DELIVERY_S 120	   /* The checks of the hub are outdated after this time. */
/* A machine counts as running for this long after a report.  A machine that waits or has a critical
 * finding repeats its report every five minutes, and must have missed a repetition. */
#define RUNNING_MS 90000
#define RUNNING_WITH_FAULT_MS 420000
#define VERDICT_BYTES_MAX 32

static const char *text(const json_t *object, const char *name)
{
	return machine_report_text(object, name);
}

static json_int_t number(const json_t *object, const char *name)
{
	return json_integer_value(json_object_get(object, name));
}

static bool has(const json_t *object, const char *name, const char *value)
{
	return !strcmp(text(object, name), value);
}

static bool agree(const json_t *a, const json_t *b, const char *name)
{
	return has(a, name, text(b, name));
}

struct promotion_edit promotion_record_begin(const struct sync_hub *hub, const char *site,
					     json_t *record, json_t *changes)
{
	const struct fleet_site *known = fleet_find(hub->fleet, site);

	json_array_clear(changes);
	return (struct promotion_edit){
		.record = record,
		.now_ms = clock_system.wall_ms(clock_system.context),
		.is_connected = known && (known->is_linked || known->is_linked_elsewhere),
		.changes = changes,
	};
}

/* --- phases ----------------------------------------------------------------------------------- */

static bool is_open(const json_t *request)
{
	return has(request, "phase", "pending") || has(request, "phase", "delivered");
}

static bool set_phase(const struct promotion_edit *edit, const char *phase, const char *reason)
{
	json_t *request = json_object_get(edit->record, "promotion");

	if (json_object_update_new(request,
				   json_pack("{ss ss*}", "phase", phase, "reason", reason)))
		return false;
	json_array_append_new(edit->changes, json_copy(request));
	return true;
}

/* Only the member knows what has become of a request that was delivered. */
static void withdraw(const struct promotion_edit *edit, const char *phase, const char *reason)
{
	if (has(json_object_get(edit->record, "promotion"), "phase", "pending"))
		set_phase(edit, phase, reason);
	else
		set_phase(edit, "unknown", NULL);
}

/* A request also expires if the hub's date is set back, which would otherwise extend it. */
static bool is_overdue(const json_t *request, int64_t now_ms)
{
	return is_open(request) && (now_ms >= number(request, "expires-ms") ||
				    now_ms + DATE_SKEW_MS < number(request, "requested-ms"));
}

/* Returns the request if it is still open afterwards. */
static const json_t *expire(const struct promotion_edit *edit)
{
	const json_t *request = json_object_get(edit->record, "promotion");

	if (!is_overdue(request, edit->now_ms))
		return is_open(request) ? request : NULL;
	withdraw(edit, "expired", NULL);
	return NULL;
}

/* --- what the hub knows about the members ----------------------------------------------------- */

static bool is_running(const json_t *report, int64_t now_ms)
{
	bool has_fault = json_object_get(report, "waiting") ||
			 machine_report_findings_mask(report, SEVERITY_CRITICAL);

	return llabs(now_ms - number(report, "received-ms")) <
	       (has_fault ? RUNNING_WITH_FAULT_MS : RUNNING_MS);
}

static const json_t *find_waiting(const struct promotion_edit *edit)
{
	const json_t *machines = json_object_get(edit->record, "machines"), *newest = NULL;

	for (size_t i = 0; i < json_array_size(machines); i++) {
		const json_t *report = json_array_get(machines, i);

		if (promotion_is_id(text(json_object_get(report, "waiting"), "state")) &&
		    is_running(report, edit->now_ms) &&
		    number(report, "received-ms") >= number(newest, "received-ms"))
			newest = report;
	}
	return newest;
}

static bool is_peer_running(const struct promotion_edit *edit, const json_t *report)
{
	const json_t *machines = json_object_get(edit->record, "machines");

	for (size_t i = 0; i < json_array_size(machines); i++) {
		const json_t *other = json_array_get(machines, i);

		if (!agree(other, report, "machine-id") && is_running(other, edit->now_ms))
			return true;
	}
	return edit->is_connected;
}

/* A machine cannot notice by itself that its whole disk is an old image, or that it was replaced
 * while it was off. */
static void note_epoch(json_t *record, const json_t *serving)
{
	if (!promotion_is_id(text(serving, "pair")) ||
	    !(has(serving, "member", "first") || has(serving, "member", "second")))
		return;
	if (!json_is_object(json_object_get(record, "pair-epochs")))
		json_object_set_new(record, "pair-epochs", json_object());
	json_object_set_new(json_object_get(record, "pair-epochs"), text(serving, "member"),
			    json_pack("{ss sI}", "pair", text(serving, "pair"), "epoch",
				      number(serving, "epoch")));
}

/* The site has chosen the text, which the hub stores and prints. */
static const char *verdict_of(const json_t *object)
{
	const char *verdict = text(object, "verdict");
	size_t size = strspn(verdict, "abcdefghijklmnopqrstuvwxyz-");

	return size && size <= VERDICT_BYTES_MAX && !verdict[size] ? verdict : "invalid";
}

static bool is_granted(const json_t *object)
{
	return has(object, "verdict", promotion_verdict_name(PROMOTION_GRANTED));
}

/* Returns the name of a verdict, or NULL if the member of this report may get a request. */
static const char *find_obstacle(const struct promotion_edit *edit, const json_t *report)
{
	const json_t *waiting = json_object_get(report, "waiting");
	const json_t *served = json_object_get(json_object_get(edit->record, "pair-epochs"),
					       text(waiting, "member"));

	if (!is_granted(waiting))
		return verdict_of(waiting);
	if (served &&
	    (!agree(served, waiting, "pair") || number(served, "epoch") > number(waiting, "epoch")))
		return promotion_verdict_name(PROMOTION_OUTDATED_COPY);
	if (is_peer_running(edit, report))
		return promotion_verdict_name(PROMOTION_PEER_REACHES_HUB);
	return NULL;
}

/* --- an operator's commands ------------------------------------------------------------------- */

static bool refuse(char problem[PROBLEM_BYTES], const char *reason)
{
	snprintf(problem, PROBLEM_BYTES, "%s", reason);
	return false;
}

bool promotion_record_request(const struct promotion_edit *edit,
			      const struct promotion_order *order, char problem[PROBLEM_BYTES])
{
	const json_t *report = find_waiting(edit), *waiting = json_object_get(report, "waiting");
	const char *obstacle = find_obstacle(edit, report);
	json_t *request;

	if (expire(edit))
		return refuse(problem, "an earlier request is still open. Wait for its outcome, or "
				       "withdraw it with --cancel");
	if (!report)
		return refuse(
			problem,
			"no machine of the site has recently reported that it waits for its peer");
	if (obstacle)
		return refuse(problem, promotion_verdict_explain(obstacle));
	request = json_pack("{ss ss ss ss ss sI sI sI sI}", "id", order->id, "user", order->user,
			    "machine", text(report, "machine"), "machine-id",
			    text(report, "machine-id"), "state", text(waiting, "state"), "epoch",
			    number(waiting, "epoch"), "revision", number(waiting, "revision"),
			    "requested-ms", (json_int_t)edit->now_ms, "expires-ms",
			    (json_int_t)edit->now_ms + order->lifetime_ms);
	if (json_object_set_new(edit->record, "promotion", request) ||
	    !set_phase(edit, "pending", NULL))
		return refuse(problem, "out of memory");
	return true;
}

bool promotion_record_cancel(const struct promotion_edit *edit)
{
	if (!expire(edit))
		return false;
	withdraw(edit, "canceled", NULL);
	return true;
}

/* --- a machine's report ----------------------------------------------------------------------- */

static void note_outcome(const struct promotion_edit *edit, const json_t *report)
{
	const json_t *request = json_object_get(edit->record, "promotion");
	const json_t *outcome = json_object_get(report, "promotion");

	if (!agree(request, outcome, "id") || !agree(request, report, "machine-id") ||
	    !(has(request, "phase", "delivered") || has(request, "phase", "unknown")))
		return;
	if (is_granted(outcome))
		set_phase(edit, "promoted", NULL);
	else
		set_phase(edit, "refused", verdict_of(outcome));
}

/* The delivery is repeated until the outcome arrives, because an answer can get lost. */
static void deliver(const struct promotion_edit *edit, const json_t *request, json_t *answer)
{
	json_int_t left_s = (number(request, "expires-ms") - edit->now_ms) / MS_PER_SECOND;

	if (has(request, "phase", "delivered") || set_phase(edit, "delivered", NULL))
		json_object_set_new(answer, "promotion",
				    json_pack("{ss ss ss sI}", "id", text(request, "id"), "state",
					      text(request, "state"), "user", text(request, "user"),
					      "valid-s",
					      left_s < DELIVERY_S ? left_s : DELIVERY_S));
}

void promotion_record_receive(const struct promotion_edit *edit, const json_t *report,
			      json_t *answer)
{
	const json_t *request;
	const char *obstacle;

	note_epoch(edit->record, json_object_get(report, "promotion"));
	note_outcome(edit, report);
	request = expire(edit);
	if (!request)
		return;
	if (!agree(request, report, "machine-id"))
		obstacle = promotion_verdict_name(PROMOTION_PEER_REACHES_HUB);
	else if (!agree(request, json_object_get(report, "waiting"), "state"))
		obstacle = promotion_verdict_name(PROMOTION_STATE_CHANGED);
	else
		obstacle = find_obstacle(edit, report);
	if (obstacle)
		withdraw(edit, "refused", obstacle);
	else
		deliver(edit, request, answer);
}

/* --- output ----------------------------------------------------------------------------------- */

void promotion_record_audit(const char *site, const json_t *changes)
{
	for (size_t i = 0; i < json_array_size(changes); i++) {
		const json_t *request = json_array_get(changes, i);
		char detail[256];
		struct audit_entry entry = {.verb = "hub promote",
					    .object = bytes_of_string(site),
					    .user = text(request, "user"),
					    .detail = detail};

		if (has(request, "phase", "pending"))
			entry.verb = "hub promote request";
		else if (has(request, "phase", "delivered"))
			entry.verb = "hub promote delivery";
		else if (!has(request, "phase", "promoted"))
			entry.result = text(request,
					    has(request, "phase", "refused") ? "reason" : "phase");
		snprintf(detail, sizeof(detail),
			 "ID %s, state %s, machine %s at epoch %lld and revision %lld",
			 text(request, "id"), text(request, "state"), text(request, "machine"),
			 number(request, "epoch"), number(request, "revision"));
		audit_put(&entry);
	}
}

static const char *explain(const json_t *request, const char *phase)
{
	static const char *const meanings[][2] = {
		{"pending", "the member receives the request with its next report"},
		{"delivered", "the member has not reported the outcome yet"},
		{"promoted", "the member became the leader"},
		{"expired", "the request was not delivered in time, and has not run"},
		{"canceled", "the request has not run"},
		{"unknown", "the request was delivered and may have run, but the member has "
			    "reported no outcome. Check whether it still waits"},
	};

	for (size_t i = 0; i < sizeof(meanings) / sizeof(*meanings); i++)
		if (!strcmp(phase, meanings[i][0]))
			return meanings[i][1];
	return promotion_verdict_explain(text(request, "reason"));
}

void promotion_record_put(const json_t *request, int64_t now_ms, enum out_form form,
			  struct out *out)
{
	const char *phase = text(request, "phase");

	if (!request)
		return;
	if (is_overdue(request, now_ms))
		phase = has(request, "phase", "pending") ? "expired" : "unknown";
	out_begin(out, "promotion");
	out_format(out, "id", "%s", text(request, "id"));
	out_format(out, "machine", "%s", text(request, "machine"));
	out_time(out, "requested", number(request, "requested-ms"));
	out_time(out, "expires", number(request, "expires-ms"));
	if (form == OUT_TEXT) {
		out_format(out, "phase", "%s: %s.", phase, explain(request, phase));
	} else {
		out_format(out, "phase", "%s", phase);
		out_format(out, "reason", "%s", text(request, "reason"));
		out_format(out, "says", "%s", explain(request, phase));
	}
	out_end(out);
}
