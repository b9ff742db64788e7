/* SPDX-License-Identifier: Apache-2.0 */
/* promotion_record.h - a hub's request for the promotion of a pair member, in the record of its
 * site (site_records.h).
 *
 *     pending --> delivered --> promoted, refused
 *        |            +-------> unknown --> promoted, refused
 *        +--> refused, expired, canceled
 *
 * The hub stores the phase `delivered` before it sends the request, so a request that ends from
 * `pending` has certainly not run.  The record keeps the latest request as "promotion", and the
 * epoch in which each member last served as "pair-epochs".
 *
 * Ownership: the functions change `record` and append to `changes`, which are the caller's.
 * Threads: any, unless noted.  Only promotion_record_audit() has another effect. */
#ifndef SYNC_HUB_PROMOTION_RECORD_H
#define SYNC_HUB_PROMOTION_RECORD_H

#include "shim/base/problem.h"
#include "shim/output/out.h"

struct promotion_edit {
	json_t *record;
	int64_t now_ms;	   /* the hub's date */
	bool is_connected; /* the site syncs with one of the hubs, so a member leads */
	json_t *changes;   /* an array that gets a copy of the request at each new phase */
};

struct promotion_order {
	const char *id;
	const char *user;
	int64_t lifetime_ms;
};

/* Begins or repeats an edit, and empties `changes`.  Call it on the daemon's loop. */
struct sync_hub;
struct promotion_edit promotion_record_begin(const struct sync_hub *hub, const char *site,
					     json_t *record, json_t *changes);

/* Adds a request for the member that waits, or returns false with the reason. */
bool promotion_record_request(const struct promotion_edit *edit,
			      const struct promotion_order *order, char problem[PROBLEM_BYTES]);
/* Ends the deliveries of the open request.  False: there is none. */
bool promotion_record_cancel(const struct promotion_edit *edit);
/* Takes note of a clean report, and adds "promotion" to the answer if a request is due. */
void promotion_record_receive(const struct promotion_edit *edit, const json_t *report,
			      json_t *answer);
/* Call it when the edit is durable. */
void promotion_record_audit(const char *site, const json_t *changes);

/* Adds "promotion", which describes a request.  The request may be NULL. */
void promotion_record_put(const json_t *request, int64_t now_ms, enum out_form form,
			  struct out *out);

#endif
