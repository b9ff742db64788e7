/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/cut.h"

#include "shim/base/grow.h"
#include "sync/core/codec/order.h"
#include "sync/core/limits.h"

static bool grow(struct split *split)
{
	if (split->count >= CODEC_COLUMNS_MAX)
		return false;
	if (grow_in_arena(split->work.arena, &split->columns, &split->capacity, 64,
			  sizeof(*split->columns)))
		return true;
	split->work.no_memory = true;
	return false;
}

bool cut_add(struct split *split, struct place place, enum column_part part, struct bytes entry,
	     struct bytes bytes)
{
	if (split->count == split->capacity && !grow(split))
		return false;
	split->columns[split->count++] = (struct column){
		.id = {.layout = type_layout(&split->type.known, place.field, part),
		       .field = place.field,
		       .sub = place.sub,
		       .part = part,
		       .entry = entry},
		.bytes = bytes,
	};
	return true;
}

/* --- what stands as before -------------------------------------------------------------------- */

static struct earlier earlier_metadata(const struct cuts *before)
{
	return before ? (struct earlier){&before->metadata, before->columns + before->metadata_from,
					 0}
		      : (struct earlier){0};
}

static const struct item *find_earlier(struct earlier *earlier, const struct item *item)
{
	for (size_t i = earlier->at; earlier->fields && i < earlier->fields->count; i++) {
		const struct item *before = &earlier->fields->list[i];

		if (bytes_equal(before->whole, item->whole)) {
			earlier->at = i + 1;
			return before;
		}
	}
	return NULL;
}

/* The columns of a field, where it stood as it does in the value before. */
static bool take_over(struct split *split, struct earlier *earlier, const struct item *item)
{
	const struct item *before = find_earlier(earlier, item);

	if (!before)
		return false;
	for (uint32_t i = 0; i < before->columns; i++) {
		if (split->count == split->capacity && !grow(split)) {
			split->count -= i;
			return false;
		}
		split->columns[split->count++] = earlier->columns[before->from + i];
	}
	return true;
}

/* --- entries of maps and lists ---------------------------------------------------------------- */

/* The key of a list's element: its key fields with NULs between them. */
static bool join_key(struct split *split, const struct bytes *texts, size_t count,
		     struct bytes *ret_key)
{
	size_t size = count - 1;
	uint8_t *key, *at;

	for (size_t i = 0; i < count; i++)
		size += texts[i].size;
	key = at = work_alloc(&split->work, size);
	if (!key)
		return false;
	for (size_t i = 0; i < count; i++) {
		if (i)
			*at++ = 0;
		if (texts[i].size)
			memcpy(at, texts[i].data, texts[i].size);
		at += texts[i].size;
	}
	*ret_key = bytes_of(key, size);
	return true;
}

static bool element_key(struct split *split, const struct field_layout *row,
			const struct item *element, struct bytes *ret_key)
{
	struct bytes texts[LIST_KEYS_MAX] = {0};
	struct items fields;
	size_t count = 0;

	if (!split->format->read_fields(&split->work, element->value, &fields))
		return false;
	for (; count < LIST_KEYS_MAX && row->keys[count].name; count++) {
		const struct item *field =
			items_find(&fields, split->format->format, row->keys[count].name,
				   row->keys[count].number);

		if (field && !split->format->read_text(field->value, &texts[count]))
			return false;
	}
	*ret_key = texts[0];
	return count == 1 || join_key(split, texts, count, ret_key);
}

static bool read_entries(struct split *split, const struct field_layout *row,
			 const struct item *field, struct items *ret_items)
{
	const struct format *format = split->format;

	if (!format->read_inside(&split->work, field, row->mode != FIELD_MODE_MAP, ret_items) ||
	    ret_items->count > CODEC_ENTRIES_MAX)
		return false;
	for (size_t i = 0; i < ret_items->count; i++) {
		struct item *item = &ret_items->list[i];

		if (row->mode == FIELD_MODE_MAP)
			item->sort = item->name;
		else if (row->mode == FIELD_MODE_SET ? !format->read_text(item->value, &item->sort)
						     : !element_key(split, row, item, &item->sort))
			return false;
	}
	return true;
}

static bool cut_entries(struct split *split, const struct field_layout *row,
			const struct item *field, struct place place)
{
	struct order how = {.format = split->format, .kind = ORDER_ENTRIES};
	struct bytes none = {0}, names;
	struct items items;
	bool recorded;

	if (!read_entries(split, row, field, &items))
		return false;
	if (!items.count)
		return cut_add(split, place, PART_EMPTY, none, field->whole);
	if (!order_find(&split->work, &how, &items, &recorded, &names))
		return false;
	if (recorded &&
	    (row->mode == FIELD_MODE_MAP || !cut_add(split, place, PART_ORDER, none, names)))
		return false; /* nobody writes maps like that */
	for (size_t i = 0; i < items.count; i++)
		if (!cut_add(split, place, PART_ENTRY, items.list[i].sort, items.list[i].whole))
			return false;
	return true;
}

