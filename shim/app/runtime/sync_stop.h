/* SPDX-License-Identifier: Apache-2.0 */
/* sync_stop.h - a server whose sync identity is damaged serves its clients without sync.  So does
 * a site whose identity or rule file has the profile shared, which releases up to 0.7.0 had,
 * and a server that has lost its rules (sync/host/rule_record.h).
 *
 * The rows that it writes have no sync metadata.  They replicate later, like rows from before a
 * site joined its hub (sync/core/engine/attach.c).  The server restarts when the file is valid
 * again.
 *
 * Threads: sync_stop_check() runs on the thread of the self-check, the others during the start. */
#ifndef SHIM_APP_RUNTIME_SYNC_STOP_H
#define SHIM_APP_RUNTIME_SYNC_STOP_H

#include "shim/app/config/config.h"
#include "shim/base/problem.h"

#define SYNC_STOP_RULES "sync-rules"

struct program;

struct sync_stop {
	const char *file;	   /* a name in DATA_DIR/sync, or SYNC_STOP_RULES; NULL: none */
	const char *shared_remedy; /* NULL: the file is damaged */
};

/* Finds why a server would start without sync.  A hub on etcd has nothing else to serve, so it
 * refuses to start instead. */
struct sync_stop sync_stop_cause(const struct config *config, char problem[PROBLEM_BYTES]);
/* Call it when the store is open, and before clients can write. */
enum err sync_stop_begin(struct program *program);
void sync_stop_check(void *context);

#endif
