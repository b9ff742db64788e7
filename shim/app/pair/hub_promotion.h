/* SPDX-License-Identifier: Apache-2.0 */
/* hub_promotion.h - a member's side of the promotion from the hub.
 *
 * The status of a waiting member names its state.  `kedge doctor` reports that state to the hub,
 * and passes the hub's request to the control socket.  All checks happen here, in the server.  The
 * state includes a random number that changes with each process and each decision, so a request
 * runs at most once without a record on the disk.
 *
 * Ownership: hub_promotion_new(), and hub_promotion_free() after the loops have ended.
 * Threads: any, except where noted.  The server must be in a pair. */
#ifndef SHIM_APP_PAIR_HUB_PROMOTION_H
#define SHIM_APP_PAIR_HUB_PROMOTION_H

#include "shim/app/pair/paired_conditions.h"
#include "shim/app/runtime/program.h"
#include "shim/app/runtime/request.h"

enum err hub_promotion_new(const char *data_dir, struct hub_promotion **ret_promotion);
void hub_promotion_free(struct hub_promotion *promotion);
void hub_promotion_tick(struct program *program); /* once a second, on the pair's thread */

/* Adds the objects "waiting" and "promotion" for the machine's report, where they apply. */
void hub_promotion_put(const struct program *program, const struct pair_status *status,
		       struct out *out);
/* Returns sentences to append to the remedy of a waiting member, or "". */
void hub_promotion_advise(const struct program *program, const struct pair_status *status,
			  char ret_advice[PROMOTION_ADVICE_BYTES]);

/* Handles the hub's request, on the control socket's loop.  The argument is a JSON object with
 * "id", "state", "user" and "deadline-s", which is a time of recorded_findings_now_s(). */
request_fn hub_promotion_answer;

#endif
