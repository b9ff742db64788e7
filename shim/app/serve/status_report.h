/* SPDX-License-Identifier: Apache-2.0 */
/* status_report.h - the list of problems in `kedge status`.
 *
 * Threads: the control socket's loop.  Errors: stay with the answer (shim/output/out.h). */
#ifndef SHIM_APP_SERVE_STATUS_REPORT_H
#define SHIM_APP_SERVE_STATUS_REPORT_H

#include "shim/app/runtime/program.h"
#include "shim/app/runtime/request.h"
#include "shim/output/out.h"

/* Adds the kept volumes of this server and of its twins, if there are any. */
void status_report_volumes(struct program *program, const struct control_request *request,
			   struct out *out);
/* Adds "problems", those of this server and of its sites with the most severe first, and
 * "needs-operator", which is true if one of them is critical or a warning. */
void status_report_problems(struct program *program, enum out_form form, struct out *out);

#endif
