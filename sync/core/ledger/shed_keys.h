/* SPDX-License-Identifier: Apache-2.0 */
/* shed_keys.h - the newest keys whose conflicting versions a merge moved to the conflict journal
 * (sync/core/engine/apply/overflow.h), for `kedge status`.
 *
 *   shed   for each key, newest first: the time in Unix milliseconds | the beginning of the key
 *
 * Threads: shed_keys_add() runs on the writer, shed_keys_visit() on the reader's thread. */
#ifndef SYNC_CORE_LEDGER_SHED_KEYS_H
#define SYNC_CORE_LEDGER_SHED_KEYS_H

#include "sync/core/ledger/records.h"

#define SHED_KEYS_MAX 8
#define SHED_KEYS_AGE_MS (INT64_C(24) * 3600 * 1000) /* for which a key is reported */

enum err shed_keys_add(struct space_apply *apply, struct bytes key, int64_t wall_ms);

/* Visits the keys that are still reported at that time. */
typedef void shed_key_fn(void *context, struct bytes key);
enum err shed_keys_visit(struct space_reader *reader, int64_t wall_ms, shed_key_fn *fn,
			 void *context);

#endif
