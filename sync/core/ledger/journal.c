/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/journal.h"

#include "sync/core/ledger/lost_edits.h"
#include "sync/core/ledger/stamper.h"
#include "sync/core/ledger/unseen.h"
#include "sync/core/merge/choice.h"
#include "sync/core/merge/removal.h"

#define RESENT_REVISION REV_MAIN_MAX /* No write has it. */

struct closing {
	struct stamper *stamper;
	struct space_apply *apply;
	const struct write *write;
	struct bytes key;
	const struct state *new;
};

/* --- what is closed --------------------------------------------------------------------------- */

/* A decoded sibling that is shown points into the value itself. */
static bool points_into(struct bytes value, struct bytes part)
{
	return part.size && part.data >= value.data &&
	       part.data + part.size <= value.data + value.size;
}

/* A client saw what was shown.  A person who decides sees all, and may want back what the decision
 * replaced: then only what is written again counts as seen. */
static bool was_seen(const struct write *write, const struct birth *birth, const struct cell *cell,
		     const struct sibling *sibling)
{
	const struct object *seen = write->closes ? write->object : write->old_object;

	if (write->was_hidden || (write->closes ? write->deleted : !write->old_present))
		return false;
	return bytes_equal(seen->uid, birth->uid) && object_has(seen, &cell->id, sibling->value);
}

/* A marker is worth keeping only if a value of its field has outlived it. */
static struct sibling saved_form(const struct state *after, const struct birth *birth,
				 const struct cell *cell, struct sibling sibling)
{
	if (removal_is_marker(&cell->id) && removal_find_cell(&cell->id, after, birth->uid))
		sibling.value = REMOVAL_LOST;
	return sibling;
}

/* --- records ---------------------------------------------------------------------------------- */

static bool put_closed(struct buffer *buffer, const struct journal_entry *closed)
{
	return wire_put_bytes(buffer, closed->key) && dot_put(buffer, &closed->by) &&
	       wire_put_number(buffer, closed->at) && wire_put_bytes(buffer, closed->uid) &&
	       column_id_put(buffer, &closed->id) && dot_put(buffer, &closed->sibling.dot) &&
	       wire_put_number(buffer, closed->sibling.stamp) &&
	       wire_put_bytes(buffer, closed->sibling.value);
}

static bool take_dot(struct wire *wire, struct dot *dot)
{
	return actor_take(wire, &dot->actor) && revision_take(wire, &dot->revision);
}

bool journal_decode(struct bytes value, struct journal_entry *ret_closed)
{
	struct wire wire = wire_of(value);
	struct journal_entry closed = {.at = 0};

	if (!wire_take_bytes(&wire, SIZE_MAX, &closed.key) || !take_dot(&wire, &closed.by) ||
	    !wire_take_number(&wire, UINT64_MAX, &closed.at) ||
	    !wire_take_bytes(&wire, SIZE_MAX, &closed.uid) || !column_id_take(&wire, &closed.id) ||
	    !take_dot(&wire, &closed.sibling.dot) ||
	    !wire_take_number(&wire, UINT64_MAX, &closed.sibling.stamp) ||
	    !wire_take_bytes(&wire, SIZE_MAX, &closed.sibling.value) || wire_left(&wire))
		return false;
	*ret_closed = closed;
	return true;
}

bool journal_entry_is_void(const struct journal_entry *closed)
{
	struct object_type type;

	if (removal_is_marker(&closed->id))
		return !closed->sibling.value.size;
	return !journal_entry_is_resent(closed) && closed->id.part == PART_TYPE &&
	       object_type_read(closed->sibling.value, &type) && type.format == OBJECT_OPAQUE;
}

bool journal_entry_is_resent(const struct journal_entry *entry)
{
	return entry->by.revision == RESENT_REVISION;
}

static enum err note(struct stamper *stamper, struct space_apply *apply, int64_t revision,
		     const struct journal_entry *closed, bool is_counted)
{
	struct buffer buffer = BUFFER_INIT(META_BYTES_MAX);
	bool fits;

	if (journal_entry_is_void(closed))
		return ERR_OK;
	fits = put_closed(&buffer, closed);
	atomic_fetch_add(&stamper->journal_bytes, buffer.size);
	atomic_fetch_add(&stamper->closed_siblings, is_counted);
	return record_put(apply, record_journal(revision, stamper->journal_number++), &buffer,
			  fits);
}

