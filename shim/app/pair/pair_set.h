/* SPDX-License-Identifier: Apache-2.0 */
/* pair_set.h - answers `kedge pair set` and `kedge pair replace` on the control socket.
 *
 * The words are "pair set [--witness W] [--witness-token=TOKEN] [--address LIST]" and
 * "pair replace [--address LIST]", each with an optional --output. The client turns
 * --witness-token-file into --witness-token, because the server may be unable to read the file.
 * Threads: the control socket's loop. */
#ifndef SHIM_SERVE_PAIR_SET_H
#define SHIM_SERVE_PAIR_SET_H

#include "shim/program/answer.h"
#include "shim/program/program.h"

/* program->pair is not NULL. */
void pair_set_answer(struct program *program, const struct answer_to *to, char **words,
		     int word_count);

#endif
