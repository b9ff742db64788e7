/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/fleet/fleet_commands.h"

#include "shim/app/cli/verb.h"
#include "shim/app/client/hub_client.h"
#include "shim/app/config/config_values.h"
#include "shim/app/fleet/etcd_store.h"
#include "shim/app/fleet/recovery_print.h"
#include "shim/app/fleet/status_print.h"
#include "shim/app/fleet/stored_rules.h"
#include "shim/app/fleet/time_zones.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "sync/fleet/commands.h"
#include "sync/fleet/recover.h"

#include <stdlib.h>
#include <uv.h>

#define WAIT_PAUSE_MS 1000

struct fleet_session {
	const struct invocation *call;
	const char *site; /* NULL: the command is about no particular site */
	struct hub_client hub;
	struct etcd_store store;
	struct rules *rules;
	struct fleet_controller *controller;
	char message[FLEET_MESSAGE_BYTES];
};

/* The controller reads `only_site`, or all sites for NULL. */
static int run_for_sites(const struct invocation *call, const char *only_site,
			 int (*run)(struct fleet_session *session))
{
	struct fleet_session session = {.call = call, .site = invocation_text(call, "--site")};
	int status = hub_client_open(&session.hub, call), minor = 0;

	if (status)
		return status;
	etcd_store_init(&session.store, session.hub.etcd);
	status = stored_rules_fetch(session.hub.etcd, &session.rules);
	if (!status)
		status = stored_version_fetch(session.hub.etcd, &minor);
	if (!status) {
		session.controller =
			fleet_controller_new(&(struct fleet_config){.store = &session.store.store,
								    .rules = session.rules,
								    .kubernetes_minor = minor,
								    .zones = time_zones_of_system(),
								    .only_site = only_site});
		status = session.controller ? run(&session)
					    : verb_cannot("out of memory", "read the fleet");
	}
	fleet_controller_free(session.controller);
	rules_free(session.rules);
	hub_client_close(&session.hub);
	return status;
}

static int run_session(const struct invocation *call, int (*run)(struct fleet_session *session))
{
	const char *site = invocation_text(call, "--site");

	return run_for_sites(call, site ? site : "", run);
}

static int fail(const struct fleet_session *session, const char *operation)
{
	const char *name = session->call->argument ? session->call->argument : "the Placements";
	const char *problem = session->store.problem[0] ? session->store.problem
			      : session->message[0]	? session->message
							: "out of memory";

	return verb_cannot(problem, "%s %s%s%s", operation, name, session->site ? " at " : "",
			   session->site ? session->site : "");
}

/* --- status ----------------------------------------------------------------------------------- */

static json_t *make_report(struct fleet_session *session)
{
	const char *name = session->call->argument;
	json_t *list, *one;

	if (invocation_has(session->call, "--replaced"))
		return fleet_report_replaced(session->controller, name, session->message);
	if (session->site)
		return fleet_report_site(session->controller, name, session->message);
	list = fleet_report_placements(session->controller, name, session->message);
	if (!list || !name)
		return list ? json_pack("{so}", "placements", list) : NULL;
	one = json_incref(json_array_get(list, 0));
	json_decref(list);
	return one;
}

/* Returns the exit status of --wait, or -1 if the command must keep waiting. */
static int outcome_of(const json_t *report)
{
	const char *state = object_json_text(report, "state");

	if (!json_is_true(json_object_get(report, "upToDate")))
		return -1;
	if (object_json_is(report, "phase", "Complete") || !strcmp(state, "Ready") ||
	    !strcmp(state, "Modified"))
		return EXIT_OK;
	if (!strcmp(state, "Failed") || !strcmp(state, "RolledBack") || !strcmp(state, "Blocked") ||
	    !strcmp(state, "Unselected") || object_json_is(report, "phase", "Deleted") ||
	    object_json_is(report, "phase", "Invalid"))
		return EXIT_FAILED;
	for (size_t i = 0; i < json_array_size(json_object_get(report, "conditions")); i++)
		if (object_json_is(json_array_get(json_object_get(report, "conditions"), i), "type",
				   "Stalled"))
			return EXIT_FAILED;
	return -1;
}

/* Replaces the report with the last one, which is NULL after a failure. */
static int wait_for_outcome(struct fleet_session *session, json_t **report)
{
	const char *timeout = invocation_text(session->call, "--timeout");
	int64_t timeout_ns = 0, start_ns = clock_now_ns(&clock_system);
	char shown[FLEET_MESSAGE_BYTES] = "";

	if (!timeout || !duration_parse(timeout, &timeout_ns))
		timeout_ns = INT64_MAX;
	while (*report && outcome_of(*report) < 0) {
		const char *message = status_message_of(*report);

		if (clock_now_ns(&clock_system) - start_ns >= timeout_ns) {
			plain_line(stderr, "kedge: stopped waiting after %s.", timeout);
			return EXIT_FAILED;
		}
		if (strcmp(shown, message) != 0)
			plain_line(stderr, "%s.", message);
		TEXT_SET(shown, message);
		json_decref(*report);
		uv_sleep(WAIT_PAUSE_MS);
		*report = make_report(session);
	}
	return outcome_of(*report);
}

