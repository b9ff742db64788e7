/* SPDX-License-Identifier: Apache-2.0 */
/* The field numbers are from generated.proto in k8s.io/api and k8s.io/apimachinery. */
#include "sync/codec/lifecycle.h"

#include "shim/base/slice.h"
#include "sync/codec/scalar.h"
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

static int64_t find_number(const struct lifecycle_reader *reader, struct items fields,
			   const char *name, uint32_t number)
{
	const struct item *item = find(reader, fields, name, number);
	enum object_format format = reader->format->format;
	int64_t value;

	if (!item ||
	    !scalar_read_number(format, format == OBJECT_PROTO ? item->whole : item->value, &value))
		return 0;
	return value;
}

static struct items elements_of(struct lifecycle_reader *reader, const struct item *list)
{
	struct items elements;

	if (!list || !reader->format->read_inside(&reader->work, list, true, &elements))
		return (struct items){0};
	return elements;
}

/* OwnerReference and ObjectReference have the same numbers for these fields. */
static struct object_reference read_reference(const struct lifecycle_reader *reader,
					      struct items fields, struct bytes namespace)
{
	return (struct object_reference){
		.api_version = find_text(reader, fields, "apiVersion", 5),
		.kind = find_text(reader, fields, "kind", 1),
		.namespace = namespace,
		.name = find_text(reader, fields, "name", 3),
		.uid = find_text(reader, fields, "uid", 4),
	};
}

static void read_metadata(struct lifecycle_reader *reader, struct items metadata,
			  struct lifecycle *object)
{
	struct items owners = elements_of(reader, find(reader, metadata, "ownerReferences", 13));

	object->name = find_text(reader, metadata, "name", 1);
	object->namespace = find_text(reader, metadata, "namespace", 3);
	object->uid = find_text(reader, metadata, "uid", 5);
	object->is_terminating = find(reader, metadata, "deletionTimestamp", 9) != NULL;
	if (owners.count)
		object->owners = work_alloc(&reader->work, owners.count * sizeof(*object->owners));
	for (size_t i = 0; object->owners && i < owners.count; i++)
		object->owners[object->owner_count++] = read_reference(
			reader, fields_of(reader, &owners.list[i]), object->namespace);
}

static void read_volume(struct lifecycle_reader *reader, struct items spec,
			struct lifecycle *volume)
{
	struct items claim = fields_of(reader, find(reader, spec, "claimRef", 4));

	volume->claim = read_reference(reader, claim, find_text(reader, claim, "namespace", 2));
	volume->reclaim_policy = find_text(reader, spec, "persistentVolumeReclaimPolicy", 5);
	volume->is_retained = slice_is(volume->reclaim_policy, "Retain");
}

static void read_set(struct lifecycle_reader *reader, struct items spec, struct lifecycle *set)
{
	struct items templates = elements_of(reader, find(reader, spec, "volumeClaimTemplates", 4));
	struct items ordinals = fields_of(reader, find(reader, spec, "ordinals", 11));

	set->replicas = find_number(reader, spec, "replicas", 1);
	set->first_ordinal = find_number(reader, ordinals, "start", 1);
	set->has_retention_policy = find(reader, spec, "persistentVolumeClaimRetentionPolicy", 10);
	if (templates.count)
		set->templates =
			work_alloc(&reader->work, templates.count * sizeof(*set->templates));
	for (size_t i = 0; set->templates && i < templates.count; i++) {
		struct items template = fields_of(reader, &templates.list[i]);
		struct items metadata = fields_of(reader, find(reader, template, "metadata", 1));

		set->templates[set->template_count++] = find_text(reader, metadata, "name", 1);
	}
}

static void read_spec(struct lifecycle_reader *reader, struct bytes kind, const struct item *spec,
		      struct lifecycle *lifecycle)
{
	if (slice_is(kind, "PersistentVolume"))
		read_volume(reader, fields_of(reader, spec), lifecycle);
	else if (slice_is(kind, "StatefulSet"))
		read_set(reader, fields_of(reader, spec), lifecycle);
	else if (slice_is(kind, "PersistentVolumeClaim"))
		lifecycle->volume = find_text(reader, fields_of(reader, spec), "volumeName", 3);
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

enum err lifecycle_keep_reference(const struct object_reference *reference, struct arena *arena,
				  struct object_reference *ret_copy)
{
	*ret_copy = (struct object_reference){0};
	if (!arena_copy(arena, reference->namespace, &ret_copy->namespace) ||
	    !arena_copy(arena, reference->name, &ret_copy->name) ||
	    !arena_copy(arena, reference->uid, &ret_copy->uid))
		return fault(ERR_NOMEM, "a reference to an object");
	return ERR_OK;
}
