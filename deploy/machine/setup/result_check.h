/* SPDX-License-Identifier: Apache-2.0 */
/* result_check.h - checks that the planned files would give kedge and k3s the requested settings.
 *
 * Both programs merge several files, so an operator's file can override ours, or take effect again
 * when ours is removed.  Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_RESULT_CHECK_H
#define DEPLOY_MACHINE_SETUP_RESULT_CHECK_H

#include "deploy/machine/setup/managed_files.h"

/* These change nothing. */
bool result_check_kedge(struct setup *setup, const struct managed_files *files);
bool result_check_k3s(struct setup *setup, const struct managed_files *files);

/* With --pod-access or a limit of the hub, plans a restart if the configuration has changed since
 * the server started. */
bool result_note_stale_server(struct setup *setup, bool limits_hub);

#endif
