/* SPDX-License-Identifier: Apache-2.0 */
/* stampers.h - one stamping hook for a store with several spaces: each write goes to the stamper
 * whose space holds its key, or else to the one that has all other keys; where there is none, they
 * are not in scope.
 *
 * A hub makes it before store_open() and gives its hook to the store.  Each site's engine has it in
 * its configuration (engine.h): engine_start() brings the engine's stamper in, engine_stop() takes
 * it out, at any time while the store runs.
 *
 * Threads: the hook runs on the store's writer, and a stamper comes and goes inside an OP_APPLY,
 * which is the writer's too; so the list has one thread at a time and no lock.  An op that is
 * undone leaves the list as it made it: what it stamped is undone with it.  stampers_new() and
 * stampers_free() run while the writer does not.
 * Ownership: stampers_new .. stampers_free, after the store has stopped and before the stampers
 * that are still in it are freed. */
#ifndef SYNC_CORE_LEDGER_STAMPERS_H
#define SYNC_CORE_LEDGER_STAMPERS_H

#include "shim/store/store.h"

struct stamper;
struct stampers;

enum err stampers_new(struct stampers **ret_stampers);
void stampers_free(struct stampers *stampers);
struct store_stamp stampers_hook(struct stampers *stampers);
/* On the writer: the stamper whose space holds the key, whatever its rule is.  NULL if there is
 * none, or if the hook is not from stampers_hook(). */
struct stamper *stampers_find(const struct store_stamp *hook, struct bytes key);

/* On the writer.  BUSY where its space overlaps another's, or SPACES_MAX are there.  One may have
 * no prefix.  It takes the place of one of the very same space that its engine has left. */
enum err stampers_add(struct stampers *stampers, struct stamper *stamper);
/* The same, unless it is there already, at a revision: it stamps what clients write from here on.
 * NULL: the store has one stamper alone. */
enum err stampers_attach(struct stampers *stampers, struct stamper *stamper, int64_t revision);
void stampers_remove(struct stampers *stampers, const struct stamper *stamper);

#endif
