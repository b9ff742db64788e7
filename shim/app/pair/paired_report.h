/* SPDX-License-Identifier: Apache-2.0 */
/* paired_report.h - the state of a pair as text, JSON and metrics.
 *
 * Threads: any.  All but the metrics read the data directory.  The program must be in a pair. */
#ifndef SHIM_APP_PAIR_PAIRED_REPORT_H
#define SHIM_APP_PAIR_PAIRED_REPORT_H

#include "shim/app/runtime/program.h"
#include "shim/output/out.h"
#include "shim/pair/pair.h"

/* "leader", "follower" and so on. */
const char *paired_role_name(enum pair_role role);
/* The answer of `kedge pair status`. */
void paired_report(struct program *program, const struct pair_status *status, enum out_form form,
		   struct out *out);
/* See program.report_pair. */
void paired_report_summary(struct program *program, enum out_form form, struct out *out);
/* See program.add_pair_problems. */
void paired_report_problems(const struct program *program, struct problems *problems);
/* Writes the metric kedge_pair_condition. */
bool paired_report_metrics(const struct program *program, const struct pair_status *status,
			   struct buffer *out);

#endif
