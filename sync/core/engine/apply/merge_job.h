/* SPDX-License-Identifier: Apache-2.0 */
/* merge_job.h - the job that merges received entries in one transaction: those of a window
 * (pull.c) or of a full resync (reveal.c), with their vector and cursor.
 *
 * The creator of a job sets the entries, and the job's `prepare` and `done`.
 * Threads: the engine's thread. */
#ifndef SYNC_ENGINE_MERGE_JOB_H
#define SYNC_ENGINE_MERGE_JOB_H

#include "sync/core/engine/gate/gate.h"

/* Entries that are consistent without the other entries, and the dots that they name (parts.h). */
struct merge_part {
	size_t end; /* the index after its last entry */
	struct clock_step step;
};

struct merge_job {
	struct job job;
	struct inbound *inbound;
	struct entry *entries;
	size_t entry_count;
	size_t merged;	      /* the entries to merge; the rest are written again (rollback.h) */
	struct vector sender; /* the vector of the peer that sent the entries */
	struct merge_part *parts; /* all parts but the last; in the job's arena */
	size_t part_count;
	struct clock_step step;	   /* the step for whatever no part covers */
	struct peer_record record; /* the peer's record as it will be after the job */
	struct merge merge;
	struct gating gating;
	bool is_late; /* a window whose predecessor failed and was requested again */
	bool is_part; /* the job is a part of a window, but not the last part */
	/* The job begins a window, which the hub's reserve admits or refuses as a whole. */
	bool is_first;
	struct growth_change later; /* of the window's entries in later jobs */
};

/* Returns NULL if the engine is dead. */
struct merge_job *merge_job_new(struct engine_peer *peer, struct inbound *inbound, enum group group,
				const struct vector *sender);
/* Call at the end of the job's `prepare`, when everything except `merge` is set. */
enum err merge_job_prepare(struct merge_job *job);
/* The job's `run`. */
enum err merge_job_run(struct job *base, struct space_apply *apply);
/* Call at the start of the job's `done`.  Updates the engine with what is now durable. */
enum err merge_job_finish(struct merge_job *job, enum err e);

/* These are for a job that has its own `run` and no connection.  Its creator describes the sender
 * in `merge` and `gating`, and then calls merge_job_prepare_entries().  The vector is borrowed. */
void merge_job_init(struct merge_job *job, enum group group, const struct vector *sender);
enum err merge_job_prepare_entries(struct merge_job *job);
/* Forgets the last run, so that the job can be prepared again. */
void merge_job_reset(struct job *base);
void merge_job_fini(struct job *base);

#endif
