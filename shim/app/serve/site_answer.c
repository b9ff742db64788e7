/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/serve/site_answer.h"

#include "shim/base/exit.h"
#include "shim/base/plural.h"
#include "sync/daemon/narrowing.h"
#include "sync/daemon/purge.h"
#include "sync/daemon/recovery.h"

#include <stdio.h>
#include <stdlib.h>

#define TEXT_BYTES 1024

struct answering {
	struct answer_to to;
	char name[ENROL_NAME_BYTES_MAX + 2]; /* one that is too long stays too long */
	bool is_dry_run;
};

/* Consumes `out`. */
static void say(const struct answering *answering, struct out *out)
{
	struct buffer text = BUFFER_INIT(CONTROL_ANSWER_BYTES_MAX);

	if (out_print(out, answering->to.form, &text))
		answer_error(&answering->to, EXIT_FAILED, "out of memory");
	else
		control_answer(answering->to.call, EXIT_OK, buffer_bytes(&text));
	buffer_fini(&text);
	out_fini(out);
}

static void say_purged(const struct answering *answering, const struct purge_counts *counts)
{
	struct out out;

	out_init(&out);
	if (answering->to.form == OUT_JSON) {
		out_format(&out, "name", "%s", answering->name);
		out_truth(&out, "dry-run", answering->is_dry_run);
		out_number(&out, "keys", counts->keys);
		out_number(&out, "records", counts->records);
	}
	out_format(&out, "text", "%s %s below /sites/%s/ and %s at the hub. %s",
		   answering->is_dry_run ? "Would delete" : "Deleted", COUNTED(counts->keys, "key"),
		   answering->name, COUNTED(counts->records, "sync record"),
		   answering->is_dry_run ? "Nothing was changed."
					 : "The site keeps its own objects.");
	say(answering, &out);
}

static void on_purged(void *context, const char *problem, const struct purge_counts *counts)
{
	struct answering *answering = context;
	char text[TEXT_BYTES];

	if (problem) {
		snprintf(text, sizeof(text), "cannot purge site %s: %s", answering->name, problem);
		answer_error(&answering->to, EXIT_FAILED, text);
	} else {
		say_purged(answering, counts);
	}
	free(answering);
}

static void say_narrowed(const struct answering *answering, const struct narrowing_counts *counts)
{
	struct out out;

	out_init(&out);
	if (answering->to.form == OUT_JSON) {
		out_format(&out, "name", "%s", answering->name);
		out_truth(&out, "dry-run", true);
		out_number(&out, "keys", counts->keys);
		out_number(&out, "excluded-keys", counts->left_out);
	}
	out_format(&out, "text",
		   "Dry run: these namespaces exclude %lld of %s below /sites/%s/. The hub would "
		   "delete its copy of the excluded objects, and the site would keep them. Nothing "
		   "was changed.",
		   (long long)counts->left_out, COUNTED(counts->keys, "key"), answering->name);
	say(answering, &out);
}

static void on_narrowed(void *context, const char *problem, const struct narrowing_counts *counts)
{
	struct answering *answering = context;
	char text[TEXT_BYTES];

	if (problem) {
		snprintf(text, sizeof(text), "cannot change the site %s: %s", answering->name,
			 problem);
		answer_error(&answering->to, EXIT_FAILED, text);
	} else {
		say_narrowed(answering, counts);
	}
	free(answering);
}

static void on_confirmed(void *context, const char *problem, bool was_open)
{
	struct answering *answering = context;
	char text[TEXT_BYTES];

	if (problem) {
		snprintf(text, sizeof(text), "cannot confirm the restore: %s", problem);
		answer_error(&answering->to, EXIT_FAILED, text);
	} else {
		answer_say(&answering->to, "text",
			   was_open ? "The restore is confirmed. From now on, a site that is not on"
				      " the list needs a new token."
				    : "No restore of the etcd waits for confirmation.");
	}
	free(answering);
}

void site_answer(struct sync_daemon *sync, const struct answer_to *to, char **words, int word_count)
{
	struct answering *answering = calloc(1, sizeof(*answering));

	if (!answering) {
		answer_error(to, EXIT_FAILED, "out of memory");
		return;
	}
	answering->to = *to;
	if (!strcmp(words[0], "site-confirm-restore")) {
		recovery_confirm(sync, on_confirmed, answering);
		return;
	}
	snprintf(answering->name, sizeof(answering->name), "%s", word_count > 1 ? words[1] : "");
	if (!strcmp(words[0], "site-set-preview")) {
		narrowing_count(sync, &(struct narrowing_order){
					      .name = answering->name,
					      .namespaces = word_count > 3 ? words[3] : "*",
					      .done = on_narrowed,
					      .context = answering});
		return;
	}
	for (int i = 2; i < word_count; i++)
		answering->is_dry_run |= !strcmp(words[i], "--dry-run");
	purge_start(sync, &(struct purge_order){.name = answering->name,
						.is_dry_run = answering->is_dry_run,
						.done = on_purged,
						.context = answering});
}
