/* SPDX-License-Identifier: Apache-2.0 */
/* answers.h - the server side of the commands that arrive on the control socket.
 *
 * Threads: the control socket's loop. */
#ifndef SHIM_APP_SERVE_ANSWERS_H
#define SHIM_APP_SERVE_ANSWERS_H

#include "shim/app/runtime/request.h"

extern const struct request_type request_types[]; /* ends with an empty row */

/* Parses a request and calls its handler.  The context is the program. */
void answers_on_call(void *context, struct control_call *call, char **words, int word_count);

#endif
