/* SPDX-License-Identifier: Apache-2.0 */
/* pair_set.h - answers `kedge pair set` and `kedge pair replace` on the control socket.
 *
 * The client turns --witness-token-file into --witness-token, because the server may be unable to
 * read the file.
 * Threads: the control socket's loop. */
#ifndef SHIM_APP_PAIR_PAIR_SET_H
#define SHIM_APP_PAIR_PAIR_SET_H

#include "shim/app/runtime/program.h"
#include "shim/app/runtime/request.h"

/* The server must be in a pair. */
request_fn pair_set_answer;
/* Begins a check of the database, which `kedge pair replace` has found to be corrupt. */
request_fn pair_set_answer_check;

#endif
