/* SPDX-License-Identifier: Apache-2.0 */
/* The field numbers are from generated.proto in k8s.io/api and k8s.io/apimachinery. */
#include "sync/codec/lifecycle.h"

#include "shim/base/slice.h"
#include "sync/codec/type.h"

struct lifecycle_reader {
	struct work work;
	const struct format *format;
};

static struct items fields_of(struct lifecycle_reader *reader, const struct item *item)
{
	struct items fields;

	return item && item->value.size &&
			       reader->format->read_fields(&reader->work, item->value, &fields)
		       ? fields
		       : (struct items){0};
}

static const struct item *find(const struct lifecycle_reader *reader, struct items fields,
			       const char *name, uint32_t number)
{
	return items_find(&fields, reader->format->format, name, number);
}

static struct bytes find_text(const struct lifecycle_reader *reader, struct items fields,
			      const char *name, uint32_t number)
{
	const struct item *item = find(reader, fields, name, number);
	struct bytes text;

	return item && reader->format->read_text(item->value, &text) ? text : bytes_of(NULL, 0);
}

static struct bytes uid_of_reference(struct lifecycle_reader *reader, const struct item *reference)
{
	return find_text(reader, fields_of(reader, reference), "uid", 4);
}

static struct bytes name_of_template(struct lifecycle_reader *reader, const struct item *template)
{
	const struct item *metadata = find(reader, fields_of(reader, template), "metadata", 1);

	return find_text(reader, fields_of(reader, metadata), "name", 1);
}

typedef struct bytes element_text_fn(struct lifecycle_reader *reader, const struct item *element);

static size_t read_list(struct lifecycle_reader *reader, const struct item *list,
			element_text_fn *text_of, struct bytes **ret_texts)
{
	struct items elements;
	struct bytes *texts;

	if (!list || !reader->format->read_inside(&reader->work, list, true, &elements) ||
	    !elements.count)
		return 0;
	texts = work_alloc(&reader->work, elements.count * sizeof(*texts));
	if (!texts)
		return 0;
	for (size_t i = 0; i < elements.count; i++)
		texts[i] = text_of(reader, &elements.list[i]);
	*ret_texts = texts;
	return elements.count;
}

static void read_metadata(struct lifecycle_reader *reader, struct items metadata,
			  struct lifecycle *lifecycle)
{
	lifecycle->name = find_text(reader, metadata, "name", 1);
	lifecycle->namespace = find_text(reader, metadata, "namespace", 3);
	lifecycle->uid = find_text(reader, metadata, "uid", 5);
	lifecycle->is_terminating = find(reader, metadata, "deletionTimestamp", 9) != NULL;
	lifecycle->owner_count = read_list(reader, find(reader, metadata, "ownerReferences", 13),
					   uid_of_reference, &lifecycle->owners);
}

static void read_spec(struct lifecycle_reader *reader, struct bytes kind, const struct item *spec,
		      struct lifecycle *lifecycle)
{
	struct items fields;

	if (slice_is(kind, "PersistentVolume")) {
		fields = fields_of(reader, spec);
		lifecycle->claim_uid =
			uid_of_reference(reader, find(reader, fields, "claimRef", 4));
		lifecycle->is_retained = slice_is(
			find_text(reader, fields, "persistentVolumeReclaimPolicy", 5), "Retain");
	} else if (slice_is(kind, "StatefulSet")) {
		fields = fields_of(reader, spec);
		lifecycle->template_count =
			read_list(reader, find(reader, fields, "volumeClaimTemplates", 4),
				  name_of_template, &lifecycle->templates);
	}
}

enum err lifecycle_read(struct bytes value, struct arena *arena, struct lifecycle *ret_lifecycle)
{
	struct lifecycle_reader reader = {.work.arena = arena};
	struct lifecycle lifecycle = {0};
	struct items fields;
	struct type type;

	if (value.size && type_find(&reader.work, value, NULL, &type, &fields)) {
		reader.format = format_of(type.known.format);
		lifecycle.is_claim = slice_is(type.known.kind, "PersistentVolumeClaim");
		read_metadata(&reader, fields_of(&reader, find(&reader, fields, "metadata", 1)),
			      &lifecycle);
		read_spec(&reader, type.known.kind, find(&reader, fields, "spec", 2), &lifecycle);
	}
	if (reader.work.no_memory)
		return fault(ERR_NOMEM, "the metadata of a value of %zu bytes", value.size);
	*ret_lifecycle = lifecycle;
	return ERR_OK;
}
