/* SPDX-License-Identifier: Apache-2.0 */
/* waits.h - `kedge wait`, the server's side: for all that a token names, here; or for one object,
 * at the other side.
 *
 * An object is looked for each WAIT_LOOK_MS; that costs a look at the rows of the log that the peer
 * has not acknowledged.
 *
 * Threads: the control socket's loop, which is that of sync. */
#ifndef SHIM_APP_SERVE_WAITS_H
#define SHIM_APP_SERVE_WAITS_H

#include "shim/app/runtime/request.h"

#define WAIT_LOOK_MS 200

request_fn wait_answer;

#endif
