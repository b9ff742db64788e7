/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/fleet_commands.h"

#include "shim/app/cli/verb.h"
#include "shim/app/config/config_values.h"
#include "shim/base/exit.h"
#include "shim/base/plain.h"
#include "sync/fleet/commands.h"
#include "sync/fleet/service/command_kubectl.h"
#include "sync/fleet/service/recovery_print.h"
#include "sync/fleet/service/status_print.h"
#include "sync/twin/client/hub_client.h"

#include <stdlib.h>
#include <sys/param.h>
#include <uv.h>

#define WAIT_PAUSE_MS 1000
#define WAIT_OUTAGE_MS 180000 /* enough for the restart of a fleet server */

struct fleet_command {
	const struct invocation *call;
	struct hub_client hub; /* not open if the command goes through the fleet API server */
	struct command_result result;
};

static int open_connection(struct fleet_command *command)
{
	static const char *const direct[] = {"--endpoints", "--config-file", "--cacert",  "--cert",
					     "--key",	    "--user",	     "--password"};
	const struct invocation *call = command->call;

	if (!invocation_has(call, "--kubeconfig") && !invocation_has(call, "--context"))
		return hub_client_open(&command->hub, call);
	for (size_t i = 0; i < sizeof(direct) / sizeof(*direct); i++)
		if (invocation_has(call, direct[i]))
			return verb_usage_error(call,
						"%s cannot be used with --kubeconfig or --context",
						direct[i]);
	return EXIT_OK;
}

static void execute(struct fleet_command *command, int64_t outage_ms)
{
	json_decref(command->result.report);
	command->result = command->hub.etcd
				  ? command_execute(command->hub.etcd, command->call, NULL)
				  : command_kubectl(command->call, outage_ms);
}

static int fail(const struct fleet_command *command, const char *operation)
{
	const char *name = command->call->argument ? command->call->argument : "the Placements";
	const char *site = invocation_text(command->call, "--site");

	return verb_cannot(command->result.problem, "%s %s%s%s", operation, name,
			   site ? " at " : "", site ? site : "");
}

static int run(const struct invocation *call, const char *operation,
	       int (*show)(struct fleet_command *command))
{
	struct fleet_command command = {.call = call};
	int status = open_connection(&command);

	if (status)
		return status;
	execute(&command, 0);
	status = command.result.report ? show(&command) : fail(&command, operation);
	json_decref(command.result.report);
	hub_client_close(&command.hub);
	return status;
}

/* --- status ----------------------------------------------------------------------------------- */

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
static int wait_for_outcome(struct fleet_command *command)
{
	const char *timeout = invocation_text(command->call, "--timeout");
	int64_t timeout_ns = 0, start_ns = clock_now_ns(&clock_system);
	char shown[FLEET_MESSAGE_BYTES] = "";

	if (!timeout || !duration_parse(timeout, &timeout_ns))
		timeout_ns = INT64_MAX;
	while (command->result.report && outcome_of(command->result.report) < 0) {
		const char *message = status_message_of(command->result.report);
		int64_t left_ns = timeout_ns - (clock_now_ns(&clock_system) - start_ns);

		if (left_ns <= 0) {
			plain_line(stderr, "kedge: stopped waiting after %s.", timeout);
			return EXIT_FAILED;
		}
		if (strcmp(shown, message) != 0)
			plain_line(stderr, "%s.", message);
		TEXT_SET(shown, message);
		uv_sleep(WAIT_PAUSE_MS);
		execute(command, MIN(left_ns / NS_PER_MS + 1, WAIT_OUTAGE_MS));
	}
	return outcome_of(command->result.report);
}

static int print_report(const struct fleet_command *command)
{
	const json_t *report = command->result.report;
	struct invocation call = *command->call;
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

static int show_status(struct fleet_command *command)
{
	int outcome = invocation_has(command->call, "--wait") ? wait_for_outcome(command) : EXIT_OK;
	int status = command->result.report ? print_report(command) : fail(command, "show");

	if (!status && command->result.problem[0])
		status = fail(command, "show all saved copies of");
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
	return run(call, "show", show_status);
}

/* --- changes ---------------------------------------------------------------------------------- */

static int show_change(struct fleet_command *command)
{
	if (command->call->format != OUTPUT_TEXT)
		return print_report(command);
	plain_line(stdout, "%s.", object_json_text(command->result.report, "message"));
	return EXIT_OK;
}

int fleet_approve_run(const struct invocation *call)
{
	if (invocation_has(call, "--now") && invocation_has(call, "--skip-away"))
		return verb_usage_error(
			call,
			"--now cannot be used with --skip-away. Run the command once with each");
	return run(call, "approve", show_change);
}

int fleet_reset_run(const struct invocation *call)
{
	return run(call, "reset", show_change);
}

static int show_recovery(struct fleet_command *command)
{
	if (command->call->format != OUTPUT_TEXT)
		return print_report(command);
	recovery_print(command->result.report);
	return EXIT_OK;
}

int fleet_recover_run(const struct invocation *call)
{
	if (!invocation_has(call, "--hold"))
		return run(call, "recover", show_recovery);
	if (invocation_has(call, "--yes") || invocation_has(call, "--skip-hooks"))
		return verb_usage_error(call, "--hold cannot be used with --yes or --skip-hooks");
	return run(call, "hold", show_change);
}

int fleet_remove_run(const struct invocation *call)
{
	return run(call, "remove", show_change);
}
