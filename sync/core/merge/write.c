/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/tied.h"
#include "sync/core/merge/meta_form.h"
#include "sync/core/merge/removal.h"
#include "sync/core/merge/view.h"

struct writing {
	const struct write *write;
	struct arena *arena;
	struct object old; /* as the client saw it */
	struct object new;
	bool plain; /* each cell kept has one value, which is the one shown */
};

/* The one birth of the written uid; NULL when there are several or none. */
static const struct birth *only_birth(const struct writing *writing)
{
	const struct state *old = writing->write->old;
	const struct birth *found = NULL;

	for (size_t i = 0; i < old->count; i++) {
		if (!bytes_equal(old->births[i].uid, writing->new.uid))
			continue;
		if (found)
			return NULL;
		found = &old->births[i];
	}
	return found;
}

static bool has_changed_partner(const struct object *old, const struct object *new,
				const struct column_id *id)
{
	const struct column *partner = tied_partner(new, id);

	return partner && !object_has(old, &partner->id, partner->bytes);
}

static bool has_only_value(const struct cell *cell, const struct column *column)
{
	return cell->count == 1 && bytes_equal(cell->siblings[0].value, column->bytes);
}

/* Returns the old cell if the client has changed neither the column nor one that is tied to it. */
static const struct cell *kept_cell(struct writing *writing, const struct birth *birth,
				    const struct column *column)
{
	const struct cell *cell;

	if (!object_has(&writing->old, &column->id, column->bytes) ||
	    has_changed_partner(&writing->old, &writing->new, &column->id))
		return NULL;
	cell = birth_cell(birth, &column->id);
	if (cell && !has_only_value(cell, column))
		writing->plain = false;
	return cell;
}

enum extent {
	EXTENT_CHANGED,
	EXTENT_SPEC,
	EXTENT_OWNERS,
	EXTENT_ATOMIC,
	EXTENT_ALL_BUT_LABELS, /* A label that is written again would undo its removal unlisted. */
	EXTENT_ALL_BUT_SETTLED_LABELS,
	EXTENT_EVERYTHING,
};

static bool may_keep(enum extent extent, const struct column_id *id)
{
	if (extent == EXTENT_CHANGED || extent == EXTENT_EVERYTHING)
		return extent == EXTENT_CHANGED;
	if (extent == EXTENT_ALL_BUT_LABELS || extent == EXTENT_ALL_BUT_SETTLED_LABELS)
		return id->part == PART_ENTRY && is_metadata(id, "labels");
	if (extent == EXTENT_ATOMIC || column_follows_spec(id))
		return column_is_apart(id);
	return extent == EXTENT_SPEC || column_is_apart(id) || is_metadata(id, "labels") ||
	       is_metadata(id, "annotations");
}

static bool has_columns_of(const struct object *object, const struct object *other,
			   const char *field, const char *sub)
{
	for (size_t i = 0; i < other->count; i++) {
		const struct column *column = &other->columns[i];

		if (is(column->id.field, field) && is(column->id.sub, sub) &&
		    !object_has(object, &column->id, column->bytes))
			return false;
	}
	return true;
}

static bool has_versions(const struct birth *birth)
{
	for (size_t i = 0; i < birth->count; i++)
		if (birth->cells[i].id.part == PART_TYPE && birth->cells[i].count > 1)
			return true;
	return false;
}

/* A peer may write all columns.  That would restore an owner which a write of single columns has
 * removed, and the garbage collector could then delete the object.  If the peer's spec loses, so do
 * the columns that follow it, so a new spec brings its own. */
static enum extent extent_of(const struct writing *writing, const struct policy *policy,
			     const struct birth *birth)
{
	const struct object *old = &writing->old, *new = &writing->new;

	if (!policy->atomic)
		return EXTENT_CHANGED;
	if (!policy->writes_fields || has_versions(birth))
		return EXTENT_ATOMIC;
	if (!has_columns_of(old, new, "metadata", "ownerReferences") ||
	    !has_columns_of(new, old, "metadata", "ownerReferences"))
		return policy->keeps_entries ? EXTENT_OWNERS : EXTENT_ATOMIC;
	return has_columns_of(old, new, "spec", "") ? EXTENT_CHANGED : EXTENT_SPEC;
}

bool write_closes_column(const struct write_closes *closes, const struct column_id *id)
{
	for (size_t i = 0; closes && i < closes->count; i++)
		if (column_id_equal(closes->columns[i], id))
			return true;
	return closes && closes->all;
}

static enum err update(struct writing *writing, const struct birth *birth, enum extent extent,
		       struct state *ret_state)
{
	const struct write *write = writing->write;
	struct birth *born = NULL;
	enum err e =
		state_create(&writing->new, &write->dot, write->stamp, writing->arena, ret_state);

	if (e)
		return e;
	born = &ret_state->births[0];
	born->dot = birth->dot;
	writing->plain = !has_owners(writing->new.columns, writing->new.count);
	for (size_t i = 0; i < born->count; i++) {
		const struct column *column = &writing->new.columns[i];
		const struct cell *kept = NULL;

		if (may_keep(extent, &column->id) &&
		    !write_closes_column(write->closes, &column->id))
			kept = kept_cell(writing, birth, column);

		if (kept &&
		    (extent != EXTENT_ALL_BUT_SETTLED_LABELS || has_only_value(kept, column)))
			born->cells[i] = *kept;
	}
	return ERR_OK;
}

