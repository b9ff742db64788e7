/* SPDX-License-Identifier: Apache-2.0 */
/* combination_plan.h - makes the requests with which a site's API server stores a combination.
 *
 * Ownership: a plan is in the arena.  Threads: the engine's.
 * Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_COMBINE_COMBINATION_PLAN_H
#define SYNC_CORE_ENGINE_COMBINE_COMBINATION_PLAN_H

#include "sync/core/engine/engine.h"
#include "sync/core/ledger/combination.h"

enum combination_step {
	COMBINATION_NONE, /* The key has nothing that can be combined now. */
	/* The object's managedFields do not describe a list or map that both sides have changed.
	 * The request is the dry run of an apply, whose answer describes every field. */
	COMBINATION_DESCRIBE,
	COMBINATION_PUT,
	COMBINATION_REFUSED,
};

struct combination_plan {
	enum combination_step step;
	char ticket[COMBINATION_TICKET_BYTES];
	struct api_request request;
	struct api_request event; /* follows a PUT */
	struct bytes why;	  /* of a refusal */
};

/* `described` is the answer to COMBINATION_DESCRIBE, or NULL before that step. */
enum err combination_plan(struct engine *engine, struct bytes key, json_t *described,
			  struct arena *arena, struct combination_plan *ret_plan);

#endif
