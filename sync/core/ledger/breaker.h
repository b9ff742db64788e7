/* SPDX-License-Identifier: Apache-2.0 */
/* breaker.h - counts the deletes that other sides bring, by kind and namespace.
 *
 * Keys of one kind in one namespace stand in one folder: /registry/pods/shop/.  In a period a
 * folder may become smaller by so many keys; deletes beyond that are to be held.  What comes and
 * goes, as pods of a rollout do, leaves it as large as it was.  A new period begins with the first
 * delete after the last one is over.
 *
 * The caller counts the folders and applies the limits (sync/core/engine/gate/gate_breaker.c).
 *
 * The record `breaker` carries the periods over a restart or a failover.  It has five varints for
 * each folder: name, begin_wall_ms, deletes, keys_max + 1, and is_open.
 *
 * Ownership: zeroed memory .. breaker_fini.  Threads: one at a time.
 * Limits: BREAKER_FOLDERS_MAX folders; the one with the oldest period goes for another. */
#ifndef SYNC_CORE_LEDGER_BREAKER_H
#define SYNC_CORE_LEDGER_BREAKER_H

#include "sync/core/causal/vector.h"
#include "sync/core/ledger/space.h"

#include <stdint.h>

struct breaker_folder {
	uint64_t name; /* a digest */
	int64_t begin_ms;
	int64_t begin_wall_ms; /* 0: unknown */
	int64_t deletes;
	int64_t tried;	  /* more of them, by an operation that is not durable yet */
	int64_t keys;	  /* at the last count */
	int64_t keys_max; /* the highest count in this period; < 0: not counted yet */
	int64_t left;	  /* deletes that may pass before the next count */
	int64_t recent;	  /* of the keys at the first count, those that marks[0] lacks */
	bool wants_count;
	bool is_counted; /* `keys` was counted for the operation under way */
	bool is_open;	 /* All deletes in this folder are held in this period. */
};

struct breaker {
	struct breaker_folder *folders;
	size_t count;
	int64_t tracked_ms; /* the time of the last breaker_track() */
	/* The site's vector at the start of the previous and of the current period of a connection.
	 * An object is recent if the first vector lacks its creation. */
	struct vector marks[2];
	int64_t marked_ms;
	bool is_marked; /* Clear this to start both periods again. */
};

struct breaker_bounds {
	int64_t deletes_min; /* so many always pass */
	int64_t permille;    /* ... and this part of the folder */
};

void breaker_fini(struct breaker *breaker);

/* /registry/pods/shop/ of /registry/pods/shop/web */
struct bytes breaker_folder_of(struct bytes key);

/* Returns NULL if the folder is not tracked. */
struct breaker_folder *breaker_find(const struct breaker *breaker, struct bytes folder);
/* Returns the folder in its current period, valid until the next call; NULL if memory runs out. */
struct breaker_folder *breaker_track(struct breaker *breaker, struct bytes name, int64_t now_ms,
				     int64_t wall_ms);
void breaker_set_keys(struct breaker_folder *folder, int64_t keys,
		      const struct breaker_bounds *bounds);
/* After an operation: its deletes count if it is durable. */
void breaker_settle(struct breaker *breaker, bool is_durable);
/* A person has let them go: the folder's next period begins. */
enum err breaker_reset(struct breaker *breaker, struct space_apply *apply, struct bytes folder);

/* Writes the record, including the deletes of the operation under way. */
enum err breaker_save(const struct breaker *breaker, struct space_apply *apply);
/* If the wall clock is unknown or has gone back, the stored periods begin again now. */
enum err breaker_load(struct breaker *breaker, struct space_reader *reader, int64_t now_ms,
		      int64_t wall_ms);

#endif
