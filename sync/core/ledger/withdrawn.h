/* SPDX-License-Identifier: Apache-2.0 */
/* withdrawn.h - remembers the protections (sync/core/merge/effect.h) that a write at a site has
 * ended.
 *
 * A rejection or another write can replace a protective change that was held or had lost a
 * conflict.  The peer shows that change until the write reaches it, and its users may rely on it
 * and delete the owner.  The gates reject such a deletion for as long as the record exists.
 *
 * The record withdrawn:KEY has the revision of the write.  Each protection follows as its effect,
 * `is_of_volume`, and the namespace, name and UID of the owner.
 *
 * Threads: withdrawn_note() runs on the writer.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_LEDGER_WITHDRAWN_H
#define SYNC_CORE_LEDGER_WITHDRAWN_H

#include "sync/core/ledger/stamper.h"
#include "sync/core/merge/effect.h"

/* known: the key's full state before the write. */
enum err withdrawn_note(struct stamper *stamper, struct space_apply *apply,
			const struct stamp_row *row, const struct state *known);
/* Reads the next protection.  Call revision_take() first. */
bool withdrawn_take(struct wire *record, struct protection *ret_protection);

#endif
