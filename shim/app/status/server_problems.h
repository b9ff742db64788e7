/* SPDX-License-Identifier: Apache-2.0 */
/* server_problems.h - collects the problems of this server and its machine.
 *
 * `kedge status`, `kedge doctor`, the status page, the metric kedge_problem and the report to the
 * hub all show this collection.  The last two must not wait for the disk, so they use summaries
 * that are a few seconds old.  sync/hub/site_problems.h collects the problems of a hub's sites. */
#ifndef SHIM_APP_STATUS_SERVER_PROBLEMS_H
#define SHIM_APP_STATUS_SERVER_PROBLEMS_H

#include "shim/app/runtime/program.h"
#include "shim/metrics/kube_certificates.h"
#include "shim/output/problems.h"

/* Threads: the control socket's loop.  It may block on the disk. */
void server_problems_collect(struct program *program, struct problems *problems);
/* The remedy for a database file that is gone, or NULL if it is in place.  Threads: any. */
const char *server_problems_rescue(struct program *program);
/* This is self_check_sources.summarize.  The context is the program. */
struct problem_list server_problems_summarize(void *context);
/* Threads: any. */
struct problem_list server_problems_for_metrics(struct program *program);
/* Includes the problems of the other member of a pair.  Threads: the loop of sync. */
struct problem_list server_problems_for_hub(struct program *program);

void server_problems_add_kube(struct problems *problems,
			      const struct kube_certificates *certificates, int64_t now_s);

#endif
