/* SPDX-License-Identifier: Apache-2.0 */
/* lost_hold.h - rebuilds the record of a held change from the key's row.
 *
 * The row has both the merged state and the value that clients see.  If they differ, a change was
 * held.  The original reason is unknown, so only an operator of this server can approve it.
 *
 * Threads: the writer. */
#ifndef SYNC_CORE_ENGINE_RECOVERY_LOST_HOLD_H
#define SYNC_CORE_ENGINE_RECOVERY_LOST_HOLD_H

#include "sync/core/ledger/key.h"

/* Makes the key's record match its row.  `visible` is the effective value of the open state. */
enum err lost_hold_restore(struct open_key *open, const struct visible *visible);

#endif
