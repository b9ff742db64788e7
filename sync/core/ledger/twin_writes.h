/* SPDX-License-Identifier: Apache-2.0 */
/* twin_writes.h - records the writes of users in a twin that replication will not apply.
 *
 * The stamping hook of a hub calls this module, also for objects that do not replicate.  It keeps
 * at most one record for each object, and sync/core/engine/review/review_twin.h acts on the
 * records:
 *
 *   local/KEY     a user wrote an object that may never reach the site
 *   deliver/KEY   a user created, changed or deleted an APIService; the value is one byte
 *
 * The writes that an apiserver makes for itself are not recorded.
 * Threads: the writer. */
#ifndef SYNC_CORE_LEDGER_TWIN_WRITES_H
#define SYNC_CORE_LEDGER_TWIN_WRITES_H

#include "sync/core/ledger/stamper.h"

#define RBAC_DEFAULTS_LABEL "kubernetes.io/bootstrapping"

/* These values are stored. */
enum twin_write { TWIN_CREATED = 'c', TWIN_UPDATED = 'u', TWIN_DELETED = 'd' };

/* For a key that does not replicate: a rule with FLOW_NEVER if the hook must see its writes, or
 * NULL.  The rows of such a key get no metadata. */
const struct rule *twin_writes_rule(const struct stamper *stamper, struct bytes key);
/* Resets the stamper's arena. */
enum err twin_writes_note(struct stamper *stamper, struct space_apply *apply,
			  const struct stamp_row *row);

#endif
