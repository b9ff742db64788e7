/* SPDX-License-Identifier: Apache-2.0 */
/* fleet_init.h - `kedge fleet init`: prepares the directory of `kedge fleet serve`. */
#ifndef SYNC_FLEET_SERVICE_FLEET_INIT_H
#define SYNC_FLEET_SERVICE_FLEET_INIT_H

#include "shim/app/cli/invocation.h"

int fleet_init_run(const struct invocation *call);

#endif
