/* SPDX-License-Identifier: Apache-2.0 */
/* parts.h - a window in parts, each of which is true by itself.
 *
 * Where each change that clients see must be a commit of its own (engine_config.one_change), the
 * entries of a window are taken over one after the other.  Who stops in between must not claim dots
 * whose effect it has not, nor have the effect of dots that it does not claim: so keys that one
 * write touched stay together, and with each part the vector grows by the dots that its entries
 * name.  What no entry names comes with the last part, as does the cursor.
 *
 * A few parts are a job each, so that a client of this site who was faster is waited for.  Many are
 * one job, which tells them by their steps of the clock: all can be on their way at once. */
#ifndef SYNC_ENGINE_PARTS_H
#define SYNC_ENGINE_PARTS_H

#include "sync/message/message.h"

#ifndef PARTS_ALONE_MAX /* fewer in the simulator */
#define PARTS_ALONE_MAX 32
#endif

#define PART_KEYS_MAX 56 /* each takes two of the 128 operations of an etcd's transaction */

/* Where each part ends, ascending, the last at `count`; in the arena.  false: an entry stands for
 * dots that nobody can list, so it cannot be parted from the others; or a part has more than
 * PART_KEYS_MAX entries, as when a lease ends on which the Events of a minute hang. */
enum err parts_cut(const struct entry *entries, size_t count, struct arena *arena,
		   size_t **ret_ends, size_t *ret_count, bool *ret_fits);
/* The dots that the entries name; the caller's to end. */
enum err parts_dots(const struct entry *entries, size_t count, struct vector *ret_dots);

#endif
