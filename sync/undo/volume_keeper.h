/* SPDX-License-Identifier: Apache-2.0 */
/* volume_keeper.h - keeps released volumes for a while (docs/internals/undo.md).
 *
 * The checks refuse a client's write that would destroy a volume's data.  The keeper's thread then
 * rewrites that volume as a kept one (sync/core/ledger/kept_volume.h), after which the client's
 * next attempt is harmless.  The thread also frees kept volumes, and returns them to restored
 * claims.  It needs only the store, and no sync.
 *
 * Ownership: new, start, halt, stop, free.  Start it after the store, halt it before the store
 * stops, and stop it afterwards.  Those functions and volume_keeper_list() accept NULL.
 * Threads: the checks run on the writer, and the last three functions on any thread. */
#ifndef SYNC_UNDO_VOLUME_KEEPER_H
#define SYNC_UNDO_VOLUME_KEEPER_H

#include "shim/store/sync.h"
#include "sync/core/codec/lifecycle.h"

#include <jansson.h>

struct volume_keeper;

struct volume_keeper_config {
	int64_t term_ms_max; /* 0: no further volumes are kept, but existing terms still end */
	const struct clock *clock;
	bool is_idle; /* The store has no volumes of its own, so no thread is started. */
	/* The callbacks run on the writer and the keeper's thread.  A twin has no controllers. */
	bool (*has_controllers)(void *context, struct bytes key);
	bool (*may_write)(void *context); /* false whenever clients may not write */
	void *context;
};

enum err volume_keeper_new(const struct volume_keeper_config *config,
			   struct volume_keeper **ret_keeper);
enum err volume_keeper_start(struct volume_keeper *keeper, struct store *store);
void volume_keeper_halt(struct volume_keeper *keeper); /* begins no further write */
void volume_keeper_stop(struct volume_keeper *keeper); /* waits for a write in progress */
void volume_keeper_free(struct volume_keeper *keeper);

/* One round of the thread's work, for callers that decide the time instead of starting it. */
void volume_keeper_turn(struct volume_keeper *keeper, struct store *store);

/* These are a store_config.check_put, and a check_delete for single keys.  Their errors are
 * VOLUME_NOT_KEPT_YET and VOLUME_KEPT, and those of the store. */
enum err volume_keeper_check_put(struct volume_keeper *keeper, struct apply *apply,
				 struct bytes key, struct bytes value);
enum err volume_keeper_check_delete(struct volume_keeper *keeper, struct apply *apply,
				    struct bytes key);

/* Only the leader of a pair writes, but each member knows its own disks.  A wish is the digest of
 * the key of the volume that a machine needs to have freed, or 0. */
uint64_t volume_keeper_wish(struct volume_keeper *keeper);
void volume_keeper_set_peer_wish(struct volume_keeper *keeper, uint64_t wish);

/* A new array with the kept volumes as of the last round (volume_list.h); NULL: no memory. */
json_t *volume_keeper_list(struct volume_keeper *keeper);

#endif
