/* SPDX-License-Identifier: Apache-2.0 */
/* removal.h - records in a key's state that a write has removed a field.
 *
 * Without a record, a concurrent change of that field would look like an addition, and undo the
 * removal silently.  The write therefore leaves a *marker*: a cell with the names of the field, a
 * layout that no type has, and siblings without a value.  No release makes it part of an object.
 *
 * A marker *opposes* a value of its field.  That is a conflict (choice.h), in which the value stays
 * effective, because release 0.7.0 must select the same bytes.  A marker ends with the next write
 * of the field.  Once the peer has it, it is *spare*: only a restored peer can still oppose it.
 *
 * Markers exist for top-level fields, the parts of a spec, annotations, and the entries of data.
 * Labels, taints, the other metadata and the status have none.
 *
 * Ownership: results are in the arena.  Pure.  Errors: NOMEM (a fault).
 * Limits: a write keeps the newest markers that fit into REMOVAL_BYTES_MAX, and the newest spare
 * ones that fit into REMOVAL_SPARE_BYTES_MAX.  A new birth has no spare markers. */
#ifndef SYNC_CORE_MERGE_REMOVAL_H
#define SYNC_CORE_MERGE_REMOVAL_H

#include "sync/core/merge/visible.h"

#define REMOVAL_LAYOUT 1 /* The layouts of types are checksums. */
#define REMOVAL_BYTES_MAX ((size_t)64 * 1024)
#define REMOVAL_SPARE_BYTES_MAX 1024 /* Every later write of the object carries these. */
/* The value of a marker in the journal if its removal has lost.  Other markers there are void. */
#define REMOVAL_LOST BYTES_LITERAL("removed")

static inline bool removal_is_marker(const struct column_id *id)
{
	return id->layout == REMOVAL_LAYOUT && id->part == PART_EMPTY;
}

static inline struct column_id removal_marker_of(const struct column_id *id)
{
	return (struct column_id){REMOVAL_LAYOUT, id->field, id->sub, PART_EMPTY, id->entry};
}

/* Whether a write that removes this column leaves a marker. */
bool removal_is_recorded(const struct column_id *id);
/* Returns the column of the object that the marker opposes, or NULL. */
const struct column *removal_find_column(const struct column_id *marker,
					 const struct object *object);
/* The same for the cells of all births with this UID. */
const struct cell *removal_find_cell(const struct column_id *marker, const struct state *state,
				     struct bytes uid);

/* Adds the markers to the only birth of `written`, which the write has made of `objects`: the value
 * that its client saw, and the value that it wrote. */
enum err removal_add_markers(const struct write *write, const struct object *objects[2],
			     struct arena *arena, struct state *written);

#endif
