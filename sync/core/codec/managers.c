/* SPDX-License-Identifier: Apache-2.0 */
/* The names and numbers are those of ManagedFieldsEntry in k8s.io/apimachinery. */
#include "sync/core/codec/managers.h"

#include "shim/base/slice.h"
#include "sync/core/codec/format.h"
#include "sync/core/codec/peek.h"
#include "sync/core/codec/scalar.h"
#include "sync/core/limits.h"

#include <stdlib.h>

enum { ENTRY_TIME = 4, ENTRY_FIELDS = 7, ENTRY_LIST = 17, FIELDS_RAW = 1 };

/* The key of an entry has its manager, operation, API version and subresource, between NULs. */
struct bytes managers_name(const struct column_id *id)
{
	if (id->part != PART_ENTRY || !slice_is(id->sub, "managedFields") ||
	    !slice_is(id->field, "metadata") || !id->entry.size ||
	    id->entry.data[id->entry.size - 1])
		return bytes_of(NULL, 0);
	return slice_until(id->entry, '\0');
}

bool managers_is_applier(const struct column_id *id)
{
	struct bytes key = id->entry;

	if (!managers_name(id).data)
		return false;
	slice_cut(&key, '\0');
	return slice_is(slice_until(key, '\0'), "Apply");
}

enum err managers_time(const struct column *entry, struct arena *arena, struct bytes *ret_time)
{
	const struct peek peek = {peek_metadata_format(&entry->id), "time", ENTRY_TIME};
	struct peek_value time;
	enum err e = peek_column(&peek, entry, arena, &time);

	if (!e)
		*ret_time = time.text;
	return e;
}

/* --- sets of fields --------------------------------------------------------------------------- */

static bool put_field(struct work *work, const struct format *format, struct item *field)
{
	struct buffer buffer = BUFFER_INIT(CALL_ARENA_BYTES_MAX);
	const struct frame frame = {field->name, field->number};

	return work_keep(work, &buffer, format->put_struct(&buffer, frame, field->value),
			 &field->whole);
}

static bool put_fields(struct work *work, const struct format *format, const struct items *fields,
		       struct bytes *ret_container)
{
	struct buffer buffer = BUFFER_INIT(CALL_ARENA_BYTES_MAX);

	return work_keep(work, &buffer, format->put_container(&buffer, fields->list, fields->count),
			 ret_container);
}

static int compare_fields(const void *a, const void *b, void *format)
{
	return ((const struct format *)format)->compare_fields(a, b);
}

/* A field without children is a member of its set.  One with children is only if it has the child
 * ".", so that child takes the place of an empty version. */
static bool add_children(struct work *work, const struct format *format, struct bytes set,
			 struct items *children)
{
	struct item self = {.name = BYTES_LITERAL("."), .value = set};
	struct items fields;
	bool ok = format->read_fields(work, set, &fields);

	if (ok && !fields.count)
		return put_field(work, format, &self) && items_add(work, children, self);
	for (size_t i = 0; ok && i < fields.count; i++)
		ok = items_add(work, children, fields.list[i]);
	return ok;
}

/* read_fields() refuses deep nesting, which bounds the recursion. */
static bool unite_sets(struct work *work, const struct format *format, struct bytes *set,
		       struct bytes other)
{
	struct items all = {0};
	size_t count = 0;

	if (bytes_equal(*set, other))
		return true;
	if (!add_children(work, format, *set, &all) || !add_children(work, format, other, &all))
		return false;
	qsort_r(all.list, all.count, sizeof(*all.list), compare_fields, (void *)format);
	for (size_t i = 0; i < all.count; i++) {
		struct item *last = &all.list[count ? count - 1 : 0];

		if (!count || !bytes_equal(last->name, all.list[i].name))
			all.list[count++] = all.list[i];
		else if (!unite_sets(work, format, &last->value, all.list[i].value) ||
			 !put_field(work, format, last))
			return false;
	}
	all.count = count;
	return put_fields(work, format, &all, set);
}

static bool has_keys(const json_t *element, json_t *keys)
{
	const char *name;
	json_t *value;

	json_object_foreach(keys, name, value) if (!json_equal(json_object_get(element, name),
							       value)) return false;
	return true;
}

/* Returns the part of `value` that a member of a set names, or NULL.  The name is "f:" and a field,
 * "k:" and the keys of an element, or "v:" and an element. */
