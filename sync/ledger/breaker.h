/* SPDX-License-Identifier: Apache-2.0 */
/* breaker.h - counts the deletes that other sides bring, by kind and namespace.
 *
 * Keys of one kind in one namespace stand in one folder: /registry/pods/shop/.  In a period a
 * folder may become smaller by so many keys; deletes beyond that are to be held.  What comes and
 * goes, as pods of a rollout do, leaves it as large as it was.  A new period begins with the first
 * delete after the last one is over.
 *
 * Counting what a folder holds is left to the caller: once in a period, and before each operation
 * when more than `deletes_min` went (breaker_expect()).
 *
 * Ownership: zeroed memory .. breaker_fini.  Threads: one at a time.
 * Limits: BREAKER_FOLDERS_MAX folders; the one with the oldest period goes for another. */
#ifndef SYNC_LEDGER_BREAKER_H
#define SYNC_LEDGER_BREAKER_H

#include "shim/base/bytes.h"
#include "shim/base/err.h"

#include <stdint.h>

/* The stricter count for the folder of a cluster-scoped kind (sync/engine/gate/gate_cluster.c). */
struct breaker_kind {
	int64_t objects;     /* before the operation under way */
	int64_t objects_max; /* in this period */
	int64_t deletes;     /* in this period */
	int64_t tried;	     /* more of them, by an operation that is not durable yet */
	bool is_counted;     /* `objects` is of the operation under way */
	bool is_open;	     /* all deletes wait, until an approval or the end of the period */
};

struct breaker_folder {
	uint64_t name; /* a digest */
	int64_t begin_ms;
	int64_t deletes;
	int64_t tried;	  /* more of them, by an operation that is not durable yet */
	int64_t expected; /* of the operation that is prepared */
	int64_t keys_max; /* that were seen in it in this period; < 0: not counted yet */
	int64_t left;	  /* that may go in this operation */
	struct breaker_kind kind;
};

struct breaker {
	struct breaker_folder *folders;
	size_t count;
};

struct breaker_bounds {
	int64_t deletes_min; /* so many always pass */
	int64_t permille;    /* ... and this part of the folder */
};

void breaker_fini(struct breaker *breaker);

/* /registry/pods/shop/ of /registry/pods/shop/web */
struct bytes breaker_folder_of(struct bytes key);

/* Before an operation: one more delete is to come.  ret_counts: breaker_set_keys() is wanted. */
enum err breaker_expect(struct breaker *breaker, struct bytes folder, int64_t now_ms,
			const struct breaker_bounds *bounds, bool *ret_counts);
void breaker_set_keys(struct breaker *breaker, struct bytes folder, int64_t keys,
		      const struct breaker_bounds *bounds);
/* During it: whether one more may pass. */
enum err breaker_passes(struct breaker *breaker, struct bytes folder, int64_t now_ms,
			const struct breaker_bounds *bounds, bool *ret_passes);
/* The count of a cluster-scoped kind in the current period; valid until the next call. */
enum err breaker_kind_of(struct breaker *breaker, struct bytes folder, int64_t now_ms,
			 struct breaker_kind **ret_kind);
/* After it: what it did counts, if it is durable. */
void breaker_settle(struct breaker *breaker, bool is_durable);
/* A person has let them go: the folder's next period begins. */
void breaker_reset(struct breaker *breaker, struct bytes folder);

#endif
