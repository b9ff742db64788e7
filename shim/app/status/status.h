/* SPDX-License-Identifier: Apache-2.0 */
/* status.h - all that the status page tells, as one answer: this is its JSON, and page.h draws it.
 *
 * Times are RFC 3339, sizes bytes; names are those of `kedge status --output json` where both say
 * the same.  Keys are shown, values never.
 *
 * Threads: where people's questions are answered: sync's loop, or the net loop without sync.
 * Limits: STATUS_*; a list that is cut says how many there are. */
#ifndef SHIM_APP_STATUS_STATUS_H
#define SHIM_APP_STATUS_STATUS_H

#include "shim/app/runtime/program.h"
#include "shim/output/out.h"

#define STATUS_CONFLICTS_MAX 20 /* with explanations: some ms of sync's loop */

/* The figures of this server or of a site. */
void status_put_figures(struct out *out, const struct health *health);
/* The JSON members "pair" and "pair-status"; nothing without a pair. */
void status_put_pair(struct program *program, struct out *out);
/* Whether authentication locks out clients; nothing while it is disabled. */
void status_put_authentication(struct program *program, struct out *out);
void status_page_put(struct program *program, struct out *out);

#endif
