/* SPDX-License-Identifier: Apache-2.0 */
/* audit_trail.h - what this server tells the audit trail (shim/base/audit.h). */
#ifndef SHIM_APP_RUNTIME_AUDIT_TRAIL_H
#define SHIM_APP_RUNTIME_AUDIT_TRAIL_H

#include "api/op.h"
#include "shim/app/config/config.h"
#include "shim/app/runtime/control.h"
#include "shim/base/audit_file.h"
#include "shim/net/call.h"
#include "sync/host/daemon.h"

/* By --audit-log-path and its like; problem says why not.  Ends with audit_file_close(). */
enum err audit_open(const struct config *config, char problem[AUDIT_PROBLEM_BYTES]);

/* Writes an entry for a request on the control socket when the request is answered. */
void audit_call(struct control_call *call, char **words, int word_count);

/* What verbs leave in the folder (audit_take()), each second.  On the loop of sync. */
struct audit_left {
	struct loop_timer timer;
	const char *data_dir; /* borrowed; NULL: not started */
};

/* sync: NULL: no verb works on the folder beside this server, and nothing is started. */
void audit_left_start(struct audit_left *left, struct sync_daemon *sync, const char *data_dir);
void audit_left_stop(struct audit_left *left);

/* Each key that a client's write has written or deleted, and the user who did it. */
const void *audit_writer_of(struct call *call, const struct op *op);
void audit_written(const void *writer, const struct op *op);
/* Without --audit-writes: selects only the entries of sync/hub/etcd/command_audit.h. */
const void *audit_command_writer_of(struct call *call, const struct op *op);

#endif