/* Whether the new state shows what was written. */
static enum err shows(const struct writing *writing, const struct policy *policy,
		      const struct state *state, bool *ret_shows)
{
	struct visible visible;
	enum err e = state_visible(state, policy, writing->arena, &visible);

	*ret_shows = !e && visible.present && bytes_equal(visible.value, writing->write->value);
	return e;
}

static enum err add_markers(const struct writing *writing, struct state *state)
{
	return removal_add_markers(writing->write,
				   (const struct object *[]){&writing->old, &writing->new},
				   writing->arena, state);
}

/* Sets whether the new state shows what was written. */
static enum err try_extent(struct writing *writing, const struct policy *policy, enum extent extent,
			   struct state *ret_state, bool *ret_shows)
{
	enum err e = update(writing, only_birth(writing), extent, ret_state);

	*ret_shows = true;
	if (!e)
		e = add_markers(writing, ret_state);
	return e || writing->plain ? e : shows(writing, policy, ret_state, ret_shows);
}

/* Writes as few columns as make the written value effective. */
static enum err write_cells(struct writing *writing, const struct policy *policy,
			    struct state *ret_state)
{
	const struct write *write = writing->write;
	const struct birth *birth = only_birth(writing);
	bool shown;
	enum err e;

	if (!birth || policy->update_wins || (write->closes && write->closes->birth)) {
		e = state_create(&writing->new, &write->dot, write->stamp, writing->arena,
				 ret_state);
		return e ? e : add_markers(writing, ret_state);
	}
	e = try_extent(writing, policy, extent_of(writing, policy, birth), ret_state, &shown);
	if (!e && !shown && !policy->atomic)
		e = try_extent(writing, policy, EXTENT_ALL_BUT_LABELS, ret_state, &shown);
	if (e || shown)
		return e;
	e = update(writing, birth,
		   policy->atomic ? EXTENT_EVERYTHING : EXTENT_ALL_BUT_SETTLED_LABELS, ret_state);
	return e ? e : add_markers(writing, ret_state);
}

enum err state_write(const struct write *write, const struct policy *policy, struct arena *arena,
		     struct state *ret_state)
{
	struct writing writing = {.write = write, .arena = arena};
	enum err e = ERR_OK;

	*ret_state = (struct state){0};
	if (write->deleted)
		return ERR_OK;
	e = shown_split(&(struct shown){true, write->value, write->object}, arena, &writing.new);
	if (!e && write->old_present)
		e = shown_split(&(struct shown){true, write->old_value, write->old_object}, arena,
				&writing.old);
	if (e)
		return e;
	if (!write->old_present || !bytes_equal(writing.old.uid, writing.new.uid))
		return state_create(&writing.new, &write->dot, write->stamp, arena, ret_state);
	return write_cells(&writing, policy, ret_state);
}

/* --- from meta to meta ------------------------------------------------------------------------ */

/* An unchanged column keeps its write, and all others get this one.  Returns false if the write
 * needs a marker or changes a tied entry. */
static bool write_authors(const struct write *write, struct authors *authors, uint32_t *ret_of)
{
	const struct object *old = write->old_object, *new = write->object;
	uint32_t this = (uint32_t)authors->write_count++;
	size_t at = 0;

	authors->writes[this] = (struct sibling){.dot = write->dot, .stamp = write->stamp};
	for (size_t i = 0; i < new->count; i++) {
		const struct column *column = &new->columns[i];
		int order = -1;

		while (at < old->count &&
		       (order = column_id_compare(&old->columns[at].id, &column->id)) < 0)
			if (removal_is_recorded(&old->columns[at++].id))
				return false;
		ret_of[i] = !order && bytes_equal(old->columns[at].bytes, column->bytes)
				    ? authors->of[at]
				    : this;
		at += !order;
		if (ret_of[i] == this && tied_partner(new, &column->id))
			return false;
	}
	for (; at < old->count; at++)
		if (removal_is_recorded(&old->columns[at].id))
			return false;
	authors->of = ret_of;
	return true;
}

enum err meta_write(const struct write *write, const struct policy *policy, struct bytes old_meta,
		    struct arena *arena, struct bytes *ret_meta)
{
	struct authors authors;
	uint32_t *of;

	*ret_meta = bytes_of(NULL, 0);
	if (write->deleted || !write->old_present || write->closes || policy->update_wins ||
	    policy->atomic || !bytes_equal(write->old_object->uid, write->object->uid) ||
	    has_owners(write->object->columns, write->object->count) ||
	    !authors_read(old_meta, write->old_object, arena, &authors))
		return ERR_OK;
	of = arena_alloc(arena, write->object->count * sizeof(*of));
	if (!of)
		return fault(ERR_NOMEM, "who wrote %zu columns", write->object->count);
	if (!write_authors(write, &authors, of))
		return ERR_OK;
	return authors_encode(&authors, write->object, arena, ret_meta);
}
