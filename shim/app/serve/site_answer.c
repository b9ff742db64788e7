/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/site_answer.h"

#include "shim/app/runtime/program.h"
#include "shim/base/exit.h"
#include "shim/base/plural.h"
#include "sync/hub/namespace_preview.h"
#include "sync/hub/purge.h"
#include "sync/hub/recovery.h"

#include <stdio.h>
#include <stdlib.h>

#define TEXT_BYTES 1024

struct site_command {
	struct answer_to to;
	/* A name that is too long is still invalid when truncated. */
	char name[ENROL_NAME_BYTES_MAX + 2];
	bool is_dry_run;
};

static void send_purged(const struct site_command *command, const struct purge_counts *counts)
{
	struct out out;

	out_init(&out);
	if (command->to.form == OUT_JSON) {
		out_format(&out, "name", "%s", command->name);
		out_truth(&out, "dry-run", command->is_dry_run);
		out_number(&out, "keys", counts->keys);
		out_number(&out, "records", counts->records);
	}
	out_format(&out, "text", "%s %s below /sites/%s/ and %s at the hub. %s",
		   command->is_dry_run ? "Would delete" : "Deleted", COUNTED(counts->keys, "key"),
		   command->name, COUNTED(counts->records, "sync record"),
		   command->is_dry_run ? "Nothing was changed."
				       : "The site keeps its own objects.");
	answer_out(&command->to, EXIT_OK, &out);
}

static void on_purged(void *context, const char *problem, const struct purge_counts *counts)
{
	struct site_command *command = context;
	char text[TEXT_BYTES];

	if (problem) {
		snprintf(text, sizeof(text), "cannot purge site %s: %s", command->name, problem);
		answer_error(&command->to, EXIT_FAILED, text);
	} else {
		send_purged(command, counts);
	}
	free(command);
}

static void send_narrowed(const struct site_command *command,
			  const struct namespace_preview_counts *counts)
{
	struct out out;

	out_init(&out);
	if (command->to.form == OUT_JSON) {
		out_format(&out, "name", "%s", command->name);
		out_truth(&out, "dry-run", true);
		out_number(&out, "keys", counts->keys);
		out_number(&out, "excluded-keys", counts->left_out);
	}
	out_format(&out, "text",
		   "Dry run: these namespaces exclude %lld of %s below /sites/%s/. The hub would "
		   "delete its copy of the excluded objects, and the site would keep them. Nothing "
		   "was changed.",
		   (long long)counts->left_out, COUNTED(counts->keys, "key"), command->name);
	answer_out(&command->to, EXIT_OK, &out);
}

static void on_narrowed(void *context, const char *problem,
			const struct namespace_preview_counts *counts)
{
	struct site_command *command = context;
	char text[TEXT_BYTES];

	if (problem) {
		snprintf(text, sizeof(text), "cannot change the site %s: %s", command->name,
			 problem);
		answer_error(&command->to, EXIT_FAILED, text);
	} else {
		send_narrowed(command, counts);
	}
	free(command);
}

static void on_confirmed(void *context, const char *problem, bool was_open)
{
	struct site_command *command = context;
	char text[TEXT_BYTES];

	if (problem) {
		snprintf(text, sizeof(text), "cannot confirm the restore: %s", problem);
		answer_error(&command->to, EXIT_FAILED, text);
	} else {
		answer_say(&command->to, "text",
			   was_open ? "The restore is confirmed. From now on, a site that is not on"
				      " the list needs a new token."
				    : "No restore of the etcd waits for confirmation.");
	}
	free(command);
}

/* Returns NULL after it has answered with an error. */
static struct site_command *command_new(const struct control_request *request)
{
	struct site_command *command = calloc(1, sizeof(*command));

	if (!command) {
		answer_error(&request->to, EXIT_FAILED, "out of memory");
		return NULL;
	}
	command->to = request->to;
	command->is_dry_run = request->is_dry_run;
	if (request->argument)
		snprintf(command->name, sizeof(command->name), "%s", request->argument);
	return command;
}

void site_answer_purge(struct program *program, const struct control_request *request)
{
	struct site_command *command = command_new(request);

	if (command)
		purge_start(sync_daemon_hub(program->sync),
			    &(struct purge_order){.name = command->name,
						  .is_dry_run = command->is_dry_run,
						  .done = on_purged,
						  .context = command});
}

void site_answer_preview(struct program *program, const struct control_request *request)
{
	const char *namespaces = request->namespaces ? request->namespaces : "*";
	struct site_command *command = command_new(request);

	if (command)
		namespace_preview_count(sync_daemon_hub(program->sync),
					&(struct namespace_preview_order){.name = command->name,
									  .namespaces = namespaces,
									  .done = on_narrowed,
									  .context = command});
}

void site_answer_confirm(struct program *program, const struct control_request *request)
{
	struct site_command *command = command_new(request);

	if (command)
		recovery_confirm(sync_daemon_hub(program->sync), on_confirmed, command);
}
