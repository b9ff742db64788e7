/* SPDX-License-Identifier: Apache-2.0 */
/* verdict.h - decides whether a member obeys its hub's request for a promotion.
 *
 * Nobody at the site sees what happens, so the rules are stricter than those of the local command.
 *
 * Pure functions: no file, clock or lock. */
#ifndef SHIM_PAIR_PROMOTION_VERDICT_H
#define SHIM_PAIR_PROMOTION_VERDICT_H

#include "shim/pair/pair.h"
#include "shim/pair/promotion/presence.h"

#define PROMOTION_ID_BYTES 17 /* a request's ID or a member's state: 16 hex digits and a NUL */

enum promotion_verdict {
	PROMOTION_GRANTED,
	PROMOTION_NOT_ALLOWED,
	PROMOTION_NOT_WAITING,
	PROMOTION_DAMAGED,
	PROMOTION_REPLACED,
	PROMOTION_EMPTY,
	PROMOTION_RESTORED,
	PROMOTION_OUT_OF_SERVICE,
	PROMOTION_PEER_ANSWERS,
	PROMOTION_VIRTUAL_IP_HELD,
	PROMOTION_CANNOT_CHECK,
	PROMOTION_STATE_CHANGED,
	PROMOTION_EXPIRED,
	PROMOTION_PEER_REACHES_HUB, /* Only the hub can give this verdict and the next. */
	PROMOTION_OUTDATED_COPY,
	PROMOTION_VERDICT_COUNT
};

struct promotion_facts {
	struct pair_status status;
	bool is_allowed; /* by the member's own configuration */
	bool is_empty;
	bool is_damaged;
	bool cannot_write;

	/* Without a request, these are zeroed, and the verdict predicts the answer to one. */
	bool has_state_changed;
	bool is_expired;
	struct pair_presence presence;
};

/* Whether the member does not serve, and has no right to lead by itself. */
bool promotion_is_awaited(const struct pair_status *status);
enum promotion_verdict promotion_judge(const struct promotion_facts *facts);

bool promotion_is_id(const char *text); /* see PROMOTION_ID_BYTES */
/* The name is sent, stored and printed as JSON, so it must not change. */
const char *promotion_verdict_name(enum promotion_verdict verdict);
/* Returns the cause and the remedy, without a final period.  The name may be unknown. */
const char *promotion_verdict_explain(const char *name);

#endif
