/* SPDX-License-Identifier: Apache-2.0 */
/* site_findings.h - the hub's answer to `kedge doctor --site`.  Threads: the daemon's loop. */
#ifndef SHIM_APP_SERVE_SITE_FINDINGS_H
#define SHIM_APP_SERVE_SITE_FINDINGS_H

#include "shim/app/runtime/request.h"

void site_findings_answer(struct program *program, const struct control_request *request);

#endif
