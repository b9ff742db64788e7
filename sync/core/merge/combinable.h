/* SPDX-License-Identifier: Apache-2.0 */
/* combinable.h - the fields of a state whose concurrent versions a site can combine, and the edits
 * of a state with which it does so.
 *
 * A field is *combinable* if it is a top-level field other than the metadata and the status, such
 * as `spec` or `webhooks`.  A removal is a version of the field too, whose value is empty.
 *
 * All states here have exactly one birth.
 * Ownership: results are in the arena or point into the state.  Pure.  Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_MERGE_COMBINABLE_H
#define SYNC_CORE_MERGE_COMBINABLE_H

#include "sync/core/merge/state.h"

struct field_versions_found {
	const struct cell *cell; /* with the values; NULL if there is none */
	struct sibling list[2];	 /* the first two versions */
	size_t count;		 /* of all versions */
	bool differ;
};

/* Whether the column is a combinable field, or the marker of its removal. */
bool combinable_is(const struct column_id *id);
/* Whether `next` changes, adds or removes a combinable field. */
bool combinable_is_changed(const struct object *old, const struct object *next);
struct field_versions_found combinable_versions(const struct state *state, struct bytes field);
bool combinable_has_version(const struct state *state, struct bytes field, const struct dot *dot);
/* Finds the next field with different versions.  *at is 0 for the first call. */
bool combinable_next_conflict(const struct state *state, size_t *at,
			      struct field_versions_found *ret_versions);

/* Replaces all versions of a column, removals included, with one.  If that has no value, the column
 * is absent afterwards.  The state that `state` was copied from does not change. */
enum err combinable_overwrite(struct state *state, const struct column_id *id,
			      const struct sibling *version, struct arena *arena);
/* Adds a version to a column that has exactly one. */
enum err combinable_add(struct state *state, const struct column_id *id,
			const struct sibling *version, struct arena *arena);

#endif
