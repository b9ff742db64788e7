/* SPDX-License-Identifier: Apache-2.0 */
/* sync_recovery.h - makes a database that has lost data safe for sync and authentication.
 *
 * It restores the users, and leaves the records with which each engine recovers from its peer
 * (sync/core/engine/recovery/recovery.h).  The clients of a single site wait until that is done.
 *
 * Threads: one, with one repair at a time.  Errors: in `problem`.  DAMAGED: the loss needs an
 * operator. */
#ifndef SHIM_APP_REPAIR_SYNC_RECOVERY_H
#define SHIM_APP_REPAIR_SYNC_RECOVERY_H

#include "shim/repair/rebuild.h"
#include "shim/store/store.h"

/* Sets `finish`, and accepts the losses from which this server can recover.  If LOSS_ROWS is
 * accepted already, clients do not wait for the hub.  The options must outlive the repair. */
void sync_recovery_prepare(struct rebuild_options *options);
/* The same for the member of a pair that has the best copy.  It accepts what a single server
 * would. */
void sync_recovery_prepare_best_copy(struct rebuild_options *options);

/* Call it before the store is opened.  If the database is missing or empty, and the directory shows
 * that the server had users or was a site, it returns DAMAGED, so that a repair follows. */
enum err sync_recovery_check_lost(const char *data_dir, char problem[PROBLEM_BYTES]);

/* Whether the server has joined a hub, and is not a member of a pair. */
bool sync_recovery_is_single_site(const char *data_dir);

#endif
