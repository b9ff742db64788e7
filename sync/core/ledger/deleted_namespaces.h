/* SPDX-License-Identifier: Apache-2.0 */
/* deleted_namespaces.h - the namespaces that a site has deleted, and that its twin may still show.
 *
 * Until the deletion reaches the twin, its users can create objects in such a namespace.  The row
 * of the deletion may be compacted during a long outage, so the record deleted-namespaces has the
 * revision and the name of each.
 *
 * Threads: the writer.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_LEDGER_DELETED_NAMESPACES_H
#define SYNC_CORE_LEDGER_DELETED_NAMESPACES_H

#include "sync/core/ledger/stamper.h"

/* Call this for each key that a client deletes. */
enum err deleted_namespaces_note(struct stamper *stamper, struct space_apply *apply,
				 const struct rules_key *key);
/* The list is valid until the op ends, and is empty if there is none. */
enum err deleted_namespaces_get(struct space_apply *apply, struct bytes *ret_list);
bool deleted_namespaces_has(struct bytes list, struct bytes name);
/* Forgets the deletions up to the revision. */
enum err deleted_namespaces_forget(struct space_apply *apply, struct bytes list, int64_t revision);

#endif
