/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot.h - the keys of a group as of one moment, with what two sites compare of them.
 *
 * The store's pin holds the rows.  The keys and a hash of each state are read once, in slices.  The
 * snapshot has its own copy of the scope, so a change of the rules does not affect that scan.
 * Ownership: snapshot_new .. snapshot_free; before the store's reader ends. */
#ifndef SYNC_ENGINE_SNAPSHOT_H
#define SYNC_ENGINE_SNAPSHOT_H

#include "sync/core/engine/internal.h"
#include "sync/core/engine/scan_slice.h"
#include "sync/core/reconcile/reconcile.h"

struct snapshot {
	struct engine *engine;
	enum group group;
	struct store_keys *pinned;
	int64_t revision;
	struct vector vector; /* at it */
	struct scope *scope;
	char namespaces[COVER_BYTES_MAX + 1]; /* that the peer replicates */
	struct chain_point chain;	      /* its newest row, which may be a deletion */
	struct arena arena;		      /* of the keys */
	struct sequence sequence;
	uint64_t live_bytes;	  /* of the keys in the sequence, their states and their values */
	struct vector unreceived; /* the writes that the peer lacks */
	bool has_lost_write;	  /* One of them is a placeholder, and is not doubted yet. */
	bool has_keys;
	int64_t log_read_to; /* after the keys, the log is searched for deletions */
	bool is_complete;    /* Until then, `chain` and `sequence` must not be used. */
};

/* Pins the current revision, and reads nothing yet.  other: the writes that the peer has. */
enum err snapshot_new(struct engine *engine, enum group group, const struct engine_peer *peer,
		      const struct vector *other, struct snapshot **ret_snapshot);
/* Continues the scan until the slice is over or the snapshot is complete. */
enum err snapshot_scan(struct snapshot *snapshot, struct scan_slice *slice);
void snapshot_free(struct snapshot *snapshot);

/* A key as of the moment; without meta and not live where there is none. */
enum err snapshot_key(struct snapshot *snapshot, struct bytes key, struct arena *arena,
		      struct apply_row *ret_row);

#endif
