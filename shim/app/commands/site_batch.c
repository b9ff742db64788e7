/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/commands/site_batch.h"

#include "shim/app/cli/location.h"
#include "shim/app/cli/verb.h"
#include "shim/app/commands/server_status.h"
#include "shim/base/encoding.h"
#include "shim/base/exit.h"
#include "shim/base/input.h"
#include "shim/base/small_file.h"
#include "sync/fleet/service/site_objects.h"

#include <stdio.h>
#include <unistd.h>

#define LIST_BYTES_MAX (8 * MIB) /* BATCH_NAMES_MAX rows of a wide spreadsheet */
#define NAMES_SHOWN_MAX 5	 /* in text; JSON has all */

int site_batch_read(const struct invocation *call, struct enrol_batch *batch)
{
	const char *path = invocation_text(call, "--from");
	struct buffer text = BUFFER_INIT(LIST_BYTES_MAX);
	char problem[ENROL_PROBLEM_BYTES] = "the file is not valid UTF-16. Save it in UTF-8";
	int fd = strcmp(path, "-") != 0 ? input_open(path, INPUT_WAIT_MS) : dup(STDIN_FILENO);
	int error = small_file_take(fd, &text), status = EXIT_OK;

	batch->label_columns = invocation_text(call, "--labels");
	batch->name_from =
		name_source_parse(invocation_text(call, "--name-from"), NAME_FROM_HOSTNAME);
	if (error || !encoding_decode(&text) ||
	    enrol_batch_parse(buffer_bytes(&text), batch, problem))
		status = verb_cannot(error ? strerror(error) : problem, "read the names in %s",
				     path);
	buffer_fini(&text);
	return status;
}

static void put_names(struct out *out, const char *field, const struct enrol_batch *batch,
		      enum batch_outcome outcome)
{
	out_begin_list(out, field);
	for (size_t i = 0; i < batch->count; i++)
		if (batch->entries[i].outcome == outcome)
			out_format(out, NULL, "%s", batch->entries[i].name.text);
	out_end(out);
}

static void print_names(FILE *to, const char *title, const struct enrol_batch *batch,
			enum batch_outcome outcome)
{
	size_t count = enrol_batch_count(batch, outcome), shown = 0;

	if (!count)
		return;
	fprintf(to, "%s (%zu)", title, count);
	for (size_t i = 0; i < batch->count && shown < NAMES_SHOWN_MAX; i++)
		if (batch->entries[i].outcome == outcome)
			fprintf(to, "%s %s", shown++ ? "," : ":", batch->entries[i].name.text);
	fputs(shown < count ? ", ...\n" : "\n", to);
}

static void print_columns(const char *title, const json_t *names, const char *note)
{
	if (!json_array_size(names))
		return;
	fputs(title, stderr);
	for (size_t i = 0; i < json_array_size(names); i++)
		fprintf(stderr, "%s %s", i ? "," : ":",
			json_string_value(json_array_get(names, i)));
	fprintf(stderr, "\n%s\n", note);
}

static int print_token(const struct invocation *call, const struct enrol_invitation *invitation,
		       struct bytes token, const char *valid)
{
	const struct enrol_batch *batch = invitation->batch;
	struct out out;

	if (call->format != OUTPUT_TEXT) {
		out_init(&out);
		put_names(&out, "added", batch, BATCH_ADDED);
		put_names(&out, "reissued", batch, BATCH_REISSUED);
		put_names(&out, "skipped", batch, BATCH_SKIPPED);
		out_json(&out, "labels", json_incref(batch->label_keys));
		out_json(&out, "secret-columns", json_incref(batch->secret_columns));
		out_format(&out, "name-from", "%s", name_source_word(batch->name_from));
		out_number(&out, "validSeconds", invitation->valid_s);
		out_bytes(&out, "token", token);
		return verb_print(call, &out);
	}
	printf("%.*s\n", (int)token.size, (const char *)token.data);
	fflush(stdout);
	print_names(stderr, "Added", batch, BATCH_ADDED);
	print_names(stderr, "Their earlier token no longer works", batch, BATCH_REISSUED);
	print_names(stderr, "Skipped, because they have joined or have their own token", batch,
		    BATCH_SKIPPED);
	print_columns("Labels", batch->label_keys,
		      "A machine that joins receives the Placements that select its labels.");
	print_columns("Left out, because they look like secrets", batch->secret_columns,
		      "To use one of them, list all the labels that you want in --labels.");
	fprintf(stderr,
		"This token is valid for %s and works once for each name (--name-from %s).\n"
		"Save it in the image as " SERVICE_TOKEN_FILE " with mode 0600, and run there:\n\n"
		"    systemctl enable kedge-join\n    kedge image prepare\n",
		valid, name_source_word(batch->name_from));
	return EXIT_OK;
}

/* A skipped site keeps its labels, so that an old list cannot change what a working site runs. */
static int write_labels(const struct invocation *call, const struct enrol_batch *batch)
{
	json_t *server = server_status_read(&call->location);
	char problem[STORE_PROBLEM_BYTES];
	struct hub_client hub;
	int status = hub_client_open_described(&hub, call, server);

	for (size_t i = 0; !status && i < batch->count; i++) {
		const char *name = batch->entries[i].name.text;

		if (batch->entries[i].outcome != BATCH_SKIPPED &&
		    site_objects_label(hub.etcd, name, json_object_get(batch->labels, name),
				       problem))
			status = verb_cannot(problem, "label the site %s", name);
	}
	hub_client_close(&hub);
	json_decref(server);
	return status;
}

int site_batch_finish(const struct invocation *call, const struct enrol_invitation *invitation,
		      struct bytes token, const char *valid)
{
	struct enrol_batch *batch = invitation->batch;

	if (!json_array_size(batch->label_keys) || !write_labels(call, batch))
		return print_token(call, invitation, token, valid);
	json_array_clear(batch->label_keys);
	print_token(call, invitation, token, valid);
	fputs("kedge: the sites were added, but their labels are missing. When the hub is "
	      "reachable, repeat the command and use its new token, or label the sites with "
	      "kubectl.\n",
	      stderr);
	if (enrol_batch_count(batch, BATCH_SKIPPED) + 1 == batch->count)
		fputs("A token for only one name counts as that site's own token, so run `kedge "
		      "site "
		      "remove NAME` before you repeat the command.\n",
		      stderr);
	return EXIT_FAILED;
}

int site_batch_print_removed(const struct invocation *call, const struct enrol_batch *batch)
{
	bool is_dry_run = invocation_has(call, "--dry-run");
	struct out out;

	if (call->format != OUTPUT_TEXT) {
		out_init(&out);
		out_truth(&out, "dry-run", is_dry_run);
		put_names(&out, "unused", batch, BATCH_REMOVED);
		return verb_print(call, &out);
	}
	if (!batch->count)
		puts("The token of this site has no unused names.");
	print_names(stdout,
		    is_dry_run ? "Dry run: these unused names would be removed"
			       : "Removed the unused names",
		    batch, BATCH_REMOVED);
	return EXIT_OK;
}
