/* SPDX-License-Identifier: Apache-2.0 */
/* verdict.h - a person's word on keys that are held, many at a time.
 *
 * Approved, a key is shown by what is known of it.  Rejected, what clients see here is written as
 * the newest, so it holds at all sites; a key that clients do not see is deleted everywhere.
 * The approval of a mismatch (sync/core/engine/resync/mismatch.h) writes the peer's version.
 *
 * Threads: the engine's; the callback comes from there, when the verdict is durable, or with
 * STOPPED when the engine ends before.
 * Errors: of the whole op by the callback; of single keys in its list, which stay held: MALFORMED
 * for what this site's apiserver could not read, AGAIN where more came in before the verdict was
 * written. */
#ifndef SYNC_ENGINE_VERDICT_H
#define SYNC_ENGINE_VERDICT_H

#include "sync/core/engine/engine.h"

enum verdict { VERDICT_APPROVE, VERDICT_REJECT };

/* results: one for each key; they live during the call.  NULL with an error. */
typedef void verdict_fn(void *context, enum err e, const enum err *results);

/* At most PAGE_KEYS_MAX keys, which are copied; those that are not held are left alone, and OK.  On
 * an error the callback does not come: STOPPED for an engine that has ended, BUSY while it is not
 * ready, NOMEM. */
enum err engine_give_verdict(struct engine *engine, enum verdict verdict, const struct bytes *keys,
			     size_t count, verdict_fn *fn, void *context);

struct open_key;

/* On the writer: approves or rejects the change of one key that is held. */
enum err verdict_apply(struct engine *engine, enum verdict verdict, struct open_key *open);

#endif
