/* SPDX-License-Identifier: Apache-2.0 */
/* twin_command.h - `kedge twin`: an API server on a twin, for one command or as a service. */
#ifndef SHIM_APP_TWIN_TWIN_COMMAND_H
#define SHIM_APP_TWIN_TWIN_COMMAND_H

#include "shim/app/cli/invocation.h"

int twin_command_run(const struct invocation *call);

#endif