enum err journal_add(struct space_apply *apply, int64_t revision,
		     const struct journal_entry *closed)
{
	struct buffer buffer = BUFFER_INIT(META_BYTES_MAX);
	struct record_name name;
	struct bytes value;
	uint32_t number = 0;
	bool is_taken = true;
	enum err e = ERR_OK;

	if (journal_entry_is_void(closed))
		return ERR_OK;
	while (!e && is_taken) {
		name = record_journal(revision, number++);
		e = space_get_state(apply, name, &is_taken, &value);
	}
	return e ? e : record_put(apply, name, &buffer, put_closed(&buffer, closed));
}

/* --- a write ---------------------------------------------------------------------------------- */

static enum err close_cell(struct closing *closing, const struct birth *birth,
			   const struct cell *cell)
{
	const struct write *write = closing->write;
	const struct cell *kept = NULL;
	enum err e = ERR_OK;

	if (cell->count == 1 && write->old_present && !write->was_hidden && !write->closes &&
	    points_into(write->old_value, cell->siblings[0].value))
		return ERR_OK;
	if (removal_is_marker(&cell->id) && !removal_find_cell(&cell->id, write->old, birth->uid))
		return ERR_OK;
	kept = birth_cell(state_birth(closing->new, &birth->dot), &cell->id);
	for (size_t i = 0; !e && i < cell->count; i++) {
		const struct sibling *sibling = &cell->siblings[i];

		if (cell_has(kept, &sibling->dot) || was_seen(write, birth, cell, sibling))
			continue;
		e = lost_edits_note_value(
			&(struct lost_key){closing->stamper, closing->apply, closing->key},
			&(struct field_value){birth, &cell->id, sibling}, closing->new);
		if (!e)
			e = note(closing->stamper, closing->apply, write->dot.revision,
				 &(struct journal_entry){
					 .key = closing->key,
					 .by = write->dot,
					 .at = write->stamp,
					 .uid = birth->uid,
					 .id = cell->id,
					 .sibling = saved_form(closing->new, birth, cell, *sibling),
				 },
				 true);
	}
	return e;
}

enum err journal_closed(struct stamper *stamper, struct space_apply *apply,
			const struct write *write, struct bytes key, const struct state *new)
{
	struct closing closing = {
		.stamper = stamper, .apply = apply, .write = write, .key = key, .new = new};
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < write->old->count; i++)
		for (size_t j = 0; !e && j < write->old->births[i].count; j++)
			e = close_cell(&closing, &write->old->births[i],
				       &write->old->births[i].cells[j]);
	return e;
}

/* A label that the client has changed stays without a conflict, as it does in a merge. */
static bool is_removal_undone(const struct write *write, const struct column *seen,
			      const struct state *new)
{
	const struct column_id marker = removal_marker_of(&seen->id);
	struct bytes uid = write->old_object->uid;

	if (!removal_is_recorded(&seen->id) &&
	    (seen->id.part != PART_ENTRY || !journal_is_edit(&seen->id) ||
	     column_is_account(&seen->id) || !object_has(write->object, &seen->id, seen->bytes)))
		return false;
	if (removal_find_cell(&marker, write->old, uid) || !removal_find_cell(&marker, new, uid))
		return false;
	for (size_t i = 0; i < new->count; i++)
		if (birth_cell(&new->births[i], &marker))
			return false;
	return true;
}

/* Without a marker, the newest write of another server stands for the removal. */
static struct sibling find_removal(const struct write *write, const struct birth *birth,
				   const struct column_id *marker)
{
	const struct cell *cell = birth_cell(birth, marker);
	struct sibling found = cell ? *cell->siblings : (struct sibling){.dot = birth->dot};

	for (size_t i = 0; !cell && i < birth->count; i++) {
		const struct sibling *sibling = birth->cells[i].siblings;

		if (sibling->stamp > found.stamp &&
		    actor_compare(&sibling->dot.actor, &write->dot.actor))
			found = *sibling;
	}
	found.value = REMOVAL_LOST;
	return found;
}

