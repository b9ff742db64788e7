/* SPDX-License-Identifier: Apache-2.0 */
/* hub_authority.h - which held changes a site lets its hub decide.
 *
 * A hub may decide only what the built-in guards hold: the deletion of a namespace or a definition,
 * and mass deletions.  A change stays the site's decision if a setting in the site's rule file
 * also applies to it, or to an object that would be deleted with it.
 *
 * Whether a change was written during an outage is known only when it arrives.  The record's
 * reason keeps that fact, because earlier releases cannot read a record with another field.
 *
 * Threads: the two notes run on the writer; the rest on the engine's thread, while no job runs. */
#ifndef SYNC_ENGINE_HUB_AUTHORITY_H
#define SYNC_ENGINE_HUB_AUTHORITY_H

#include "sync/core/engine/internal.h"
#include "sync/core/ledger/held_record.h"

static inline bool hub_authority_has_cause(const struct held_record *held)
{
	return held->cause == HELD_GUARDED || held->cause == HELD_BREAKER;
}

/* These record that a gate or a check holds the change too, or that none does. */
enum err hub_authority_note_gated(struct held_record *held, struct arena *arena);
enum err hub_authority_note_ungated(const struct gates *gates, struct held_record *held,
				    struct arena *arena);

bool hub_authority_covers(const struct engine *engine, struct bytes key,
			  const struct held_record *held);
/* The same for the objects in a namespace, or of a definition. */
enum err hub_authority_covers_contents(struct engine *engine, struct bytes key, struct arena *arena,
				       bool *ret_covers);
/* Whether a gate or another check may also hold a change that has such a cause. */
bool hub_authority_is_gated(const struct gates *gates, const struct held_record *held);

#endif
