/* SPDX-License-Identifier: Apache-2.0 */
/* twin_check.h - checks that the twin which a replacement machine would receive is complete. */
#ifndef SHIM_APP_COMMANDS_TWIN_CHECK_H
#define SHIM_APP_COMMANDS_TWIN_CHECK_H

#include "shim/app/cli/invocation.h"

/* Prints warnings.  Returns a static text that says why `kedge site replace` must not continue, or
 * NULL. */
const char *twin_check_for_replacement(const struct invocation *call);

#endif
