/* SPDX-License-Identifier: Apache-2.0 */
/* restore.c - puts a closed sibling back: its column into the object as it is now; or, where the
 * object is gone and the journal has all of it, the object. */
#include "sync/inspect/internal.h"

#include "shim/base/slice.h"
#include "sync/core/codec/tied.h"
#include "sync/inspect/data_loss.h"
#include "sync/inspect/edit.h"

struct restoring {
	struct reply *reply;
	struct bytes name; /* of the entry, without "journal/" */
	struct journal_entry closed;
	bool found;
	struct key_report report;
	struct column *columns; /* the other entries of the same write and object */
	size_t count;
	size_t capacity;
};

/* --- the entry -------------------------------------------------------------------------------- */

static bool copy_closed(struct arena *arena, struct bytes value, struct journal_entry *ret_closed)
{
	struct bytes copy;

	return arena_copy(arena, value, &copy) && journal_decode(copy, ret_closed);
}

static bool visit_first(void *context, struct bytes name, struct bytes value)
{
	struct restoring *restoring = context;

	restoring->found = bytes_equal(name, restoring->name);
	if (restoring->found && !copy_closed(&restoring->reply->arena, value, &restoring->closed))
		reply_error(restoring->reply,
			    fault(ERR_DAMAGED, "an entry of the conflict journal"));
	return false;
}

static bool find_entry(struct restoring *restoring)
{
	struct reply *reply = restoring->reply;

	reply_error(reply, engine_records(&reply->inspect->reader, RECORD_JOURNAL, restoring->name,
					  visit_first, restoring));
	if (!restoring->found || journal_entry_is_resent(&restoring->closed))
		reply_fail(reply,
			   "`kedge conflicts list` shows the entries. A full journal drops some "
			   "of them",
			   "there is no such entry");
	return !reply_failed(reply);
}

/* Entries of one write have one revision, which begins their names. */
static bool visit_group(void *context, struct bytes name, struct bytes value)
{
	struct restoring *restoring = context;
	struct reply *reply = restoring->reply;
	struct journal_entry closed;

	if (name.size != restoring->name.size || memcmp(name.data, restoring->name.data, 8) != 0)
		return false;
	if (restoring->count == restoring->capacity) {
		reply_fail(reply, "Create the object, then restore its fields one by one",
			   "the journal has more than %zu values of this write",
			   restoring->capacity);
		return false;
	}
	if (!copy_closed(&reply->arena, value, &closed)) {
		reply_error(reply, fault(ERR_NOMEM, "an entry of the journal"));
		return false;
	}
	if (bytes_equal(closed.key, restoring->closed.key) &&
	    bytes_equal(closed.uid, restoring->closed.uid) &&
	    dot_equal(&closed.by, &restoring->closed.by))
		restoring->columns[restoring->count++] =
			(struct column){closed.id, closed.sibling.value};
	return true;
}

static enum err read_group(struct restoring *restoring)
{
	struct reply *reply = restoring->reply;

	restoring->capacity = 2 * CODEC_COLUMNS_MAX;
	restoring->columns =
		arena_calloc(&reply->arena, restoring->capacity, sizeof(*restoring->columns));
	if (!restoring->columns)
		return fault(ERR_NOMEM, "columns");
	/* The one that was asked for goes before others of its column. */
	restoring->columns[restoring->count++] =
		(struct column){restoring->closed.id, restoring->closed.sibling.value};
	return engine_records(&reply->inspect->reader, RECORD_JOURNAL,
			      bytes_of(restoring->name.data, 8), visit_group, restoring);
}

/* --- one column ------------------------------------------------------------------------------- */

/* What the object is, and not what it says. */
static bool is_identity(const struct column_id *id)
{
	static const char *const names[] = {
		"name", "namespace", "uid", "creationTimestamp", "generation", "resourceVersion"};

	if (id->part == PART_TYPE || id->part == PART_VALUE || id->part == PART_ORDER)
		return true;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (slice_is(id->field, "metadata") && slice_is(id->sub, names[i]))
			return true;
	return false;
}

static void tell(struct restoring *restoring, const char *text)
{
	struct reply *reply = restoring->reply;
	struct out *out = &reply->out;

	out_bytes(out, "key", reply_key_text(reply, restoring->closed.key));
	if (restoring->report.live) {
		reply_out_column(reply, "column", &restoring->closed.id);
		reply_out_dot(reply, "restored", &restoring->closed.sibling.dot);
	}
	out_bytes(out, "text", bytes_of_string(text));
}

