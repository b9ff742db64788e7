/* SPDX-License-Identifier: Apache-2.0 */
/* controller_restart.h - ends the controller manager of a site that has lost data.
 *
 * sync/engine/recovery/recovery.h explains why it must not see the objects disappear.  One with
 * leader election exits by itself while clients wait.  The others need restart_request.h.
 *
 * Threads: one.  Errors: a line in the log. */
#ifndef SHIM_APP_REPAIR_CONTROLLER_RESTART_H
#define SHIM_APP_REPAIR_CONTROLLER_RESTART_H

#include "shim/store/store.h"

#define CONTROLLER_RESTART_ADVICE \
	"restart kube-controller-manager or k3s, unless it has restarted since this loss. It may " \
	"otherwise delete the objects that return from the hub"

/* Call it before clients are served.  After a loss it requests the restart, and sleeps for as long
 * as that takes, unless the clients wait for a recovery anyway. */
void controller_restart_after_loss(const char *data_dir, struct store *store);

#endif
