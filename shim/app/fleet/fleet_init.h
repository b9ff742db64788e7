/* SPDX-License-Identifier: Apache-2.0 */
/* fleet_init.h - `kedge fleet init`: prepares the directory of `kedge fleet serve`. */
#ifndef SHIM_APP_FLEET_FLEET_INIT_H
#define SHIM_APP_FLEET_FLEET_INIT_H

#include "shim/app/cli/invocation.h"

int fleet_init_run(const struct invocation *call);

#endif
