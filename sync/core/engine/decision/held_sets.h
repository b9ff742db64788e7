/* SPDX-License-Identifier: Apache-2.0 */
/* held_sets.h - groups the changes that a site holds into the sets of its report.
 *
 * The deletion of a namespace or a definition forms a set with the deletions that wait for it.
 * Other changes form a set if they have the same kind, namespace, reason and effect.  A set's ID
 * is the XOR of the fingerprints of its changes, so a few bytes identify thousands of them.
 *
 * Threads: the engine's, while no job runs; held_fingerprint() also runs on the writer. */
#ifndef SYNC_ENGINE_HELD_SETS_H
#define SYNC_ENGINE_HELD_SETS_H

#include "sync/core/engine/internal.h"
#include "sync/core/ledger/held_record.h"

/* Identifies the peer's change to a key. */
uint64_t held_fingerprint(const struct stamper *stamper, struct bytes key,
			  const struct held_record *held, const struct state *state);

/* The report is in the arena.  Sets that a guard holds come first. */
enum err held_sets_report(struct engine *engine, struct arena *arena,
			  struct held_report *ret_report);

struct held_member {
	struct bytes key;
	uint64_t fingerprint;
};

struct held_members {
	struct bytes set_key;
	struct held_member *list; /* in the order of their keys */
	size_t count;
	uint64_t id;
	bool is_reserved; /* Only the site may decide them. */
};

/* Finds the changes of a reported set that are still held, without those that joined it later. */
enum err held_sets_members(struct engine *engine, const struct held_set *set, struct arena *arena,
			   struct held_members *ret_members);

#endif
