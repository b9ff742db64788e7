/* SPDX-License-Identifier: Apache-2.0 */
/* self_repair.h - a server that finds damage stops, rebuilds its database, and starts again.
 *
 * A member of a pair decides this together with its peer (paired.h). */
#ifndef SHIM_APP_REPAIR_SELF_REPAIR_H
#define SHIM_APP_REPAIR_SELF_REPAIR_H

#include "shim/base/problem.h"

struct program;

/* Stops the server if the verifier has found damage, unless `obstacle` says why a repair cannot
 * begin.  It also restarts a server that a full disk has left unable to write, once there is space.
 * The context is the program.  It runs on the thread of the self-check. */
void self_repair_consider(void *context, char obstacle[PROBLEM_BYTES]);
/* Saves what the repair needs from the stopped store, directly before store_close(). */
void self_repair_remember(struct program *program);
/* Call it with the exit status after everything has stopped.  Returns the new status, and sets
 * program->restarts if the server can start again. */
int self_repair_run(struct program *program, int status);

#endif
