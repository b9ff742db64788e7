/* SPDX-License-Identifier: Apache-2.0 */
/* live.h - the live keys of a data folder at its newest revision, for `kedge export`.
 *
 * The folder's server may be running; the folder is read as shell.h tells, and nothing changes in
 * it.  Ownership: live_open() .. live_close(); keys are valid during the call, or until the next.
 * Threads: one.  Errors: in words. */
#ifndef SHIM_SNAPSHOT_LIVE_H
#define SHIM_SNAPSHOT_LIVE_H

#include "shim/store/store.h"

struct live;

enum err live_open(const char *data_dir, struct live **ret_live, char problem[STORE_PROBLEM_BYTES]);
void live_close(struct live *live);

int64_t live_revision(const struct live *live);
int64_t live_count(const struct live *live);
int64_t live_restored(const struct live *live); /* see store_restored() */

/* Whether a server that runs on the folder has written since; leases that ended do not count. */
enum err live_written(const struct live *live, bool *ret_written,
		      char problem[STORE_PROBLEM_BYTES]);

/* In the order in which they were written last; what fn returns ends it and is returned. */
typedef enum err live_key_fn(void *context, const struct kv *kv, char *problem);
enum err live_keys(struct live *live, live_key_fn *fn, void *context,
		   char problem[STORE_PROBLEM_BYTES]);

enum err live_get(struct live *live, struct bytes key, struct kv *ret_kv, bool *ret_found,
		  char problem[STORE_PROBLEM_BYTES]);

/* By their ids. */
typedef enum err live_lease_fn(void *context, int64_t id, int64_t ttl_seconds);
enum err live_leases(struct live *live, live_lease_fn *fn, void *context,
		     char problem[STORE_PROBLEM_BYTES]);

#endif
