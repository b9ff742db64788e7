/* SPDX-License-Identifier: Apache-2.0 */
/* former_shared.h - converts the database of a site that had the profile shared, and has joined
 * again with a twin.
 *
 * That profile had other winners and directions.  The rules of twins would show the losing version
 * of many an old conflict, and apply changes that the site had refused.  The first pass of show.c
 * therefore decides such keys for the value that clients see.  The other versions go to the
 * conflict journal.  Changes that a gate holds stay pending.  The record `unshared` marks the end
 * of the conversion.
 *
 * Threads: former_shared_load() runs on the engine's thread, and the others on the writer. */
#ifndef SYNC_CORE_ENGINE_OLD_DATA_FORMER_SHARED_H
#define SYNC_CORE_ENGINE_OLD_DATA_FORMER_SHARED_H

#include "sync/core/engine/engine.h"
#include "sync/core/ledger/key.h"

/* Sets engine->converts_shared. */
enum err former_shared_load(struct engine *engine);
/* ret_is_decided: the key got a new row, so `open` is outdated. */
enum err former_shared_convert(struct engine *engine, struct open_key *open, bool *ret_is_decided);
enum err former_shared_end(struct space_apply *apply);

#endif
