/* SPDX-License-Identifier: Apache-2.0 */
/* paste.h - reads a join token from standard input.  A token is a secret, and every user of a
 * machine can see the arguments of a process. */
#ifndef SHIM_APP_CLI_PASTE_H
#define SHIM_APP_CLI_PASTE_H

#include "shim/base/bytes.h"

#include <stdbool.h>

#define PASTE_BYTES_MAX (64 * 1024)

/* Returns the token, which is valid until the next call.  The argument "-" reads standard input: on
 * a terminal, it prompts and stops at the line that completes the token; otherwise it reads to the
 * end.  Any other argument is the token itself, and is erased from the process's arguments. */
struct bytes paste_read(char *argument, const char *printer, bool (*is_whole)(struct bytes text));

#endif
