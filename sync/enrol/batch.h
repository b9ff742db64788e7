/* SPDX-License-Identifier: Apache-2.0 */
/* batch.h - the list of names for a batch token.
 *
 * A batch is a set of ordinary invitations that have the same token key, so neither sites.txt nor
 * the request of a join has a field for it.
 * Ownership: zeroed memory is an empty batch; enrol_batch_fini().  Errors: in problem[].
 * Limits: BATCH_NAMES_MAX. */
#ifndef SYNC_ENROL_BATCH_H
#define SYNC_ENROL_BATCH_H

#include "sync/enrol/machine_name.h"

/* A hub starts an engine for each new name at once, and its other writes wait behind theirs. */
#define BATCH_NAMES_MAX 2000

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
	struct batch_entry *entries; /* sorted by name, without duplicates */
	size_t count;
};

/* Reads one name from each line, and converts it according to batch->name_from.  Empty lines and
 * comments (#) are ignored. */
enum err enrol_batch_parse(struct bytes text, struct enrol_batch *batch,
			   char problem[ENROL_PROBLEM_BYTES]);
size_t enrol_batch_count(const struct enrol_batch *batch, enum batch_outcome outcome);
void enrol_batch_fini(struct enrol_batch *batch);

#endif
