/* SPDX-License-Identifier: Apache-2.0 */
/* status_sites.h - the sites of a hub, or the hub of a site, in the JSON of the status page. */
#ifndef SHIM_APP_STATUS_STATUS_SITES_H
#define SHIM_APP_STATUS_STATUS_SITES_H

#include "shim/app/runtime/program.h"
#include "shim/output/out.h"

#define STATUS_SITES_MAX 500

void status_sites_put(struct program *program, struct out *out);

#endif
