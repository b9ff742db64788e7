/* SPDX-License-Identifier: Apache-2.0 */
/* site_answer.h - the `kedge site` commands that need a running hub.
 *
 * Threads: the sync daemon's loop. */
#ifndef SHIM_APP_SERVE_SITE_ANSWER_H
#define SHIM_APP_SERVE_SITE_ANSWER_H

#include "shim/app/runtime/request.h"

request_fn site_answer_purge;	/* the second half of `kedge site remove NAME --purge` */
request_fn site_answer_preview; /* `kedge site set --dry-run` */
request_fn site_answer_confirm; /* `kedge site confirm-restore` */

#endif
