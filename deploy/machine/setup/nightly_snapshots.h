/* SPDX-License-Identifier: Apache-2.0 */
/* nightly_snapshots.h - the step of `kedge setup` that enables kedge-snapshot.timer.
 *
 * A timer that the operator has masked stays off.  Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_NIGHTLY_SNAPSHOTS_H
#define DEPLOY_MACHINE_SETUP_NIGHTLY_SNAPSHOTS_H

#include "deploy/machine/setup/managed_files.h"

void nightly_snapshots_describe(const struct setup *setup, struct managed_files *files);
/* Call after the files are written. */
bool nightly_snapshots_enable(struct setup *setup);

#endif
