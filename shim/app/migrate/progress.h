/* SPDX-License-Identifier: Apache-2.0 */
/* progress.h - how far a long copy has come, for who waits: on a terminal one line that changes,
 * elsewhere a line each PROGRESS_LINE_S seconds.  On stderr.  Threads: one. */
#ifndef SHIM_APP_MIGRATE_PROGRESS_H
#define SHIM_APP_MIGRATE_PROGRESS_H

#include "api/op.h"

#define PROGRESS_LINE_S 10

struct progress {
	const char *doing; /* "reading" */
	int64_t keys_total;
	int64_t keys;
	int64_t bytes;
	int64_t begun_ns;
	int64_t told_ns;
	bool is_terminal;
};

void progress_begin(struct progress *progress, const char *doing, int64_t keys_total);
void progress_step(struct progress *progress, const struct kv *kv); /* one key more */
void progress_end(struct progress *progress);

#endif
