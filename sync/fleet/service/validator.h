/* SPDX-License-Identifier: Apache-2.0 */
/* validator.h - caches the results of dry runs, and limits the time that they take.
 *
 * Ownership: zeroed memory with a clock and a function, then validator_fini().
 * Threads: the controller's.  Any thread may set `server`. */
#ifndef SYNC_FLEET_SERVICE_VALIDATOR_H
#define SYNC_FLEET_SERVICE_VALIDATOR_H

#include "sync/fleet/service/dry_run.h"

#include <jansson.h>

#define VALIDATOR_STEP_MS 2000	   /* of dry runs in one step, so that other work continues */
#define VALIDATOR_BACK_OFF_MS 10000 /* after the server has not responded */
#define VALIDATOR_RETRY_MS 30000   /* until an object that was not accepted is sent again */
#define VALIDATOR_GENERATION_BYTES (16 * 1024 * 1024) /* about 100,000 valid objects */

struct validator {
	const struct clock *clock;
	struct dry_run_result (*dry_run)(const struct apiserver *server, struct bytes key,
					 struct bytes value);
	const struct apiserver *_Atomic server; /* NULL until the API server is ready */
	int64_t spent_ms;			/* the owner resets it before each step */
	int64_t resume_ms;
	/* Results by digest.  When `recent` is full, it replaces `older`. */
	json_t *recent;
	json_t *older;
	size_t recent_bytes;
};

/* Implements fleet_store.validate and fleet_store.supports. */
enum fleet_validity validator_check(struct validator *validator, struct bytes key,
				    struct bytes value, char ret_message[FLEET_MESSAGE_BYTES]);
void validator_fini(struct validator *validator);

#endif
