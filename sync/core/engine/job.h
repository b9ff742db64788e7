/* SPDX-License-Identifier: Apache-2.0 */
/* job.h - what the engine has the store do, one operation after the other.
 *
 * Ownership: job_new .. job_add, which gives it away; it is freed when it is done.  A job is the
 * first field of a struct of its file's own, which is allocated with it.
 * The job in engine->reveal is the exception: it runs again and again, and before all others,
 * until its `done` clears that field.
 * Threads: the engine's, but for `run`. */
#ifndef SYNC_CORE_ENGINE_JOB_H
#define SYNC_CORE_ENGINE_JOB_H

#include "shim/base/list.h"
#include "sync/core/ledger/space.h"

struct engine;
struct engine_peer;
struct job;
struct stored_forms;

struct job_steps { /* each may be NULL */
	/* On the engine's thread, when all jobs before it are done.  Once more, after `overtaken`,
	 * if somebody else changed a key of it first, or a check needs another run
	 * (ERR_OVERTAKEN). */
	enum err (*prepare)(struct job *job);
	void (*overtaken)(struct job *job); /* forgets what came of the first try */
	/* On the writer; NULL: the op is no OP_APPLY and is submitted as it is. */
	enum err (*run)(struct job *job, struct space_apply *apply);
	/* Back on the engine's thread, unless a fault has ended the engine; the job is freed after
	 * it. */
	void (*done)(struct job *job, enum err e);
	void (*fini)(struct job *job);
	bool is_last; /* it is done also when the engine is over */
	bool is_due;  /* nobody asks for it again: what a full disk or a busy store keeps off comes
		       * again with the next tick */
	bool changes_stage; /* No full resync begins while the job exists (stage.h). */
};

struct job {
	struct list node;
	struct op op;
	struct arena arena;
	struct engine *engine;
	struct engine_peer *peer; /* NULL: none, or gone since */
	struct list scans;	  /* that are unfinished (key_scan.h) */
	bool is_background;	  /* It joins the queue only after its scans.  One at a time. */
	uint64_t notes_before;	  /* the stamper's notes_changed when it went to the writer */
	bool needs_slice;   /* If `prepare` sets it, `prepare` runs again in the next slice. */
	bool was_too_large; /* etcd refused its first run (oversize.h) */
	struct stored_forms *forms; /* what its runs have assumed (stored_forms.h), or NULL */
	struct job_steps steps;
};

/* size: of the struct that begins with the job.  NULL: the engine has ended of it. */
void *job_new(struct engine *engine, const struct job_steps *steps, size_t size);
void job_add(struct job *job);	       /* gives it away */
void job_later(struct job *job);       /* as job_add(), at the next tick */
void jobs_pump(struct engine *engine); /* starts the next job, if one may run */
void jobs_add_first(struct engine *engine,
		    struct list *jobs);	   /* from a job's step; empties the list */
void jobs_continue(struct engine *engine); /* reads the next slice of unfinished scans */
void jobs_tick(struct engine *engine);
void job_returned(struct engine *engine, struct op *op); /* the host's, done */
void job_free(struct job *job);
void jobs_free(struct list *jobs);
void job_fail(struct job *job, enum err e); /* frees it, and ends the engine */
void jobs_drop(struct engine *engine);	    /* but for the one under way */
void jobs_forget_peer(struct engine *engine, const struct engine_peer *peer);

#endif
