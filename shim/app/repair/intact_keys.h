/* SPDX-License-Identifier: Apache-2.0 */
/* intact_keys.h - records what the surviving rows of each key prove, before a compaction removes
 * the rows of deleted keys (sync/ledger/recovery_record.h).
 *
 * Threads: one.  Errors: as in conn.h. */
#ifndef SHIM_APP_REPAIR_INTACT_KEYS_H
#define SHIM_APP_REPAIR_INTACT_KEYS_H

#include "shim/app/repair/sync_spaces.h"

/* Replaces the records intact:KEY of all spaces.  It also removes invisible rows whose visible row
 * is lost, because their metadata would be read with the wrong value.  With `finds_own`, it adds
 * the dots of local writes to the recovery record of each space. */
enum err intact_keys_write(struct sync_spaces *spaces, bool finds_own);
/* Records that nothing is known of the key, and marks its space as affected. */
enum err intact_keys_forget(struct sync_spaces *spaces, struct bytes key);

#endif
