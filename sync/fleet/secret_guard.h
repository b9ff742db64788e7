/* SPDX-License-Identifier: Apache-2.0 */
/* secret_guard.h - refuses an unencrypted Secret in a twin whose Secrets are all encrypted.
 *
 * The site would hold it (sync/core/engine/gate/stored_forms.h), so its writer is told at once.
 * The guard allows what it cannot judge quickly, and all writes for a Site that has
 * UNENCRYPTED_ANNOTATION.
 *
 * Threads: the writer of a hub's own store.
 * Errors: SITE_ENCRYPTS; those of the store. */
#ifndef SYNC_FLEET_SECRET_GUARD_H
#define SYNC_FLEET_SECRET_GUARD_H

#include "shim/store/sync.h"

/* For store_config.check_put. */
enum err secret_guard_check(struct apply *apply, struct bytes key, struct bytes value);

#endif
