/* SPDX-License-Identifier: Apache-2.0 */
/* paste.h - a token on standard input: whoever has it can join, and every user of a machine sees
 * the arguments of a process. */
#ifndef SHIM_VERB_PASTE_H
#define SHIM_VERB_PASTE_H

#include "shim/base/bytes.h"

#include <stdbool.h>

#define PASTE_BYTES_MAX (64 * 1024)

/* "-" reads standard input.  At a terminal it says what it waits for, and ends with the line
 * with which the token is whole, so that nobody has to end the input; else it takes all that comes.
 * Any other argument is the token, and is taken out of the arguments.  Valid until the next
 * call. */
struct bytes paste_read(char *argument, const char *printer, bool (*is_whole)(struct bytes text));

#endif
