/* SPDX-License-Identifier: Apache-2.0 */
/* combination.h - the versions that a site combines, and the write that stores the result.
 *
 * The site sends a combination to its own API server (sync/core/engine/combine), which validates
 * it and writes it as for any client.  The request names a *ticket* as its field manager: a digest
 * of the state that was combined.  The write with that entry in managedFields supersedes both
 * versions, although clients have seen only one.  If the state has changed meanwhile, it fails.
 *
 * The API server makes that manager the owner of each field that differs from the site's version.
 * The stored value therefore gets the managedFields of the merged state instead, so that each field
 * belongs to the manager that set it, and the ticket is never stored.
 *
 * Ownership: results are in the arena, or point into the state and the bases.
 * Threads: combination_accept() runs on the writer; the rest is pure.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_LEDGER_COMBINATION_H
#define SYNC_CORE_LEDGER_COMBINATION_H

#include "sync/core/ledger/held_record.h"
#include "sync/core/ledger/spec_base.h"
#include "sync/core/object/object_combine.h"

/* Held records store this reason and are recognized by it, so it must never change.  Release 0.7.0
 * reads such a record as a change that needs approval. */
#define COMBINATION_HOLD BYTES_LITERAL("waits to be combined with the site's own change")
#define COMBINATION_TICKET_BYTES 48

struct combined_field {
	struct column_id id;
	struct spec_base *base;
	struct sibling versions[COMBINE_SIDES]; /* A removed field has no value. */
};

struct combination {
	const struct state *state;
	struct combined_field fields[SPEC_BASES_MAX];
	size_t count;
};

static inline bool combination_is_held(const struct held_record *held)
{
	return bytes_equal(held->why, COMBINATION_HOLD);
}

/* Whether the state is one object of one type, which is not being deleted. */
bool combination_is_possible(const struct state *state);
/* Finds the fields that have different versions.  Returns false unless there is one, and each has
 * one version from either side that is proven to start from its base. */
bool combination_find(const struct state *state, struct spec_bases *bases,
		      struct combination *ret_combination);
/* Returns the effective value that the object has if each of those fields has one side's version,
 * and each manager has the fields that it owns on either side. */
enum err combination_value(const struct combination *combination, enum combine_side side,
			   const struct policy *policy, struct arena *arena,
			   struct visible *ret_visible);
/* Sets the outcome of each field's base.  A final outcome makes the bases void. */
void combination_set_outcome(const struct combination *combination, struct bytes why,
			     bool is_final);

enum err combination_ticket(struct bytes key, const struct state *state,
			    char ret_ticket[COMBINATION_TICKET_BYTES]);
/* Returns the ticket that a write adds, which is empty for any ordinary write. */
struct bytes combination_ticket_of(const struct object *old, const struct object *written);

struct combination_write {
	struct stamp_row row;
	const struct policy *policy;
	const struct object *object; /* the row's value */
	struct bytes ticket;
	hlc_stamp stamp;
	struct state state; /* all that is known of the key */
};

/* Ends the conflict and the hold, and changes the row and the state so that an ordinary write can
 * follow.  OVERTAKEN: the ticket is outdated. */
enum err combination_accept(struct stamper *stamper, struct space_apply *apply,
			    struct combination_write *write);

#endif
