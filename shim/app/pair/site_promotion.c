/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/site_promotion.h"

#include "shim/app/config/config_values.h"
#include "shim/app/runtime/program.h"
#include "shim/base/audit.h"
#include "shim/base/exit.h"
#include "shim/output/machine_report.h"
#include "shim/pair/promotion/verdict.h"
#include "sync/hub/hub.h"
#include "sync/hub/promotion_record.h"
#include "sync/hub/site_records.h"

#include <inttypes.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LIFETIME_DEFAULT "15m" /* three reports of a waiting member on a metered link */
#define LIFETIME_NS_MAX (3600 * NS_PER_SECOND)
#define RISK \
	"The loss is unknown: the hub cannot know which writes only the other machine has. They" \
	" are merged or saved to a file if that machine returns with its disk, and are lost" \
	" otherwise. If it is still running, the promotion causes a split brain."

struct site_promotion_call {
	struct sync_hub *hub;
	struct control_request request;
	struct promotion_order order;
	char id[PROMOTION_ID_BYTES];
	char user[AUDIT_USER_BYTES];
	int64_t now_ms;
	json_t *changes;
	bool is_edited;
	char refusal[PROBLEM_BYTES]; /* unless is_edited */
};

/* The record is written even after a refusal.  If another hub has just changed it, the write
 * conflicts, and the command is judged again. */
static bool edit(void *context, json_t *record, char problem[PROBLEM_BYTES])
{
	struct site_promotion_call *call = context;
	const struct promotion_edit change =
		promotion_record_begin(call->hub, call->request.site, record, call->changes);

	call->now_ms = change.now_ms;
	problem[0] = 0;
	snprintf(call->refusal, sizeof(call->refusal), "no request is open");
	call->is_edited = call->request.cancels
				  ? promotion_record_cancel(&change)
				  : promotion_record_request(&change, &call->order, call->refusal);
	return true;
}

static bool is_preview(const struct control_request *request)
{
	return request->is_dry_run || !(request->is_peer_off || request->cancels);
}

static void refuse(const struct site_promotion_call *call, const char *problem)
{
	char text[2 * PROBLEM_BYTES];

	snprintf(text, sizeof(text), "cannot %s site %s: %s.%s See `kedge doctor --site %s`",
		 call->request.cancels ? "cancel the promotion at" : "promote a member of",
		 call->request.site, problem,
		 call->is_edited ? " The change may have been stored nevertheless." : "",
		 call->request.site);
	answer_error(&call->request.to, EXIT_FAILED, text);
}

static void send_result(const struct site_promotion_call *call, const json_t *stored)
{
	const struct control_request *request = &call->request;
	const char *machine = machine_report_text(stored, "machine");
	json_int_t revision = json_integer_value(json_object_get(stored, "revision"));
	struct out out;

	out_init(&out);
	if (request->is_dry_run)
		out_format(&out, "text",
			   "Dry run: nothing was changed. The hub would ask machine %s to become "
			   "the leader at revision %lld.\n" RISK,
			   machine, revision);
	else if (!request->cancels)
		out_format(&out, "text",
			   "The hub asks machine %s to become the leader at revision %lld. `kedge "
			   "doctor --site %s` shows the outcome.\n" RISK,
			   machine, revision, request->site);
	if (!request->is_dry_run)
		promotion_record_put(stored, call->now_ms, request->to.form, &out);
	if (request->to.form == OUT_JSON && !request->cancels) {
		out_format(&out, "machine", "%s", machine);
		out_number(&out, "revision", revision);
		out_format(&out, "may-lose", RISK);
		out_truth(&out, "dry-run", request->is_dry_run);
	}
	answer_out(&request->to, EXIT_OK, &out);
}

static void done(void *context, const char *problem)
{
	struct site_promotion_call *call = context;
	const struct control_request *request = &call->request;
	const json_t *stored = json_array_get(call->changes, json_array_size(call->changes) - 1);

	if (!problem && !is_preview(request))
		promotion_record_audit(request->site, call->changes);
	if (problem || !call->is_edited)
		refuse(call, problem ? problem : call->refusal);
	else if (is_preview(request) && !request->is_dry_run)
		answer_error(&request->to, EXIT_USAGE,
			     "the promotion needs your confirmation. " RISK
			     " Make sure that the other machine is off, then repeat the command "
			     "with --peer-is-off");
	else if (request->cancels && strcmp(machine_report_text(stored, "phase"), "canceled") != 0)
		answer_error(&request->to, EXIT_FAILED,
			     "cannot cancel the promotion: the request was already delivered, and "
			     "may run. The hub does not send it again");
	else
		send_result(call, stored);
	json_decref(call->changes);
	free(call);
}

static void preview(struct site_promotion_call *call)
{
	json_t *copy = json_deep_copy(site_records_get(call->hub, call->request.site));
	char problem[PROBLEM_BYTES] = "this hub cannot read its etcd";

	done(call, site_records_are_known(call->hub) && edit(call, copy, problem) ? NULL : problem);
	json_decref(copy);
}

static const char *find_mistake(struct program *program, const struct control_request *request,
				int64_t *lifetime_ns)
{
	if (!program->config.sync_listen[0])
		return "--site works only at a hub. To promote this member, omit it";
	if (!request->site || !fleet_find(sync_daemon_fleet(program->sync), request->site))
		return "cannot find the site. `kedge site list` shows the sites of this hub";
	if (request->cancels && (request->is_peer_off || request->is_dry_run || request->lifetime))
		return "--cancel takes no other flag than --site";
	if (!duration_parse(request->lifetime ? request->lifetime : LIFETIME_DEFAULT,
			    lifetime_ns) ||
	    *lifetime_ns < NS_PER_SECOND || *lifetime_ns > LIFETIME_NS_MAX)
		return "--valid must be a duration from 1s to 1h";
	return NULL;
}

void site_promotion_answer(struct program *program, const struct control_request *request)
{
	const struct control_peer caller = control_peer(request->to.call);
	int64_t lifetime_ns = 0;
	const char *mistake = find_mistake(program, request, &lifetime_ns);
	struct site_promotion_call *call = mistake ? NULL : calloc(1, sizeof(*call));
	uint64_t id;

	if (!call) {
		answer_error(&request->to, mistake ? EXIT_USAGE : EXIT_FAILED,
			     mistake ? mistake : "out of memory");
		return;
	}
	call->hub = sync_daemon_hub(program->sync);
	call->request = *request;
	call->order = (struct promotion_order){call->id, call->user, lifetime_ns / NS_PER_MS};
	call->changes = json_array();
	if (!call->changes || RAND_bytes((uint8_t *)&id, sizeof(id)) != 1) {
		done(call, "out of memory");
		return;
	}
	snprintf(call->id, sizeof(call->id), "%016" PRIx64, id);
	audit_user(caller.uid, caller.pid, call->user);
	if (is_preview(request))
		preview(call);
	else
		site_records_update(call->hub, request->site,
				    &(struct site_record_update){edit, done, call});
}
