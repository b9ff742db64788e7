/* SPDX-License-Identifier: Apache-2.0 */
/* own_troubles.h - the problems of this server itself, as opposed to those of its links and sites.
 *
 * `kedge status`, `kedge doctor`, the status page, the metric kedge_problem and the report to the
 * hub all derive from these functions.  Threads: any; they may block on the disk. */
#ifndef SHIM_APP_STATUS_OWN_TROUBLES_H
#define SHIM_APP_STATUS_OWN_TROUBLES_H

#include "shim/app/runtime/program.h"

/* Adds them to the open list, in the form of trouble.h, without the conditions of a pair. */
void own_troubles_put(struct program *program, struct out *out);
/* The names of those that need an operator, with the conditions of a pair.  `context` is the
 * program. */
struct problem_list own_troubles_summarize(void *context);
/* The latest summary, together with that of the other member of a pair.  It does not block. */
struct problem_list own_troubles_of_site(struct program *program);

#endif