enum err journal_held_removals(struct stamper *stamper, struct space_apply *apply,
			       const struct write *write, struct bytes key, const struct state *new)
{
	const struct object *seen = write->old_object;
	struct journal_entry entry = {key, write->dot, write->stamp, .uid = seen->uid};
	const struct birth *birth = NULL;
	enum err e = ERR_OK;

	for (size_t i = 0; write->old_present && !write->deleted && i < write->old->count; i++)
		if (bytes_equal(write->old->births[i].uid, seen->uid))
			birth = &write->old->births[i];
	for (size_t i = 0; !e && birth && i < seen->count; i++) {
		if (!is_removal_undone(write, &seen->columns[i], new))
			continue;
		entry.id = removal_marker_of(&seen->columns[i].id);
		entry.sibling = find_removal(write, birth, &entry.id);
		e = lost_edits_note_value(&(struct lost_key){stamper, apply, key},
					  &(struct field_value){birth, &entry.id, &entry.sibling},
					  new);
		if (!e)
			e = note(stamper, apply, write->dot.revision, &entry, true);
	}
	return e;
}

/* --- a delete elsewhere ----------------------------------------------------------------------- */

static bool has_unseen(const struct birth *birth, const struct context *context)
{
	for (size_t i = 0; i < birth->count; i++)
		for (size_t j = 0; j < birth->cells[i].count; j++)
			if (!context_has(context, &birth->cells[i].siblings[j].dot))
				return true;
	return false;
}

static enum err note_sibling(const struct ending *ending, const struct birth *birth,
			     const struct cell *cell, const struct sibling *sibling)
{
	int64_t wall_ms = ledger_wall_ms(&ending->stamper->config);
	const struct journal_entry closed = {
		.key = ending->key,
		.by = ending->by,
		.at = wall_ms > 0 ? (hlc_stamp)wall_ms << HLC_COUNTER_BITS : 0,
		.uid = birth->uid,
		.id = cell->id,
		.sibling = *sibling,
	};

	return note(ending->stamper, ending->apply, space_revision(ending->apply), &closed,
		    !ending->is_uncounted);
}

enum err journal_resent(const struct ending *ending, struct bytes uid, const struct column_id *id,
			const struct sibling *sibling)
{
	struct ending marked = *ending;

	marked.by = (struct dot){sibling->dot.actor, RESENT_REVISION};
	marked.is_uncounted = true;
	return note_sibling(&marked, &(struct birth){.uid = uid}, &(struct cell){.id = *id},
			    sibling);
}

static enum err note_birth(const struct ending *ending, const struct birth *birth)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < birth->count; i++)
		for (size_t j = 0; !e && j < birth->cells[i].count; j++)
			e = note_sibling(ending, birth, &birth->cells[i],
					 &birth->cells[i].siblings[j]);
	return e;
}

enum err journal_ended(const struct ending *ending, const struct state *old,
		       const struct state *merged)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < old->count; i++)
		if (!state_birth(merged, &old->births[i].dot) &&
		    has_unseen(&old->births[i], ending->seen))
			e = note_birth(ending, &old->births[i]);
	return e;
}

static bool is_column(const struct column_id *id, const char *field, const char *sub)
{
	return bytes_equal(id->field, bytes_of_string(field)) &&
	       (!sub || bytes_equal(id->sub, bytes_of_string(sub)));
}

static bool is_terminating(const struct state *state, struct bytes uid)
{
	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++)
			if (is_column(&state->births[i].cells[j].id, "metadata",
				      "deletionTimestamp") &&
			    bytes_equal(state->births[i].uid, uid))
				return true;
	return false;
}

bool journal_is_edit(const struct column_id *id)
{
	if (is_column(id, "metadata", NULL))
		return is_column(id, "metadata", "labels") ||
		       is_column(id, "metadata", "annotations");
	return !is_column(id, "status", NULL);
}

static bool has_unseen_edit(const struct birth *birth, const struct context *context)
{
	for (size_t i = 0; i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];

		if (!journal_is_edit(&cell->id))
			continue;
		for (size_t j = 0; j < cell->count; j++)
			if (!context_has(context, &cell->siblings[j].dot))
				return true;
	}
	return false;
}

enum err journal_terminated(const struct ending *ending, const struct state *old,
			    const struct state *merged)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < old->count; i++) {
		const struct birth *birth = &old->births[i];

		if (state_birth(merged, &birth->dot) && is_terminating(merged, birth->uid) &&
		    !is_terminating(old, birth->uid) && has_unseen_edit(birth, ending->seen))
			e = note_birth(ending, birth);
	}
	return e;
}

