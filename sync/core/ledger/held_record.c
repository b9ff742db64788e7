/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/held_record.h"

#include "sync/core/ledger/records.h"

#define RECORD_FORM 1 /* a text begins with no such byte: records of before are their reason */

/* --- as bytes --------------------------------------------------------------------------------- */

static bool encode(const struct held_record *held, struct buffer *buffer)
{
	bool stores_with = held->with.size || held->cause == HELD_GUARDED;

	return wire_put_number(buffer, RECORD_FORM) && wire_put_number(buffer, held->cause) &&
	       wire_put_number(buffer, held->deletes) &&
	       wire_put_number(buffer, (uint64_t)held->since_ms) &&
	       wire_put_number(buffer, (uint64_t)held->revision) &&
	       wire_put_bytes(buffer, held->why) &&
	       wire_put_bytes(buffer, stores_with ? held->with : held->prerequisites) &&
	       wire_put_bytes(buffer, held->view);
}

bool held_record_decode(struct bytes record, struct held_record *ret_held)
{
	struct wire wire = wire_of(record);
	uint64_t form, cause, deletes, since;

	*ret_held = (struct held_record){.cause = HELD_UNFIT, .why = record};
	if (record.size && record.data[0] != RECORD_FORM)
		return true;
	if (!wire_take_number(&wire, RECORD_FORM, &form) ||
	    !wire_take_number(&wire, HELD_CAUSES - 1, &cause) ||
	    !wire_take_number(&wire, 1, &deletes) || !wire_take_number(&wire, INT64_MAX, &since) ||
	    !revision_take(&wire, &ret_held->revision) ||
	    !wire_take_bytes(&wire, SIZE_MAX, &ret_held->why) ||
	    !wire_take_bytes(&wire, SIZE_MAX, &ret_held->with) ||
	    !wire_take_bytes(&wire, SIZE_MAX, &ret_held->view) || wire_left(&wire))
		return false;
	if (cause != HELD_GUARDED && ret_held->with.size &&
	    memchr(ret_held->with.data, 0, ret_held->with.size)) {
		ret_held->prerequisites = ret_held->with;
		ret_held->with = bytes_of(NULL, 0);
	}
	ret_held->cause = (enum held_cause)cause;
	ret_held->deletes = deletes;
	ret_held->since_ms = (int64_t)since;
	return true;
}

/* --- in the store ----------------------------------------------------------------------------- */

static enum err take(bool found, struct bytes record, struct held_record *ret_held)
{
	return !found || held_record_decode(record, ret_held)
		       ? ERR_OK
		       : fault(ERR_DAMAGED, "the record of a key that is held");
}

enum err held_record_read(struct space_reader *reader, struct bytes key, struct arena *arena,
			  struct held_record *ret_held)
{
	struct bytes value = {0};
	bool found = false;
	enum err e =
		space_state_get(reader, record_of_key(RECORD_HELD, key), arena, &found, &value);

	*ret_held = (struct held_record){.cause = HELD_UNFIT};
	return e ? e : take(found, value, ret_held);
}

/* An older release leaves needs:KEY behind.  The record therefore begins with the revision of the
 * held record to which it belongs. */
static enum err put_needs(struct space_apply *apply, struct bytes key,
			  const struct held_record *held)
{
	struct buffer value = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	bool fits = wire_put_number(&value, (uint64_t)held->revision) &&
		    wire_put_bytes(&value, held->prerequisites);

	return record_put(apply, record_of_key(RECORD_NEEDS, key), &value, fits);
}

static enum err take_needs(struct bytes value, struct held_record *held)
{
	struct wire wire = wire_of(value);
	struct bytes list;
	int64_t revision;

	if (!revision_take(&wire, &revision) || !wire_take_bytes(&wire, SIZE_MAX, &list))
		return fault(ERR_DAMAGED, "the prerequisites of a key that is held");
	if (revision == held->revision)
		held->prerequisites = list;
	return ERR_OK;
}

enum err held_record_read_needs(struct space_reader *reader, struct bytes key, struct arena *arena,
				struct held_record *held)
{
	struct bytes value;
	enum err e = record_get(reader, record_of_key(RECORD_NEEDS, key), arena, &value);

	return e || !value.size ? e : take_needs(value, held);
}

enum err held_record_get(struct stamper *stamper, struct space_apply *apply, struct bytes key,
			 struct held_record *ret_held)
{
	struct bytes value = {0};
	bool found = false;
	enum err e = ERR_OK;

	*ret_held = (struct held_record){.cause = HELD_UNFIT};
	if (stamper->has_held)
		e = space_get_state(apply, record_of_key(RECORD_HELD, key), &found, &value);
	if (!e)
		e = take(found, value, ret_held);
	if (e || ret_held->cause != HELD_GUARDED)
		return e;
	e = space_get_state(apply, record_of_key(RECORD_NEEDS, key), &found, &value);
	return e || !found ? e : take_needs(value, ret_held);
}

enum err held_record_drop(struct stamper *stamper, struct space_apply *apply, struct bytes key)
{
	struct held_record held;
	struct bytes value;
	bool found = false;
	enum err e = ERR_OK;

	if (stamper->has_held)
		e = space_get_state(apply, record_of_key(RECORD_HELD, key), &found, &value);
	if (e || !found)
		return e;
	atomic_fetch_add(&stamper->notes_changed, 1);
	if (held_record_decode(value, &held) && held.cause == HELD_GUARDED)
		e = space_delete_state(apply, record_of_key(RECORD_NEEDS, key));
	return e ? e : space_delete_state(apply, record_of_key(RECORD_HELD, key));
}

enum err held_record_put(struct stamper *stamper, struct space_apply *apply, struct bytes key,
			 const struct held_record *held)
{
	struct buffer buffer = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	enum err e = held_record_drop(stamper, apply, key);

	if (!e && !encode(held, &buffer))
		e = fault(ERR_NOMEM, "the record of a key that is held");
	if (!e)
		e = space_set_state(apply, record_of_key(RECORD_HELD, key), buffer_bytes(&buffer));
	buffer_fini(&buffer);
	if (!e && held->cause == HELD_GUARDED && held->prerequisites.size)
		e = put_needs(apply, key, held);
	if (e)
		return e;
	stamper->has_held = true;
	if (held->cause == HELD_UNFIT && held->with.size)
		atomic_store(&stamper->has_unread, true);
	atomic_fetch_add(&stamper->notes_changed, 1);
	return ERR_OK;
}

/* --- the view --------------------------------------------------------------------------------- */

static const struct shown no_value = {.present = false};

enum err held_record_set_view(struct held_record *held, const struct state *view,
			      struct arena *arena)
{
	return meta_encode(view, &no_value, arena, &held->view);
}

enum err held_record_view(const struct held_record *held, struct arena *arena,
			  struct state *ret_view)
{
	*ret_view = (struct state){0};
	return held->view.size ? meta_decode(held->view, &no_value, NULL, arena, ret_view) : ERR_OK;
}
