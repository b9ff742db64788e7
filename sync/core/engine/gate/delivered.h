/* SPDX-License-Identifier: Apache-2.0 */
/* delivered.h - recognizes the values that a Placement has delivered to a site.
 *
 * The fleet controller decides whether a site may get unencrypted objects, so the site does not
 * doubt those.  They carry no mark, but the controller writes the Placement's receipt in the same
 * transaction.  If several deliveries arrive at once, the receipt shows only the last one.  A value
 * that arrives with a later delivery of its Placement therefore counts too.
 *
 * Threads: the writer's.  Errors: the store's; NOMEM. */
#ifndef SYNC_ENGINE_DELIVERED_H
#define SYNC_ENGINE_DELIVERED_H

#include "sync/core/engine/gate/reads.h"

#define DELIVERED_RECEIPTS "/registry/replicasets/kedge-system/"
/* The beginning of a reason that is not final, because a full resync merges the receipts last. */
#define DELIVERED_UNKNOWN_MARK READS_PLAIN_MARK ": a full resync is not complete yet"

struct delivery_candidate;

/* Adds the value to the list, in the arena. */
enum err delivered_add_candidate(const struct reading *reading, struct arena *arena,
				 struct delivery_candidate **list);
enum err delivered_is_any(struct stamper *stamper, struct space_apply *apply,
			  const struct delivery_candidate *list, bool *ret_is);

#endif
