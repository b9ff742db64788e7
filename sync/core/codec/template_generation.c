/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/template_generation.h"

#include "shim/base/slice.h"
#include "sync/core/codec/format.h"
#include "sync/core/codec/peek.h"
#include "sync/core/limits.h"

#include <inttypes.h>
#include <stdio.h>

#define DIGITS_MAX 18 /* The next number still fits into 63 bits. */
#define ANNOTATIONS 12 /* the field number in ObjectMeta */
#define TEMPLATE 2     /* and that in DaemonSetSpec */

static const struct column *find_annotation(const struct object *object)
{
	if (!slice_is(object->kind, "DaemonSet") || !slice_is(object->api_version, "apps/v1") ||
	    (object->format != OBJECT_PROTO && object->format != OBJECT_JSON))
		return NULL;
	for (size_t i = 0; i < object->count; i++) {
		const struct column_id *id = &object->columns[i].id;

		if (slice_is(id->field, "metadata") && slice_is(id->sub, "annotations") &&
		    slice_is(id->entry, TEMPLATE_GENERATION))
			return &object->columns[i];
	}
	return NULL;
}

static enum err read_number(const struct object *object, struct arena *arena, int64_t *ret_number)
{
	struct bytes text;
	enum err e = peek_entry(object->format, find_annotation(object)->bytes, arena, &text);

	*ret_number = 0;
	for (size_t i = 0; !e && i < text.size && i < DIGITS_MAX; i++)
		*ret_number = *ret_number * 10 + (uint8_t)(text.data[i] - '0') % 10;
	return e;
}

/* The template is empty if it cannot be read. */
static enum err read_template(const struct object *object, struct arena *arena,
			      struct bytes *ret_template)
{
	const struct peek peek = {object->format, "template", TEMPLATE};
	struct peek_value template = {0};
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < object->count; i++)
		if (slice_is(object->columns[i].id.field, "spec"))
			e = peek_column(&peek, &object->columns[i], arena, &template);
	*ret_template = template.value;
	return e;
}

static enum err put_number(enum object_format format, int64_t number, struct arena *arena,
			   struct bytes *ret_value)
{
	struct buffer entry = BUFFER_INIT(KIB), value = BUFFER_INIT(KIB);
	struct work work = {.arena = arena};
	char digits[DIGITS_MAX + 3];
	bool fits;

	snprintf(digits, sizeof(digits), "%" PRId64, number);
	if (format == OBJECT_JSON)
		fits = buffer_append_format(&value, "\"" TEMPLATE_GENERATION "\":\"%s\"", digits);
	else
		fits = format_proto.put_struct(&entry, (struct frame){.number = 1},
					       BYTES_LITERAL(TEMPLATE_GENERATION)) &&
		       format_proto.put_struct(&entry, (struct frame){.number = 2},
					       bytes_of_string(digits)) &&
		       format_proto.put_struct(&value, (struct frame){.number = ANNOTATIONS},
					       buffer_bytes(&entry));
	buffer_fini(&entry);
	return work_keep(&work, &value, fits, ret_value) ? ERR_OK
							 : fault(ERR_NOMEM, "an annotation");
}

enum err template_generation_raise(const struct object *before, const struct object *after,
				   bool is_forced, struct arena *arena, struct column *ret_column)
{
	const struct object *objects[] = {before, after};
	struct bytes templates[2];
	int64_t numbers[2];
	enum err e = ERR_OK;

	*ret_column = (struct column){0};
	if (!find_annotation(before) || !find_annotation(after) ||
	    !bytes_equal(before->uid, after->uid))
		return ERR_OK;
	for (int i = 0; !e && i < 2; i++) {
		e = read_number(objects[i], arena, &numbers[i]);
		if (!e)
			e = read_template(objects[i], arena, &templates[i]);
	}
	if (e ||
	    (!is_forced && numbers[1] >= numbers[0] + !bytes_equal(templates[0], templates[1])))
		return e;
	ret_column->id = find_annotation(after)->id;
	return put_number(after->format, (numbers[0] > numbers[1] ? numbers[0] : numbers[1]) + 1,
			  arena, &ret_column->bytes);
}
