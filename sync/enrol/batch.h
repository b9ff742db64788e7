/* SPDX-License-Identifier: Apache-2.0 */
/* batch.h - the list of names for a batch token.
 *
 * A batch is a set of ordinary invitations that have the same token key, so neither sites.txt nor
 * the request of a join has a field for it.
 * Ownership: zeroed memory is an empty batch; enrol_batch_fini().  Errors: in problem[].
 * Limits: BATCH_NAMES_MAX and BATCH_LABELS_MAX. */
#ifndef SYNC_ENROL_BATCH_H
#define SYNC_ENROL_BATCH_H

#include "sync/enrol/machine_name.h"

#include <jansson.h>

/* A hub starts an engine for each new name at once, and its other writes wait behind theirs. */
#define BATCH_NAMES_MAX 2000
#define BATCH_LABELS_MAX 32 /* The status page reads 16 KiB of labels for each site. */

enum batch_outcome {
	BATCH_ADDED,
	BATCH_REISSUED, /* an earlier batch token no longer works for this name */
	BATCH_SKIPPED,	/* the site has joined, or has a token of its own */
	BATCH_REMOVED,
};

struct batch_entry {
	struct machine_name name;
	size_t line;
	enum batch_outcome outcome;
};

struct enrol_batch {
	enum name_source name_from;
	const char *label_columns;   /* comma-separated headings, or "none"; NULL: the default */
	struct batch_entry *entries; /* sorted by name, without duplicates */
	size_t count;
	json_t *label_keys;	/* an array */
	json_t *secret_columns; /* an array of the headings that the default has left out */
	json_t *labels;		/* an object of valid labels for each name */
};

/* Reads a plain list or a spreadsheet's export (shim/base/csv.h), according to batch->name_from and
 * batch->label_columns. */
enum err enrol_batch_parse(struct bytes text, struct enrol_batch *batch,
			   char problem[ENROL_PROBLEM_BYTES]);
size_t enrol_batch_count(const struct enrol_batch *batch, enum batch_outcome outcome);
void enrol_batch_fini(struct enrol_batch *batch);

#endif