/* Leaves out the values that `seen` has, unless it is NULL. */
static enum err note_removed(const struct ending *ending, const struct birth *birth,
			     const struct birth *after, const struct context *seen)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i], *kept = birth_cell(after, &cell->id);

		for (size_t j = 0; !e && j < cell->count; j++)
			if (!cell_has(kept, &cell->siblings[j].dot) &&
			    !(seen && context_has(seen, &cell->siblings[j].dot)))
				e = note_sibling(ending, birth, cell, &cell->siblings[j]);
	}
	return e;
}

enum err journal_removed(const struct ending *ending, const struct state *old,
			 const struct state *new)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < old->count; i++)
		e = note_removed(ending, &old->births[i], state_birth(new, &old->births[i].dot),
				 NULL);
	return e;
}

enum err journal_unseen_fields(const struct ending *ending, const struct state *old,
			       const struct state *merged)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < old->count; i++) {
		const struct birth *after = state_birth(merged, &old->births[i].dot);

		if (after)
			e = note_removed(ending, &old->births[i], after, ending->seen);
	}
	return e;
}

/* --- what another site superseded unseen ------------------------------------------------------ */

struct superseding {
	const struct ending *ending;
	const struct site *sender;
	struct bytes unseen;
	const struct state *old;
	const struct state *merged;
};

/* Whether this server answers for the value: a site for its own, and a hub for those that the
 * sender did not write. */
static bool is_responsible(const struct superseding *superseding, const struct sibling *sibling)
{
	const struct stamper *stamper = superseding->ending->stamper;
	const struct site *writer = &sibling->dot.actor.site;

	return stamper->config.is_hub ? memcmp(writer, superseding->sender, SITE_BYTES) != 0
				      : identity_has_site(stamper->identity, writer);
}

/* A list that matches every value also matches the sender's ordinary overwrites.  With such a list,
 * a site copies the values of other writers only if they were in a conflict. */
static bool is_to_keep(const struct superseding *superseding, const struct birth *after,
		       const struct cell *cell, const struct sibling *sibling)
{
	bool was_in_conflict = cell->count > 1 || (!after && superseding->old->count > 1);

	if (removal_is_marker(&cell->id) && !sibling->value.size)
		return false;
	if (cell_has(birth_cell(after, &cell->id), &sibling->dot) ||
	    !unseen_has(superseding->unseen, &cell->id, sibling))
		return false;
	if (is_responsible(superseding, sibling))
		return true;
	return !superseding->ending->stamper->config.is_hub &&
	       (was_in_conflict || !unseen_has_every_value(superseding->unseen));
}

static enum err note_superseded(const struct superseding *superseding, const struct birth *birth)
{
	const struct birth *after = state_birth(superseding->merged, &birth->dot);
	bool is_gone = !state_has_uid(superseding->merged, birth->uid), has_any = false;
	struct ending ending = *superseding->ending;
	enum err e = ERR_OK;

	if (!after && has_unseen(birth, ending.seen))
		return ERR_OK; /* journal_ended() keeps it */
	for (size_t i = 0; i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];

		for (size_t j = 0; !e && j < cell->count; j++) {
			const struct sibling sibling =
				saved_form(superseding->merged, birth, cell, cell->siblings[j]);

			if (!is_to_keep(superseding, after, cell, &sibling))
				continue;
			has_any = true;
			ending.is_uncounted = !is_responsible(superseding, &sibling);
			if (is_gone && !ending.is_uncounted)
				return note_birth(&ending, birth);
			e = is_gone ? ERR_OK : note_sibling(&ending, birth, cell, &sibling);
		}
	}
	return is_gone && has_any ? note_birth(&ending, birth) : e;
}

enum err journal_superseded(const struct ending *ending, const struct site *sender,
			    struct bytes unseen, const struct state *old,
			    const struct state *merged)
{
	const struct superseding superseding = {ending, sender, unseen, old, merged};
	enum err e = ERR_OK;

	for (size_t i = 0; !e && unseen.size && i < old->count; i++)
		e = note_superseded(&superseding, &old->births[i]);
	return e;
}
