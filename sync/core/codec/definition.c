/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/definition.h"

#include "sync/core/codec/type.h"

static bool read_name(const struct format *format, struct work *work, const struct item *version,
		      struct bytes *ret_name)
{
	const struct item *name;
	struct items fields;

	if (!format->read_fields(work, version->value, &fields))
		return false;
	name = items_find(&fields, format->format, "name", 0);
	return name && format->read_text(name->value, ret_name);
}

/* All of them, or none: half a list would say of the other half that it cannot be read. */
static bool read_versions(struct work *work, struct bytes value, struct versions *ret_versions)
{
	const struct format *format;
	const struct item *item;
	struct items fields, elements;
	struct type type;

	if (!type_find(work, value, NULL, &type, &fields) ||
	    !bytes_equal(type.known.kind, BYTES_LITERAL("CustomResourceDefinition")))
		return false;
	format = format_of(type.known.format);
	item = items_find(&fields, format->format, "spec", 0);
	if (!item || !format->read_fields(work, item->value, &fields))
		return false;
	item = items_find(&fields, format->format, "versions", 0);
	if (!item || !format->read_inside(work, item, true, &elements))
		return false;
	ret_versions->names = work_alloc(work, elements.count * sizeof(*ret_versions->names));
	for (size_t i = 0; ret_versions->names && i < elements.count; i++)
		if (!read_name(format, work, &elements.list[i], &ret_versions->names[i]))
			return false;
	ret_versions->count = elements.count;
	return true;
}

enum err definition_versions(struct bytes value, struct arena *arena, struct versions *ret_versions)
{
	struct work work = {.arena = arena};

	*ret_versions = (struct versions){0};
	if (!read_versions(&work, value, ret_versions))
		ret_versions->count = 0;
	return work.no_memory
		       ? fault(ERR_NOMEM, "the versions of a definition of %zu bytes", value.size)
		       : ERR_OK;
}
