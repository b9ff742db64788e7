/* SPDX-License-Identifier: Apache-2.0 */
/* answer.h - short answers to people and programs: one word or sentence under a name.
 *
 *   text    the sentence; an error behind "kedge: "
 *   JSON    {"NAME": "the sentence"}
 *
 * Threads: the control socket's loop.  The call is answered by it. */
#ifndef SHIM_APP_RUNTIME_ANSWER_H
#define SHIM_APP_RUNTIME_ANSWER_H

#include "shim/app/runtime/control.h"
#include "shim/output/out.h"
#include "sync/inspect/inspect.h"

struct answer_to {
	struct control_call *call;
	enum out_form form;
};

void answer_say(const struct answer_to *to, const char *name, const char *text);
void answer_error(const struct answer_to *to, int exit_status, const char *problem);
/* Sends a structured answer, and frees it. */
void answer_out(const struct answer_to *to, int exit_status, struct out *out);
/* Where sync_daemon_inspect() finds no site: names the hub that serves it, if one does. */
struct sync_daemon;
void answer_no_site(struct sync_daemon *sync, const struct answer_to *to, const char *site);
/* For an answer of sync's. */
int answer_exit_status(enum answer_status status);

#endif
