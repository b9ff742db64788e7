/* SPDX-License-Identifier: Apache-2.0 */
/* claims.h - vectors that count for some keys before they count for the site.
 *
 * Releases up to 0.5.0 merged a full resync key by key.  Until its end, each merged key carried the
 * number of the peer's pinned vector, its claim, which counts in merges as the site's own vector
 * does.  This release stages a resync and creates no claims.  It still honors and forwards those in
 * stored rows and in the messages of older peers.  A claim that the site's vector covers is no
 * longer needed; a number that nobody knows is such a one.
 *
 * Ownership: zeroed memory .. claims_fini.  The engine's; read by the writer while an op is under
 * way.  Limits: CLAIMS_MAX; beyond, the oldest goes.  A third site can then bring back a value
 * that the compared one had superseded. */
#ifndef SYNC_CORE_LEDGER_CLAIMS_H
#define SYNC_CORE_LEDGER_CLAIMS_H

#include "sync/core/ledger/space.h"
#include "sync/core/message/message.h"

struct claims {
	struct claim list[CLAIMS_MAX];
	size_t count;
};

void claims_fini(struct claims *claims);

static inline const struct claim *claims_find(const struct claims *claims, uint64_t id)
{
	return claim_find(claims->list, claims->count, id);
}

enum err claims_add(struct claims *claims, uint64_t id, const struct vector *vector);
enum err claims_copy(const struct claims *from, struct claims *to);
void claims_move(struct claims *from, struct claims *to); /* in the place of what `to` had */
/* Drops those of the group that the vector covers.  Windows must not end below the revision of that
 * vector any more: rows there name claims that are gone. */
bool claims_prune(struct claims *claims, enum group group, const struct vector *vector);

/* A row that gets other names (sync/core/engine/incarnation/heal.c) lacks the old ones: a claim
 * that has them would say that they were superseded.  So each claim of `from` that has any is added
 * to `into` once more, under another number, without what the actors wrote above the revision. */
enum err claims_forget(const struct claims *from, const struct actor *actors, size_t count,
		       int64_t after, const struct actor *self, struct claims *into);
/* The claim that such a row has in place of another: itself where it has no old name; 0: none, for
 * one that is not known here may come back, with the old names. */
uint64_t claims_forgotten(const struct claims *claims, uint64_t id, const struct actor *self);

/* A number for a new one: the lowest bit is its group. */
static inline uint64_t claim_number(uint64_t random, enum group group)
{
	return (random & ~UINT64_C(3)) | 2 | (uint64_t)group;
}

/* All of them are one record. */
enum err claims_put(struct space_apply *apply, const struct claims *claims);
enum err claims_load(struct claims *claims, struct space_reader *reader);

/* Adds a claim to a context that holds one at most as it is. */
enum err claim_join(struct context *context, struct vector *joined, const struct claim *claim);

#endif
