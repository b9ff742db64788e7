/* SPDX-License-Identifier: Apache-2.0 */
/* unsendable.h - a value at a hub that no page can carry to a site.
 *
 * A site refuses such a write.  A hub cannot, because its etcd may have accepted the write already.
 * So the hub sets the write aside: its clients see the value, the key keeps its previous state, and
 * a held record reports the key.  Peers receive only the state, so all other keys continue to
 * replicate.  The key stays held until a client of the hub writes a smaller value or deletes the
 * key, or an operator approves the state, which discards the large value. */
#ifndef SYNC_CORE_LEDGER_UNSENDABLE_H
#define SYNC_CORE_LEDGER_UNSENDABLE_H

#include "shim/base/slice.h"
#include "sync/core/ledger/held_record.h"

#define ROW_BYTES_MAX (PAGE_BYTES_MAX - MIB)	/* a page also has the key */
#define STATE_WEIGHT_MAX (META_BYTES_MAX - MIB) /* a row's meta also has touches and claims */

/* Held records store this prefix and are recognized by it, so it must never change. */
#define UNSENDABLE_MARK "too large for sync"
#define UNSENDABLE_WHY                                                                             \
	BYTES_LITERAL(UNSENDABLE_MARK ": the hub's value exceeds 23 MiB and is not sent. Make it"  \
				      " smaller, or approve the key to replace it with the"        \
				      " site's version")

static inline bool unsendable_is_held(const struct held_record *held)
{
	struct bytes why = held->why;

	return slice_skip(&why, UNSENDABLE_MARK);
}

#endif
