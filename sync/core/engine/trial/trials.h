/* SPDX-License-Identifier: Apache-2.0 */
/* trials.h - lets a site's API server judge the hub's changes before they become effective.
 *
 * A merge holds each change that needs a trial (trial_gate.h), and commits.  The trials follow in
 * batches: one job plans a batch, its requests are sent one by one, and a second job applies the
 * verdicts.  The only durable state is in the held records (trial_hold.h), so the work continues
 * after a restart or a failover.
 *
 * Untried changes come first, in the order of their arrival.  Pending ones are tried again in
 * *sweeps*, because a webhook, a policy or a missing object can change at any time.
 *
 * Threads: the engine's.  Errors: a fault ends the engine. */
#ifndef SYNC_CORE_ENGINE_TRIAL_TRIALS_H
#define SYNC_CORE_ENGINE_TRIAL_TRIALS_H

#include "sync/core/engine/trial/admitted.h"
#include "sync/core/engine/trial/webhooks.h"

#include <stdatomic.h>

#define TRIALS_SLOW_MS 3000 /* A slower answer must not delay the other untried changes. */
#define TRIALS_SETTLE_MS 1000
#define TRIALS_PAUSE_MS_MAX 30000

struct trial_batch;
struct trial_item;

struct trial_queue {
	struct arena arena;
	struct trial_item *items;
	size_t count, capacity;
	size_t next;
};

struct trials {
	struct webhooks webhooks;
	atomic_bool has_untried; /* The writer sets it, and a search that finds none clears it. */
	bool has_pending;
	bool is_reported; /* The hub had a report of this site at the last hello (admitted.h). */
	struct trial_queue untried;
	struct trial_queue pending; /* the sweep that is under way */
	struct trial_batch *batch;  /* or NULL */
	bool has_turn;		    /* The combiner has used the API server last. */
	bool has_failure;	    /* in this sweep */
	uint64_t slow_coverage;	    /* of a change whose answer was slow, or 0 */
	uint64_t context;	    /* of the last batch with requests; see webhooks_context() */
	bool has_waited;	    /* for the API server to learn of that context */
	int64_t due_ms;		    /* Nothing is tried before this time. */
	int64_t sweep_ms, pause_ms; /* News can bring the next sweep forward, */
	int64_t rest_ms;	    /* but not before this time. */
};

/* Whether the engine is that of a site with an API server.  Also on the writer. */
bool trials_apply(const struct engine *engine);
/* Call this for each held record at the start. */
void trials_note_record(struct trials *trials, struct bytes why);
/* The host carries one request at a time, so the trials and the combiner take turns. */
bool trials_claim_api(const struct engine *engine);
void trials_pump(struct engine *engine);
void trials_answered(struct engine *engine, unsigned status, struct bytes body);
void trials_fini(struct trials *trials);

#endif
