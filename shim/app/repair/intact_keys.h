/* SPDX-License-Identifier: Apache-2.0 */
/* intact_keys.h - records what the surviving rows of each key prove, before a compaction removes
 * the rows of deleted keys (sync/core/ledger/recovery_record.h).
 *
 * Threads: one.  Errors: as in conn.h. */
#ifndef SHIM_APP_REPAIR_INTACT_KEYS_H
#define SHIM_APP_REPAIR_INTACT_KEYS_H

#include "shim/app/repair/sync_spaces.h"

enum intact_scan {
	INTACT_EVIDENCE, /* Only collects the evidence of writes (write_evidence.h). */
	/* Also replaces the records intact:KEY of all spaces.  It removes invisible rows whose
	 * visible row is lost, because their metadata would be read with the wrong value. */
	INTACT_RECORDS,
	INTACT_OWN, /* Also adds the dots of local writes to the recovery record of each space. */
};

enum err intact_keys_scan(struct sync_spaces *spaces, enum intact_scan scan);
/* Records that nothing is known of the key, and marks its space as affected. */
enum err intact_keys_forget(struct sync_spaces *spaces, struct bytes key);

#endif