static void put(struct restoring *restoring, struct bytes value, const char *text)
{
	struct decision decision = {
		.kind = DECISION_PUT,
		.key = restoring->closed.key,
		.seen = restoring->report.newest_revision,
		.value = value,
		.is_foreign =
			reply_is_foreign(restoring->reply, &restoring->closed.sibling.dot.actor),
	};

	tell(restoring, text);
	reply_decide(restoring->reply, &decision);
}

/* Not in a pair that syncs with nobody. */
static bool travels(const struct restoring *restoring)
{
	return restoring->report.in_scope && !restoring->reply->inspect->config.decide;
}

/* Both values are no objects: then the column is all of it. */
static bool is_plain(const struct restoring *restoring)
{
	struct object object;
	bool is = false;

	if (restoring->closed.id.part != PART_VALUE ||
	    object_split(restoring->report.value, &restoring->reply->arena, &object))
		return false;
	for (size_t i = 0; i < object.count; i++)
		is |= object.columns[i].id.part == PART_VALUE;
	return is;
}

/* A certificate returns with its key, if the same write has superseded both. */
static enum err put_partner(struct restoring *restoring, struct bytes *value)
{
	struct arena *arena = &restoring->reply->arena;
	const struct column *partner;
	struct object object;
	enum err e = object_split(*value, arena, &object);

	partner = e ? NULL : tied_partner(&object, &restoring->closed.id);
	if (partner)
		e = read_group(restoring);
	for (size_t i = 0; !e && partner && i < restoring->count; i++)
		if (column_id_equal(&restoring->columns[i].id, &partner->id))
			return edit_put_column(*value, &restoring->columns[i], arena, value);
	return e;
}

static void restore_column(struct restoring *restoring)
{
	const struct journal_entry *closed = &restoring->closed;
	struct column column = {closed->id, closed->sibling.value};
	struct reply *reply = restoring->reply;
	struct bytes value = closed->sibling.value;
	bool plain = is_plain(restoring);
	enum err e = ERR_OK;

	if (is_identity(&closed->id) && !plain) {
		reply_fail(reply,
			   "If that object is being deleted, try again when it is gone. Otherwise, "
			   "restore the other fields one by one",
			   "this field identifies the object, and an object with this name exists");
		return;
	}
	if (!plain)
		e = edit_put_column(restoring->report.value, &column, &reply->arena, &value);
	if (!e && !plain)
		e = put_partner(restoring, &value);
	if (e == ERR_MALFORMED) {
		reply_fail(reply,
			   "`kedge conflicts show KEY --full` prints the value; apply it by hand",
			   "the object now has another version or encoding, or stores that field "
			   "as a whole");
		return;
	}
	if (!e && bytes_equal(value, restoring->report.value)) {
		tell(restoring, "The object has this value already; nothing was written.");
		conflicts_acknowledge_key(reply, closed->key);
		return;
	}
	if (!e)
		e = edit_raise_generation(&restoring->report, &reply->arena, &value);
	if (!reply_error(reply, e) && data_loss_check(reply, &restoring->report, value))
		put(restoring, value,
		    !travels(restoring) ? "Wrote a new version."
					: "Wrote a new version, which replicates to the other "
					  "sites. The replaced value is in the conflict journal.");
}

/* --- the whole object ------------------------------------------------------------------------- */

static void restore_object(struct restoring *restoring)
{
	struct reply *reply = restoring->reply;
	struct bytes value;
	enum err e = read_group(restoring);

	if (!e && !reply_failed(reply))
		e = edit_join(restoring->columns, restoring->count, &reply->arena, &value);
	if (e == ERR_MALFORMED)
		reply_fail(reply,
			   "Create the object again, then restore this entry. `kedge conflicts "
			   "show KEY --full` prints the value",
			   "the object was deleted, and the journal has only part of it");
	else if (!reply_error(reply, e) && !reply_failed(reply))
		put(restoring, value,
		    !travels(restoring) ? "Recreated the deleted object from the conflict journal."
					: "Recreated the deleted object from the conflict journal. "
					  "It replicates to the other sites.");
}

void conflicts_restore(struct reply *reply)
{
	struct restoring restoring = {.reply = reply};
	uint8_t name[12];

	if (!journal_entry_name(reply->question.subject, &restoring.name, name)) {
		reply_fail(reply, "`kedge conflicts list` shows the IDs, for example 1234.0",
			   "that is not a valid ID");
		return;
	}
	if (!find_entry(&restoring) ||
	    !reply_report(reply, restoring.closed.key, &reply->arena, &restoring.report))
		return;
	if (restoring.report.live)
		restore_column(&restoring);
	else
		restore_object(&restoring);
}
