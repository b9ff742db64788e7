/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/site_findings.h"

#include "shim/app/runtime/program.h"
#include "shim/app/status/status_sites.h"
#include "shim/base/exit.h"
#include "sync/hub/hub.h"
#include "sync/hub/promotion_record.h"
#include "sync/hub/site_problems.h"
#include "sync/service/service.h"

static void put_site(struct out *out, const struct sync_hub *hub, const struct enrol_site *listed)
{
	const struct fleet_site *site = fleet_find(hub->fleet, listed->name);

	out_format(out, "site", "%s", listed->name);
	out_truth(out, "joined", listed->state == SITE_JOINED);
	out_truth(out, "connected", site && (site->is_linked || site->is_linked_elsewhere));
	out_truth(out, "paused", site && !strcmp(fleet_status_of(site), "paused"));
	if (site)
		site_problems_put(hub->fleet, site, "problems", out);
	else
		out_json(out, "problems", json_array());
	status_machines_put(hub, listed->name, out);
}

void site_findings_answer(struct program *program, const struct control_request *request)
{
	const struct sync_hub *hub = sync_daemon_hub(program->sync);
	const char *name = request->site ? request->site : "";
	char problem[PROBLEM_BYTES];
	struct enrol_site listed;
	struct out out;

	if (!hub->daemon->hub) {
		answer_error(
			&request->to, EXIT_USAGE,
			"this server is not a hub. At a site, run `kedge doctor` without --site");
	} else if (!enrol_hub_find(hub->daemon->hub, name, &listed) ||
		   listed.state == SITE_REMOVED) {
		snprintf(problem, sizeof(problem),
			 "cannot find site %.100s. `kedge site list` shows the sites of this hub",
			 name);
		answer_error(&request->to, EXIT_USAGE, problem);
	} else {
		out_init(&out);
		put_site(&out, hub, &listed);
		promotion_record_put(json_object_get(site_records_get(hub, name), "promotion"),
				     clock_system.wall_ms(NULL), request->to.form, &out);
		answer_out(&request->to, EXIT_OK, &out);
	}
}
