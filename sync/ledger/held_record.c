/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/ledger/held_record.h"

#include "sync/ledger/records.h"

#define RECORD_FORM 1 /* a text begins with no such byte: records of before are their reason */

/* --- as bytes --------------------------------------------------------------------------------- */

static bool encode(const struct held_record *held, struct buffer *buffer)
{
	return wire_put_number(buffer, RECORD_FORM) && wire_put_number(buffer, held->cause) &&
	       wire_put_number(buffer, held->deletes) &&
	       wire_put_number(buffer, (uint64_t)held->since_ms) &&
	       wire_put_number(buffer, (uint64_t)held->revision) &&
	       wire_put_bytes(buffer, held->why) && wire_put_bytes(buffer, held->with) &&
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

enum err held_record_get(struct stamper *stamper, struct space_apply *apply, struct bytes key,
			 struct held_record *ret_held)
{
	struct bytes value = {0};
	bool found = false;
	enum err e = ERR_OK;

	*ret_held = (struct held_record){.cause = HELD_UNFIT};
	if (stamper->has_held)
		e = space_get_state(apply, record_of_key(RECORD_HELD, key), &found, &value);
	return e ? e : take(found, value, ret_held);
}

enum err held_record_drop(struct stamper *stamper, struct space_apply *apply, struct bytes key)
{
	struct bytes value;
	bool found = false;
	enum err e = ERR_OK;

	if (stamper->has_held)
		e = space_get_state(apply, record_of_key(RECORD_HELD, key), &found, &value);
	if (e || !found)
		return e;
	atomic_fetch_add(&stamper->notes_changed, 1);
	return space_delete_state(apply, record_of_key(RECORD_HELD, key));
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
