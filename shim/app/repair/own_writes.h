/* SPDX-License-Identifier: Apache-2.0 */
/* own_writes.h - tells an engine which writes its server had made before a repair, and which of
 * them are lost (sync/core/ledger/loss_record.h).
 *
 * Threads: one.  Errors: as in conn.h. */
#ifndef SHIM_APP_REPAIR_OWN_WRITES_H
#define SHIM_APP_REPAIR_OWN_WRITES_H

#include "shim/app/repair/sync_spaces.h"

/* Sets space->own to all writes up to `old_head`, unless it is set.  An identity that is lost is
 * rebuilt from the watermark, so that the engine recognizes its own writes when they return. */
enum err own_writes_load(struct sync_spaces *spaces, struct stored_space *space);

/* Whether own_writes_put_loss() needs the evidence of intact_keys_scan() although this repair has
 * lost nothing, because it may have brought back a value that an earlier one had lost. */
enum err own_writes_have_gaps(struct sync_spaces *spaces, struct stored_space *space,
			      bool *ret_have);

/* Writes the record of the loss, after intact_keys_scan().  `lost_from` is the first revision that
 * may have lost a row, or 0. */
enum err own_writes_put_loss(struct sync_spaces *spaces, struct stored_space *space,
			     int64_t lost_from);

#endif