static const json_t *find_part(const struct format *format, const json_t *value, struct bytes name)
{
	json_t *label = format == &format_json ? json_loadb((const char *)name.data - 1,
							    name.size + 2, JSON_DECODE_ANY, NULL)
					       : json_stringn((const char *)name.data, name.size);
	const char *text = json_string_length(label) >= 2 ? json_string_value(label) : "??";
	json_t *wanted = *text == 'f' ? NULL : json_loads(text + 2, JSON_DECODE_ANY, NULL);
	const json_t *found = *text == 'f' ? json_object_get(value, text + 2) : NULL;

	for (size_t i = 0; wanted && !found && i < json_array_size(value); i++) {
		const json_t *element = json_array_get(value, i);

		if (*text == 'k' ? has_keys(element, wanted) : json_equal(element, wanted))
			found = element;
	}
	json_decref(wanted);
	json_decref(label);
	return found;
}

struct set_change {
	enum { SET_UNITE, SET_SUBTRACT, SET_PRUNE } operation;
	struct bytes other;	      /* It has no bytes if it has no member. */
	struct described_value value; /* for SET_PRUNE */
};

/* Whether the member that the set itself stands for stays.  As in an API server, a manager loses a
 * value that someone else changes or removes. */
static bool keeps_member(const struct set_change *change, bool has_children, bool is_in_other)
{
	const json_t *before = change->value.before, *now = change->value.now;

	if (change->operation == SET_SUBTRACT)
		return !is_in_other;
	if (!now)
		return is_in_other && !before;
	return !before || has_children || json_is_object(now) || json_equal(before, now);
}

static bool may_change(const struct set_change *change, struct bytes set)
{
	if (change->operation == SET_SUBTRACT)
		return change->other.size;
	return !bytes_equal(set, change->other) ||
	       (change->value.before && !json_equal(change->value.before, change->value.now));
}

/* Removes members from a set, which has no bytes afterwards if none is left. */
static bool filter_set(struct work *work, const struct format *format, struct bytes *set,
		       const struct set_change *change)
{
	struct items own = {0}, other = {0};
	size_t count = 0, at = 0;

	if (!add_children(work, format, *set, &own) ||
	    (change->other.size && !add_children(work, format, change->other, &other)))
		return false;
	qsort_r(own.list, own.count, sizeof(*own.list), compare_fields, (void *)format);
	if (other.count)
		qsort_r(other.list, other.count, sizeof(*other.list), compare_fields,
			(void *)format);
	for (size_t i = 0; i < own.count; i++) {
		struct set_change inner = {.operation = change->operation};
		struct item child = own.list[i];

		while (at < other.count && format->compare_fields(&other.list[at], &child) < 0)
			at++;
		if (at < other.count && bytes_equal(other.list[at].name, child.name))
			inner.other = other.list[at].value;
		if (slice_is(child.name, ".")) {
			if (keeps_member(change, own.count > 1, inner.other.size))
				own.list[count++] = child;
			continue;
		}
		inner.value.before = find_part(format, change->value.before, child.name);
		inner.value.now = find_part(format, change->value.now, child.name);
		if (may_change(&inner, child.value) &&
		    (!filter_set(work, format, &child.value, &inner) ||
		     (child.value.size && !put_field(work, format, &child))))
			return false;
		if (child.value.size)
			own.list[count++] = child;
	}
	own.count = count == 1 && slice_is(own.list->name, ".") ? 0 : count;
	*set = bytes_of(NULL, 0);
	return !count || put_fields(work, format, &own, set);
}

/* --- entries ---------------------------------------------------------------------------------- */

/* Replaces a protobuf message that has one field with the contents of that field. */
static bool unwrap(struct work *work, struct bytes *message)
{
	struct items fields;

	if (!format_proto.read_fields(work, *message, &fields) || fields.count != 1)
		return false;
	*message = fields.list->value;
	return true;
}

static bool wrap(struct work *work, uint32_t number, struct bytes *contents)
{
	struct item field = {.number = number, .value = *contents};

	if (!put_field(work, &format_proto, &field))
		return false;
	*contents = field.whole;
	return true;
}

