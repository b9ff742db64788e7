/* SPDX-License-Identifier: Apache-2.0 */
/* answer.h - short answers to people and programs: one word or sentence under a name.
 *
 *   text    the sentence; an error behind "kedge: "
 *   JSON    {"NAME": "the sentence"}
 *
 * Threads: the control socket's loop.  The call is answered by it. */
#ifndef SHIM_PROGRAM_ANSWER_H
#define SHIM_PROGRAM_ANSWER_H

#include "shim/program/control.h"
#include "sync/inspect/inspect.h"
#include "sync/inspect/out.h"

#define ANSWER_NO_SUCH_SITE "there is no such site. Run `kedge site list` to see the sites"

struct answer_to {
	struct control_call *call;
	enum out_form form;
};

void answer_say(const struct answer_to *to, const char *name, const char *text);
void answer_error(const struct answer_to *to, int exit_status, const char *problem);
/* For an answer of sync's. */
int answer_exit_status(enum answer_status status);

#endif
