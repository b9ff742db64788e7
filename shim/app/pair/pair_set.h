/* SPDX-License-Identifier: Apache-2.0 */
/* pair_set.h - answers `kedge pair set` and `kedge pair replace` on the control socket.
 *
 * The words are "pair set [--witness W] [--witness-token=TOKEN] [--address LIST]" and
 * "pair replace [--address LIST]", each with an optional --output. The client turns
 * --witness-token-file into --witness-token, because the server may be unable to read the file.
 * Threads: the control socket's loop. */
#ifndef SHIM_APP_PAIR_PAIR_SET_H
#define SHIM_APP_PAIR_PAIR_SET_H

#include "shim/app/runtime/answer.h"
#include "shim/app/runtime/program.h"

/* The server must be in a pair. */
void pair_set_answer(struct program *program, const struct answer_to *to, char **words,
		     int word_count);

#endif