static int print_report(const struct fleet_session *session, const json_t *report)
{
	struct invocation call = *session->call;
	char *text;
	int status;

	if (call.format == OUTPUT_TEXT && !invocation_has(&call, "--replaced")) {
		if (!status_print(report))
			return verb_cannot("out of memory", "print the status");
		return fflush(stdout)
			       ? verb_cannot("the output was not accepted", "print the status")
			       : EXIT_OK;
	}
	call.format = call.format == OUTPUT_TEXT ? OUTPUT_JSON : call.format;
	text = json_dumps(report, JSON_INDENT(2) | JSON_ENSURE_ASCII);
	status = text ? verb_print_json(&call, bytes_of_string(text))
		      : verb_cannot("out of memory", "print the status");
	if (!status && call.format == OUTPUT_JSON)
		putchar('\n');
	free(text);
	return status;
}

static int show_status(struct fleet_session *session)
{
	json_t *report = make_report(session);
	int outcome = invocation_has(session->call, "--wait") ? wait_for_outcome(session, &report)
							      : EXIT_OK;
	int status = report ? print_report(session, report) : fail(session, "show");

	if (!status && session->message[0] && invocation_has(session->call, "--replaced"))
		status = fail(session, "show all saved copies of");
	json_decref(report);
	return status ? status : outcome;
}

int fleet_status_run(const struct invocation *call)
{
	bool has_site = invocation_has(call, "--site"), waits = invocation_has(call, "--wait");

	if (!call->argument && (has_site || waits))
		return verb_usage_error(call, "%s needs the name of a Placement",
					has_site ? "--site" : "--wait");
	if (invocation_has(call, "--replaced") && (!has_site || waits))
		return verb_usage_error(call,
					"--replaced needs --site, and cannot be used with --wait");
	if (invocation_has(call, "--timeout") && !waits)
		return verb_usage_error(call, "--timeout needs --wait");
	return run_session(call, show_status);
}

/* --- changes ---------------------------------------------------------------------------------- */

/* Reports a successful change, which `session->message` describes. */
static int print_change(const struct fleet_session *session)
{
	json_t *report;
	int status;

	if (session->call->format == OUTPUT_TEXT) {
		plain_line(stdout, "%s.", session->message);
		return EXIT_OK;
	}
	report = json_pack("{ss* ss* ss}", "name", session->call->argument, "site", session->site,
			   "message", session->message);
	status = report ? print_report(session, report)
			: verb_cannot("out of memory", "print the result");
	json_decref(report);
	return status;
}

static int approve(struct fleet_session *session)
{
	const struct invocation *call = session->call;
	enum fleet_approval approval = invocation_has(call, "--now")	     ? APPROVE_NOW
				       : invocation_has(call, "--skip-away") ? APPROVE_SKIP_AWAY
									     : APPROVE_NEXT;

	if (!fleet_approve(session->controller, call->argument, invocation_text(call, "--revision"),
			   approval, session->message))
		return fail(session, "approve");
	return print_change(session);
}

int fleet_approve_run(const struct invocation *call)
{
	if (invocation_has(call, "--now") && invocation_has(call, "--skip-away"))
		return verb_usage_error(
			call,
			"--now cannot be used with --skip-away. Run the command once with each");
	return run_session(call, approve);
}

static int reset(struct fleet_session *session)
{
	const char *name = session->call->argument;
	bool skips_hooks = invocation_has(session->call, "--skip-hooks");

	if (!fleet_request(session->controller, name,
			   skips_hooks ? REQUEST_SKIP_HOOKS : REQUEST_RESET, session->message))
		return fail(session, "reset");
	message_set(session->message, "The objects of %s are reset when %s answers", name,
		    session->site);
	return print_change(session);
}

int fleet_reset_run(const struct invocation *call)
{
	return run_session(call, reset);
}

static int recover(struct fleet_session *session)
{
	const struct invocation *call = session->call;
	unsigned flags = (invocation_has(call, "--yes") ? RECOVER_DECIDES : 0U) |
			 (invocation_has(call, "--skip-hooks") ? RECOVER_SKIPS_HOOKS : 0U);
	json_t *report =
		fleet_recover(session->controller, call->argument, flags, session->message);
	int status = EXIT_OK;

	if (!report)
		return fail(session, "recover");
	if (call->format == OUTPUT_TEXT)
		recovery_print(report);
	else
		status = print_report(session, report);
	json_decref(report);
	return status;
}

static int hold(struct fleet_session *session)
{
	if (!fleet_hold(session->controller, session->call->argument, session->message))
		return fail(session, "hold");
	return print_change(session);
}

int fleet_recover_run(const struct invocation *call)
{
	if (!invocation_has(call, "--hold"))
		return run_for_sites(call, NULL, recover);
	if (invocation_has(call, "--yes") || invocation_has(call, "--skip-hooks"))
		return verb_usage_error(call, "--hold cannot be used with --yes or --skip-hooks");
	return run_session(call, hold);
}

static int remove_objects(struct fleet_session *session)
{
	const char *name = session->call->argument;

	if (!fleet_request(session->controller, name, REQUEST_REMOVE, session->message))
		return fail(session, "remove");
	message_set(session->message,
		    "The objects of %s are deleted when %s answers. Namespaces, "
		    "CustomResourceDefinitions, claims, volumes and the ConfigMap site stay",
		    name, session->site);
	return print_change(session);
}

int fleet_remove_run(const struct invocation *call)
{
	return run_session(call, remove_objects);
}
