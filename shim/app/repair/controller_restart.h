/* SPDX-License-Identifier: Apache-2.0 */
/* controller_restart.h - ends the controller manager after a loss of data or a restore.
 *
 * sync/core/engine/recovery/recovery.h explains why it must not see the objects disappear.  One
 * with leader election exits by itself while clients wait.  The others need restart_request.h.
 *
 * Threads: one.  Errors: a line in the log. */
#ifndef SHIM_APP_REPAIR_CONTROLLER_RESTART_H
#define SHIM_APP_REPAIR_CONTROLLER_RESTART_H

#include "shim/store/files/seen.h"
#include "shim/store/store.h"

#define CONTROLLER_RESTART_ADVICE \
	"restart kube-controller-manager or k3s, unless it has restarted since this loss. It may " \
	"otherwise delete the objects that return from the hub"

/* Call it before clients are served.  After a restore in place, or a loss at a site, it requests
 * the restart.  It then sleeps for as long as that takes, unless the clients wait for a recovery
 * anyway.  `before` is what clients had seen before this start. */
void controller_restart_if_needed(const char *data_dir, struct store *store,
				  const struct seen *before);

#endif
