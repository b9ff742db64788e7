/* SPDX-License-Identifier: Apache-2.0 */
/* twin_command.h - `kedge twin`: an API server on a twin, for one command or as a service. */
#ifndef SYNC_TWIN_APISERVER_TWIN_COMMAND_H
#define SYNC_TWIN_APISERVER_TWIN_COMMAND_H

#include "shim/app/cli/invocation.h"

int twin_command_run(const struct invocation *call);

#endif
