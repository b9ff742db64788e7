/* SPDX-License-Identifier: Apache-2.0 */
/* key_scan.h - reads the objects that a job needs, in slices (scan_slice.h).
 *
 * A job's scans run one after the other when it is the job's turn.  Those that were added before
 * job_add() precede `prepare`, and those that `prepare` adds follow it.  No other job of the engine
 * runs meanwhile, unless the job has `is_background`.  Outgoing changes and other engines continue.
 *
 * Ownership: a scan is in the arena of its job.  Threads: the engine's.
 * Errors: the first error ends all scans of the job, and the job fails with it. */
#ifndef SYNC_CORE_ENGINE_KEY_SCAN_H
#define SYNC_CORE_ENGINE_KEY_SCAN_H

#include "sync/core/engine/job.h"

struct key_scan;
struct scan_slice;

typedef enum err key_scan_visit_fn(struct key_scan *scan, const struct keys_row *row);
typedef enum err key_scan_end_fn(struct key_scan *scan);

struct key_scan {
	key_scan_visit_fn *visit;
	key_scan_end_fn *end; /* Runs after the last key, and may add scans.  May be NULL. */
	void *context;
	struct job *job;
	struct arena scratch; /* emptied before each visit */
	bool is_done;	      /* `visit` sets this to skip the remaining keys. */
	struct list node;
	struct bytes prefix;
	struct store_keys *keys; /* If NULL, the first slice opens the prefix. */
};

/* Adds a scan of the keys with the prefix, which is copied, and of their values.  The caller sets
 * the first three fields of `how`.  If it sets `keys` too, the scan owns and reads those. */
enum err key_scan_add(struct job *job, struct bytes prefix, struct key_scan how);
/* Opens the keys whose prefix ends with a slash; *ret_keys stays NULL for an empty prefix.  Without
 * values, the rows have no meta either, and come from the index in memory. */
enum err key_scan_open(struct engine *engine, struct bytes prefix, bool with_values,
		       struct store_keys **ret_keys);

/* For job.c.  Reads until the slice is over or job->scans is empty. */
enum err key_scans_read(struct job *job, struct scan_slice *slice);
void key_scans_drop(struct job *job);

#endif
