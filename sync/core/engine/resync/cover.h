/* SPDX-License-Identifier: Apache-2.0 */
/* cover.h - a site that takes a part of the keys, and what happens when that part changes.
 *
 * What a site takes is a list of namespaces (rules_covers()), the same for as long as a link lives:
 * its hello says it.  Peers leave out of windows and comparisons what it does not take, and it has
 * no row with meta of that.  Its vector counts dots of such keys all the same, and so is good for
 * the keys that it takes, and for no others.  Nobody else may hear of this site's vector but from
 * itself, so a partial site has one peer, which takes everything.
 *
 * A change begins when the peer has all that clients wrote here and all is shown by the rules in
 * effect, in one transaction:
 *
 *   1. other keys are stamped from then on, and the links are closed
 *   2. rows of keys that are no longer taken go, as deletes that clients see and that are never
 *      told; what clients wrote here of keys that are taken now counts as written now
 *   3. each group is compared with the peer, and keys that were not taken before are merged as if
 *      this site had never heard of them
 *
 * Until 3. is done nothing is told: what the vector says of the new keys is not true yet.  Then
 * cursors of before are void, for the log has rows of 2. that must not be read as deletes.
 *
 * Threads: the engine's, but for cover_knows() and cover_put_compared(), which are the writer's. */
#ifndef SYNC_ENGINE_COVER_H
#define SYNC_ENGINE_COVER_H

#include "sync/core/engine/internal.h"

/* Before the scope is made.  A site that begins takes what its host wants. */
enum err cover_load(struct engine *engine);
void cover_tick(struct engine *engine);

/* Whether the site's vector says anything of the key. */
bool cover_knows(const struct engine *engine, enum group group, struct bytes key);
/* The writer has a change, or rows of it are still to go or to be told anew: other rules wait. */
bool cover_is_changing(const struct engine *engine);
/* Nothing may be told. */
bool cover_is_mute(const struct engine *engine);

/* Notes that a comparison of the group ends. */
enum err cover_put_compared(const struct engine *engine, struct space_apply *apply,
			    enum group group);

#endif
