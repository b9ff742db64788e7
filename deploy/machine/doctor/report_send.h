/* SPDX-License-Identifier: Apache-2.0 */
/* report_send.h - `kedge doctor --send`: sends the recorded findings of this machine to its hub.
 *
 * The command only reads the data directory, and needs no server.  It gives up root before it opens
 * a connection.  An unreachable hub is not an error, and prints nothing unless JSON is requested,
 * because the journal is usually on flash storage. */
#ifndef DEPLOY_MACHINE_DOCTOR_REPORT_SEND_H
#define DEPLOY_MACHINE_DOCTOR_REPORT_SEND_H

#include "shim/app/cli/invocation.h"

/* Returns an exit status. */
int report_send_run(const struct invocation *call);

#endif
