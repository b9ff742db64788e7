/* SPDX-License-Identifier: Apache-2.0 */
/* edit_merging.h - what a twin and its site tell each other so that concurrent edits can merge.
 *
 * An update-wins write of a Node replaces all its fields, so it would erase a concurrent
 * delete-wins write.  Each side therefore announces whether it can write Nodes as delete-wins, and
 * does so only if the last announcement of its peer says the same.  The record merges-nodes keeps
 * that announcement.  It also shows that the peer writes claims field by field (struct policy).
 *
 * The vector in the hub's first answer shows what the twin's clients can have seen during an outage
 * (sync/core/engine/apply/spec_merge.h).  It overstates that if they wrote a spec while a change to
 * it was held, so the hub also announces the revision of the newest such write.
 *
 * Threads: the engine's thread. */
#ifndef SYNC_CORE_ENGINE_PEER_EDIT_MERGING_H
#define SYNC_CORE_ENGINE_PEER_EDIT_MERGING_H

#include "sync/core/engine/internal.h"

enum err edit_merging_load(struct engine *engine);
enum err edit_merging_write_hello(struct engine *engine, struct hello *hello);
/* Call this before the hello makes the peer ready. */
enum err edit_merging_read_hello(struct engine_peer *peer, const struct hello *hello);

#endif
