/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/site_answer.h"

#include "shim/base/exit.h"
#include "shim/base/plural.h"
#include "sync/hub/namespace_preview.h"
#include "sync/hub/purge.h"
#include "sync/hub/recovery.h"
#include "sync/service/service.h"

#include <stdio.h>
#include <stdlib.h>

#define TEXT_BYTES 1024

struct site_command {
	struct answer_to to;
	/* A name that is too long is still invalid when truncated. */
	char name[ENROL_NAME_BYTES_MAX + 2];
	bool is_dry_run;
};

/* Consumes `out`. */
static void send_result(const struct site_command *command, struct out *out)
{
	struct buffer text = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);

	if (out_print(out, command->to.form, &text))
		answer_error(&command->to, EXIT_FAILED, "out of memory");
	else
		control_answer(command->to.call, EXIT_OK, buffer_bytes(&text));
	buffer_fini(&text);
	out_fini(out);
}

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
	send_result(command, &out);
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
	send_result(command, &out);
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

void site_answer(struct sync_daemon *sync, const struct answer_to *to, char **words, int word_count)
{
	struct site_command *command = calloc(1, sizeof(*command));

	if (!command) {
		answer_error(to, EXIT_FAILED, "out of memory");
		return;
	}
	command->to = *to;
	if (!strcmp(words[0], "site-confirm-restore")) {
		recovery_confirm(sync_daemon_hub(sync), on_confirmed, command);
		return;
	}
	snprintf(command->name, sizeof(command->name), "%s", word_count > 1 ? words[1] : "");
	if (!strcmp(words[0], "site-set-preview")) {
		namespace_preview_count(sync_daemon_hub(sync),
					&(struct namespace_preview_order){
						.name = command->name,
						.namespaces = word_count > 3 ? words[3] : "*",
						.done = on_narrowed,
						.context = command});
		return;
	}
	for (int i = 2; i < word_count; i++)
		command->is_dry_run |= !strcmp(words[i], "--dry-run");
	purge_start(sync_daemon_hub(sync), &(struct purge_order){.name = command->name,
								 .is_dry_run = command->is_dry_run,
								 .done = on_purged,
								 .context = command});
}
