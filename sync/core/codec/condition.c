/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/condition.h"

#include "shim/base/time_text.h"
#include "sync/core/codec/format.h"
#include "sync/core/limits.h"

#define FIELD_BYTES_MAX KIB /* one field; texts for people are shorter */
#define CONDITION_BYTES_MAX (64 * KIB)

enum { STATUS = 2, TRANSITION = 4, REASON = 5, MESSAGE = 6 }; /* protobuf's numbers */

struct replacing {
	struct work work;
	const struct format *format;
	uint32_t number; /* protobuf's, of the list that the condition stands in */
	struct items items;
};

/* In protobuf the entry has a tag and a length in front. */
static bool read_condition(struct replacing *replacing, struct bytes column)
{
	const struct format *format = replacing->format;

	if (format->format == OBJECT_PROTO) {
		if (!format->read_fields(&replacing->work, column, &replacing->items) ||
		    replacing->items.count != 1)
			return false;
		replacing->number = replacing->items.list[0].number;
		column = replacing->items.list[0].value;
	}
	return format->read_fields(&replacing->work, column, &replacing->items);
}

/* Where it was, else where the encoding has it: fields of protobuf stand by number. */
static bool place(struct replacing *replacing, const char *name, const struct item *item)
{
	bool by_number = replacing->format->format == OBJECT_PROTO;
	struct items *items = &replacing->items;
	struct item *old = items_find(items, replacing->format->format, name, item->number);
	size_t at;

	if (old) {
		old->whole = item->whole;
		return true;
	}
	if (!items_add(&replacing->work, items, *item))
		return false;
	for (at = items->count - 1;
	     by_number && at > 0 && items->list[at - 1].number > item->number; at--)
		items->list[at] = items->list[at - 1];
	items->list[at] = *item;
	return true;
}

static bool set(struct replacing *replacing, const char *name, uint32_t number, struct bytes value)
{
	struct item item = {.name = bytes_of_string(name), .number = number};
	struct frame frame = {item.name, number};
	struct buffer buffer = BUFFER_INIT(FIELD_BYTES_MAX);
	bool ok = replacing->format->put_struct(&buffer, frame, value);

	return work_keep(&replacing->work, &buffer, ok, &item.whole) &&
	       place(replacing, name, &item);
}

static bool set_text(struct replacing *replacing, const char *name, uint32_t number,
		     const char *text)
{
	struct buffer buffer = BUFFER_INIT(FIELD_BYTES_MAX);
	struct bytes value;
	bool ok = buffer_append_format(
		&buffer, replacing->format->format == OBJECT_PROTO ? "%s" : "\"%s\"", text);

	return work_keep(&replacing->work, &buffer, ok, &value) &&
	       set(replacing, name, number, value);
}

static bool set_time(struct replacing *replacing, int64_t seconds)
{
	static const uint8_t seconds_tag = 0x08, nanos[] = {0x10, 0};
	struct buffer buffer = BUFFER_INIT(FIELD_BYTES_MAX);
	char text[TIME_TEXT_BYTES];
	struct bytes value;
	bool ok;

	if (replacing->format->format == OBJECT_PROTO) {
		ok = buffer_append(&buffer, bytes_of(&seconds_tag, 1)) &&
		     wire_put_number(&buffer, (uint64_t)seconds) &&
		     buffer_append(&buffer, bytes_of(nanos, sizeof(nanos)));
	} else {
		ok = buffer_append_format(&buffer, "\"%s\"", time_print(seconds, text));
	}
	return work_keep(&replacing->work, &buffer, ok, &value) &&
	       set(replacing, "lastTransitionTime", TRANSITION, value);
}

static bool write_condition(struct replacing *replacing, struct bytes *ret_column)
{
	const struct format *format = replacing->format;
	struct buffer inner = BUFFER_INIT(CONDITION_BYTES_MAX), outer = inner;
	struct frame frame = {.number = replacing->number};
	struct bytes inside;
	bool ok = format->put_container(&inner, replacing->items.list, replacing->items.count);

	if (!work_keep(&replacing->work, &inner, ok, &inside))
		return false;
	if (format->format == OBJECT_PROTO)
		ok = format->put_struct(&outer, frame, inside);
	else
		ok = buffer_append(&outer, inside);
	return work_keep(&replacing->work, &outer, ok, ret_column);
}

enum err condition_replace(enum object_format format, struct bytes column,
			   const struct condition *condition, struct arena *arena,
			   struct bytes *ret_column)
{
	struct replacing replacing = {.work = {.arena = arena}, .format = format_of(format)};
	bool ok = (format == OBJECT_PROTO || format == OBJECT_JSON) &&
		  column.size < CONDITION_BYTES_MAX / 2 && read_condition(&replacing, column) &&
		  set_text(&replacing, "status", STATUS, condition->status) &&
		  (!condition->transition_s || set_time(&replacing, condition->transition_s)) &&
		  set_text(&replacing, "reason", REASON, condition->reason) &&
		  set_text(&replacing, "message", MESSAGE, condition->message) &&
		  write_condition(&replacing, ret_column);

	if (replacing.work.no_memory)
		return fault(ERR_NOMEM, "a condition of %zu bytes", column.size);
	return ok ? ERR_OK : ERR_MALFORMED;
}
