/* SPDX-License-Identifier: Apache-2.0 */
/* replace_check.h - checks that the twin which a replacement machine would receive is complete. */
#ifndef SHIM_APP_COMMANDS_REPLACE_CHECK_H
#define SHIM_APP_COMMANDS_REPLACE_CHECK_H

#include "shim/app/cli/invocation.h"

/* Prints warnings.  Returns a static text that says why `kedge site replace` must not continue, or
 * NULL. */
const char *replace_check(const struct invocation *call);

#endif
