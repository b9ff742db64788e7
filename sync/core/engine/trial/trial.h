/* SPDX-License-Identifier: Apache-2.0 */
/* trial.h - the trial of one held change: its plan, the API server's answers and the verdict.
 *
 * Ownership: a trial is in the arena that each function gets.
 * Threads: the engine's.  trial_plan() and trial_confirm() are for the step `prepare` of a job.
 * Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_TRIAL_TRIAL_H
#define SYNC_CORE_ENGINE_TRIAL_TRIAL_H

#include "sync/core/engine/trial/trial_requests.h"

struct job;
struct open_key;

enum trial_verdict {
	TRIAL_OPEN,    /* The next request has to be sent. */
	TRIAL_NOTHING, /* The record stays as it is. */
	TRIAL_PASSED,
	TRIAL_REFUSED, /* by a policy or a setting of the site */
	TRIAL_FAILED,  /* for any other cause */
};

struct trial {
	struct bytes key;
	enum trial_verdict verdict;
	struct bytes why; /* of a refusal or a failure, without the mark */
	bool is_eviction;
	uint64_t coverage; /* see webhooks_covering() */
	uint64_t digest;   /* of the object that is tried; 0 if the verdict needs no request */
	struct trial_requests requests;
	size_t answered;
	struct bytes unreachable; /* the name of a webhook that the API server could not call */
};

/* Needs the key, and webhooks_load(). */
enum err trial_plan(struct engine *engine, struct arena *arena, struct trial *trial);
/* If the status is 0, the body is the cause.  Returns false if memory runs out. */
bool trial_take_answer(struct trial *trial, unsigned status, struct bytes body,
		       struct arena *arena);
/* Discards the verdict if the hub has sent another version meanwhile, or if it is a failure after a
 * denial.  It also passes a change that may repair the webhook on which the trial has failed. */
enum err trial_confirm(struct engine *engine, struct trial *trial);
/* Whether the verdict changes a held record that has this reason. */
bool trial_is_news(const struct trial *trial, struct bytes why);
/* On the writer: applies the change, or gives it its new reason.  If that is worth a line in the
 * log, sets *ret_notice, in the job's arena. */
enum err trial_record(struct job *job, struct open_key *open, const struct trial *trial,
		      struct bytes *ret_notice);

#endif
