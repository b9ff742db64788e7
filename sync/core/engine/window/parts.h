/* SPDX-License-Identifier: Apache-2.0 */
/* parts.h - splits a window into parts, each of which is consistent by itself.
 *
 * If each visible change needs its own commit (engine_config.one_change), the entries of a window
 * are merged one after another.  A server that stops halfway must not claim dots whose effects it
 * lacks, nor have the effects of dots that it does not claim.  Keys that one write touched
 * therefore stay in one part, and each part adds the dots of its entries to the vector.  The
 * cursor, and dots that no entry names, come with the last part.
 *
 * If there are few parts, each gets its own job, so that a concurrent write of a local client can
 * be imported in between.  Many parts share one job, which marks each with a clock step, so that
 * all can be sent concurrently. */
#ifndef SYNC_ENGINE_PARTS_H
#define SYNC_ENGINE_PARTS_H

#include "sync/core/message/message.h"

#ifndef PARTS_ALONE_MAX /* the simulator uses a lower limit */
#define PARTS_ALONE_MAX 32
#endif

#define PART_KEYS_MAX 56 /* each key takes two of the 128 operations of an etcd transaction */

struct window_parts {
	size_t *ends; /* ascending, in the arena; the last one is the number of entries */
	size_t count;
	/* False if an entry stands for dots that cannot be listed, and so cannot be separated from
	 * the others.  Also false if a part has more than PART_KEYS_MAX entries, as when the lease
	 * of a minute's Events expires. */
	bool fits;
};

enum err parts_split(const struct entry *entries, size_t count, struct arena *arena,
		     struct window_parts *ret_parts);
/* Whether the key is a receipt of fleet delivery.  The fleet controller takes a site's answer in a
 * receipt as proof that the twin has all earlier changes, so receipts are committed last. */
bool parts_is_receipt(struct bytes key);
/* Moves the parts with a receipt to the end, and returns the number of other parts. */
enum err parts_defer_receipts(struct entry *entries, struct window_parts *parts,
			      struct arena *arena, size_t *ret_others);
/* Returns the dots that the entries name.  The caller calls vector_fini(). */
enum err parts_dots(const struct entry *entries, size_t count, struct vector *ret_dots);

#endif
