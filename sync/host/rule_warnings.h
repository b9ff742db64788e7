/* SPDX-License-Identifier: Apache-2.0 */
/* rule_warnings.h - the warnings about the rule file in effect, given the sites that exist now.
 *
 * Threads: the daemon's loop, or any thread before that runs. */
#ifndef SYNC_HOST_RULE_WARNINGS_H
#define SYNC_HOST_RULE_WARNINGS_H

#include "shim/output/out.h"
#include "sync/core/rules/warnings.h"
#include "sync/host/daemon.h"

void rule_warnings_visit(struct sync_daemon *daemon, rules_warning_fn *fn, void *context);
void rule_warnings_log(struct sync_daemon *daemon);
/* Adds the list `rule-warnings`, unless it is empty. */
void rule_warnings_put(struct sync_daemon *daemon, struct out *out);

#endif
