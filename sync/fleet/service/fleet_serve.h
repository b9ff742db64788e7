/* SPDX-License-Identifier: Apache-2.0 */
/* fleet_serve.h - `kedge fleet serve`: the API server for the desired state of all sites. */
#ifndef SYNC_FLEET_SERVICE_FLEET_SERVE_H
#define SYNC_FLEET_SERVICE_FLEET_SERVE_H

#include "shim/app/cli/invocation.h"

int fleet_serve_run(const struct invocation *call);

#endif