/* In protobuf, the set is JSON text inside a message. */
static bool change_set(struct work *work, const struct format *format, struct bytes *set,
		       struct set_change change)
{
	if (format->format == OBJECT_PROTO)
		return unwrap(work, set) && unwrap(work, &change.other) &&
		       change_set(work, &format_json, set, change) &&
		       (!set->size || wrap(work, FIELDS_RAW, set));
	return change.operation == SET_UNITE ? unite_sets(work, format, set, change.other)
					     : filter_set(work, format, set, &change);
}

struct entry_pair {
	const struct format *format;
	struct items fields[2];
	struct item *sets[2], *times[2]; /* NULL if absent */
	int time_order;			 /* negative if the second entry is the later one */
};

static bool read_pair(struct work *work, const struct column *entry, struct bytes other,
		      struct entry_pair *pair)
{
	const struct format *format = format_of(peek_metadata_format(&entry->id));
	const struct column_id time_id = {.layout = entry->id.layout, .sub = BYTES_LITERAL("time")};
	struct bytes versions[2] = {entry->bytes, other};

	*pair = (struct entry_pair){.format = format};
	for (int i = 0; i < 2; i++) {
		struct items *fields = &pair->fields[i];

		if (!format || (format->format == OBJECT_PROTO && !unwrap(work, &versions[i])) ||
		    !format->read_fields(work, versions[i], fields))
			return false;
		pair->sets[i] = items_find(fields, format->format, "fieldsV1", ENTRY_FIELDS);
		pair->times[i] = items_find(fields, format->format, "time", ENTRY_TIME);
	}
	if (pair->times[0] && pair->times[1])
		pair->time_order =
			scalar_compare(&time_id, pair->times[0]->whole, pair->times[1]->whole);
	return pair->sets[0] && pair->sets[1];
}

/* `change.other` is an entry here. */
static bool change_entry(struct work *work, struct set_change change, const struct column *entry,
			 struct bytes *ret_changed)
{
	struct entry_pair pair;

	if (!read_pair(work, entry, change.other, &pair))
		return false;
	change.other = pair.sets[1]->value;
	if (!change_set(work, pair.format, &pair.sets[0]->value, change))
		return false;
	if (change.operation == SET_UNITE && pair.time_order < 0)
		*pair.times[0] = *pair.times[1];
	*ret_changed = bytes_of(NULL, 0);
	return !pair.sets[0]->value.size ||
	       (put_field(work, pair.format, pair.sets[0]) &&
		put_fields(work, pair.format, pair.fields, ret_changed) &&
		(pair.format->format != OBJECT_PROTO || wrap(work, ENTRY_LIST, ret_changed)));
}

static enum err apply_change(struct column *entry, struct set_change change, struct arena *arena)
{
	struct work work = {.arena = arena};
	struct bytes changed;

	if (change_entry(&work, change, entry, &changed))
		entry->bytes = changed;
	return work.no_memory ? fault(ERR_NOMEM, "an entry of managedFields") : ERR_OK;
}

enum err managers_unite(struct column *entry, struct bytes other, struct arena *arena)
{
	return bytes_equal(entry->bytes, other)
		       ? ERR_OK
		       : apply_change(entry, (struct set_change){SET_UNITE, .other = other}, arena);
}

enum err managers_subtract(struct column *entry, struct bytes other, struct arena *arena)
{
	return apply_change(entry, (struct set_change){SET_SUBTRACT, .other = other}, arena);
}

/* An entry of another API version describes other fields. */
enum err managers_prune(struct column *entry, struct bytes other, struct described_value object,
			struct arena *arena)
{
	const char *api_version = json_string_value(json_object_get(object.now, "apiVersion"));
	struct bytes key = entry->id.entry;

	slice_cut(&key, '\0');
	slice_cut(&key, '\0');
	if (!api_version || !slice_is(slice_until(key, '\0'), api_version))
		return ERR_OK;
	return apply_change(entry, (struct set_change){SET_PRUNE, other, object}, arena);
}

enum err managers_compare_times(const struct column *entry, struct bytes other, struct arena *arena,
				int *ret_order)
{
	struct work work = {.arena = arena};
	struct entry_pair pair;

	*ret_order = read_pair(&work, entry, other, &pair) ? pair.time_order : 0;
	return work.no_memory ? fault(ERR_NOMEM, "an entry of managedFields") : ERR_OK;
}
