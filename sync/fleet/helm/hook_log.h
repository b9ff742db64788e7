/* SPDX-License-Identifier: Apache-2.0 */
/* hook_log.h - the Helm hooks that have passed all stages, for sites that did not run them then.
 *
 * The log is part of the rollout record.  Pure. */
#ifndef SYNC_FLEET_HELM_HOOK_LOG_H
#define SYNC_FLEET_HELM_HOOK_LOG_H

#include "sync/fleet/records/receipt.h"
#include "sync/fleet/records/revision.h"

#define HOOK_LOG_MAX 64 /* Each run keeps a revision in the store. */

struct hook_run {
	char revision[REVISION_NAME_BYTES];
	int64_t sequence;
	int64_t first_sequence; /* of the same source; a new site runs the hooks in this order */
	uint32_t identity, release, source;
	enum hook_cause cause;
	unsigned install_events; /* 0 if a new site does not need this run */
	bool waits;		 /* the other objects were rolled out first, as with helm --wait */
};

struct hook_log {
	struct hook_run runs[HOOK_LOG_MAX]; /* the oldest first */
	size_t count;
	int64_t forgotten; /* the sequence of the newest run that was dropped */
};

void hook_log_read(const json_t *record, struct hook_log *ret_log);
/* Adds the log to the rollout record.  false: out of memory. */
bool hook_log_write(const struct hook_log *log, json_t *record);

/* The revision of the newest run, or "".  All its hooks have run, also those that Helm left behind
 * long ago.  A hook that it lacks is still being rolled out. */
const char *hook_log_last(const struct hook_log *log);
/* Adds the hooks of a complete rollout that `last` lacks; there must be one.  Runs up to
 * `unneeded`, which is below `sequence`, are kept only if new sites need them. */
void hook_log_add(struct hook_log *log, const struct fleet_revision *revision,
		  const struct fleet_revision *last, int64_t sequence, int64_t unneeded);
/* New sites no longer run the install hooks of the Helm releases that `next` removes. */
void hook_log_note_uninstalls(struct hook_log *log, const struct fleet_revision *previous,
			      const struct fleet_revision *next);

/* The sequence of the newest run, or 0. */
int64_t hook_log_end(const struct hook_log *log);
/* The site has got, or has skipped, all runs up to this sequence. */
int64_t hook_log_position(const struct receipt *receipt);
/* Whether the site has hooks to run on its way to the release with this number. */
bool hook_log_is_ahead(const struct hook_log *log, const struct receipt *receipt, int64_t sequence);
/* Whether the site must finish a hook of the log before it gets another revision. */
bool hook_log_is_awaited(const struct hook_log *log, const struct receipt *receipt);

#endif
