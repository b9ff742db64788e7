/* SPDX-License-Identifier: Apache-2.0 */
/* versions.h - visits the conflicting versions of an atomic object.
 *
 * Threads: any thread that may use the scope.  Errors: those of `fn`; NOMEM (a fault). */
#ifndef SYNC_CORE_LEDGER_VERSIONS_H
#define SYNC_CORE_LEDGER_VERSIONS_H

#include "sync/core/ledger/key.h"

/* values: the winner, and one version.  They and the arena live during the call. */
typedef enum err version_fn(void *context, const struct shown values[2], struct arena *scratch);

/* Calls `fn` for each version, including the winner, if there are several. */
enum err versions_visit(const struct scope *scope, struct bytes key, const struct state *state,
			version_fn *fn, void *context);

#endif
