/* SPDX-License-Identifier: Apache-2.0 */
/* site_answer.h - the `kedge site` commands that need a running hub.
 *
 *   site-purge NAME [--dry-run]     the second half of `kedge site remove NAME --purge`
 *   site-set-preview NAME --namespaces LIST     `kedge site set --dry-run`
 *   site-confirm-restore
 *
 * Threads: the sync daemon's loop. */
#ifndef SHIM_APP_SERVE_SITE_ANSWER_H
#define SHIM_APP_SERVE_SITE_ANSWER_H

#include "shim/app/runtime/answer.h"
#include "sync/host/daemon.h"

/* Answers the call, now or later. */
void site_answer(struct sync_daemon *sync, const struct answer_to *to, char **words,
		 int word_count);

#endif
