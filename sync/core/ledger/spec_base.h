/* SPDX-License-Identifier: Apache-2.0 */
/* spec_base.h - remembers the spec from which a site's own edits of a workload started.
 *
 * A state has no history, so the site needs this *base* to merge its spec with a concurrent one
 * from the twin (sync/core/engine/apply/spec_merge.h).  A wrong base would undo an edit silently.
 * A spec therefore becomes the base only if every later spec from the hub must have been written
 * after it had arrived there: the hub wrote it, or had it in a window that the site has merged.
 *
 * The record base:KEY has the hub's actor, the three dots, and the stamp and value of the spec.
 * The record hub-context has the hub's actor and its vector at the last merge.  That vector omits
 * the hub's own writes and the site's writes after its newest spec, so that it seldom changes.
 *
 * Ownership: a base is valid until the op ends.  Threads: the writer.
 * Errors: those of the store; NOMEM (a fault).  A malformed record counts as absent. */
#ifndef SYNC_CORE_LEDGER_SPEC_BASE_H
#define SYNC_CORE_LEDGER_SPEC_BASE_H

#include "sync/core/ledger/stamper.h"

/* At a hub: the revision of the newest write of a spec while a change to its key was held. */
#define SPEC_BASE_BEHIND_RECORD "written-behind"

struct spec_base {
	struct actor hub;    /* The base is proven only for the writes of this actor. */
	struct sibling spec; /* Without a value, there is no base. */
	struct dot first;    /* the site's first write of the spec since the base */
	struct dot latest;
};

struct spec_write { /* a client's write; each pair is before and after */
	const struct stamp_row *row;
	const struct rules_subject *subject;
	const struct object *objects[2];
	const struct state *states[2];
	bool is_behind; /* A change to the key is held. */
};

/* Whether this server merges the specs of such a key. */
bool spec_base_applies(const struct stamper *stamper, const struct rules_subject *subject);
/* Whether the write must be noted although nothing is held.  It does not read the states. */
bool spec_base_is_changed(const struct stamper *stamper, const struct spec_write *write);
enum err spec_base_note_write(struct stamper *stamper, struct space_apply *apply,
			      const struct spec_write *write);
/* Call this when everything that the hub had written at `vector` has been merged. */
enum err spec_base_note_merge(struct stamper *stamper, struct space_apply *apply,
			      const struct actor *hub, const struct vector *vector);

enum err spec_base_get(struct space_apply *apply, struct bytes key, struct spec_base *ret_base);
/* A base without a spec deletes the record. */
enum err spec_base_put(struct space_apply *apply, struct bytes key, const struct spec_base *base);

#endif