/* --- fields ----------------------------------------------------------------------------------- */

/* A field that is not cut further inside, or in entries. */
static bool cut_leaf(struct split *split, const struct field_layout *row, const struct item *field,
		     struct place place)
{
	size_t before = split->count;

	if (row && row->mode != FIELD_MODE_ONE && row->mode != FIELD_MODE_STRUCT) {
		if (cut_entries(split, row, field, place))
			return true;
		split->count = before;
	}
	return cut_add(split, place, PART_WHOLE, bytes_of(NULL, 0), field->whole);
}

/* One that is a column of its own, or several. */
static bool cut_part(struct split *split, const struct field_layout *inner, struct item *item,
		     struct place place, struct earlier *earlier)
{
	size_t from = split->count;

	if (!take_over(split, earlier, item) && !cut_leaf(split, inner, item, place))
		return false;
	item->from = (uint32_t)(from - split->cuts->metadata_from);
	item->columns = (uint32_t)(split->count - from);
	return true;
}

static bool cut_inner(struct split *split, const struct field_layout *row, struct items *items,
		      struct bytes field)
{
	struct earlier earlier = earlier_metadata(row->apart ? split->before : NULL);
	struct buffer buffer = BUFFER_INIT(CALL_ARENA_BYTES_MAX);
	struct items rest = {0};
	struct bytes container;

	for (size_t i = 0; i < items->count; i++) {
		struct item *item = &items->list[i];
		const struct field_layout *inner = layout_of_inner(row, item->sort);
		struct place place = {field, item->sort};

		if (!row->apart && !inner) {
			if (!items_add(&split->work, &rest, *item))
				return false;
			continue;
		}
		if (row->apart && bytes_equal(item->sort, BYTES_LITERAL("uid")) &&
		    !split->format->read_text(item->value, &split->uid))
			return false;
		if (!cut_part(split, inner, item, place, &earlier))
			return false;
	}
	if (row->apart) {
		split->cuts->metadata = *items;
		return true;
	}
	return work_keep(&split->work, &buffer,
			 split->format->put_container(&buffer, rest.list, rest.count),
			 &container) &&
	       cut_add(split, (struct place){field, {0}}, PART_REST, bytes_of(NULL, 0), container);
}

static bool cut_struct(struct split *split, const struct field_layout *row,
		       const struct item *field, struct bytes name)
{
	struct order how = {.format = split->format,
			    .kind = row->apart ? ORDER_METADATA : ORDER_FIELDS};
	struct place place = {.field = name};
	struct bytes names;
	struct items items;
	bool recorded, ok;

	split->work.before = split->before && row->apart ? &split->before->metadata : NULL;
	ok = split->format->read_fields(&split->work, field->value, &items);
	split->work.before = NULL;
	if (!ok || !layout_name_inner(&split->work, split->format, row, &items) ||
	    !order_find(&split->work, &how, &items, &recorded, &names))
		return false;
	if (recorded && !cut_add(split, place, PART_ORDER, bytes_of(NULL, 0), names))
		return false;
	split->is_exact &= split->format->is_exact(field) && items_are_named(&items);
	return cut_inner(split, row, &items, name);
}

static bool cut_anew(struct split *split, const struct item *field)
{
	const struct field_layout *row = layout_of_field(split->kind, field->sort);
	struct place place = {.field = field->sort};
	size_t before = split->count;

	if (row && row->mode == FIELD_MODE_STRUCT) {
		if (cut_struct(split, row, field, field->sort))
			return true;
		if (row->apart)
			return false; /* without metadata it is no object */
		split->count = before;
	}
	return cut_leaf(split, row, field, place);
}

bool cut_field(struct split *split, struct item *field, struct earlier *earlier)
{
	bool is_metadata = bytes_equal(field->sort, BYTES_LITERAL("metadata"));
	size_t from = split->count;

	if (is_metadata)
		split->cuts->metadata_from = from;
	if (!take_over(split, earlier, field)) {
		if (!cut_anew(split, field))
			return false;
	} else if (is_metadata) {
		split->cuts->metadata = split->before->metadata;
		split->uid = split->before->uid;
	}
	field->from = (uint32_t)from;
	field->columns = (uint32_t)(split->count - from);
	return true;
}
