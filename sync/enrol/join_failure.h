/* SPDX-License-Identifier: Apache-2.0 */
/* join_failure.h - the last error of `kedge join --wait`, for `kedge status` and `kedge doctor`.
 *
 * DATA_DIR/sync/join-failure contains "refused: TEXT" or "failed: TEXT".  Every attempt rewrites
 * the file, so an old one means that the operator has stopped the command, and is ignored.
 * Threads: any. */
#ifndef SYNC_ENROL_JOIN_FAILURE_H
#define SYNC_ENROL_JOIN_FAILURE_H

#include "sync/enrol/name.h"

#define JOIN_FAILURE_FILE "join-failure"
#define JOIN_RETRY_S_MAX 300	      /* between attempts while the hub is unreachable */
#define JOIN_REFUSED_RETRY_S_MAX 3600 /* between attempts that the hub refuses */

struct join_failure {
	bool is_refused; /* the token or the name is unusable, so waiting will not help */
	char cause[ENROL_PROBLEM_BYTES];
	char remedy[ENROL_PROBLEM_BYTES];
};

/* `text` has the form "CAUSE. REMEDY".  Errors are only logged, because the join goes on. */
void join_failure_save(const char *data_dir, bool is_refused, const char *text);
/* False: no join has failed recently. */
bool join_failure_load(const char *data_dir, int64_t now_s, struct join_failure *ret_failure);

#endif
