/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/edit/stored.h"

#include "sync/core/codec/peek.h"
#include "sync/core/codec/scalar.h"
#include "sync/core/object/document.h"
#include "sync/core/reconcile/digest.h"
#include "sync/fleet/edit/stored_walk.h"
#include "sync/kube/object.h"

#include <stdlib.h>

/* --- reading ---------------------------------------------------------------------------------- */

/* A site that stores CBOR encodes a delivered object again with each write.  That is no change. */
static struct bytes without_cbor(struct workspace *work, struct bytes value)
{
	json_t *object = document_is_cbor(value) ? document_parse(value) : NULL;

	if (json_is_object(object) && !document_print(object, JSON_SORT_KEYS, &work->arena, &value))
		work->failed = true;
	json_decref(object);
	return value;
}

bool stored_open(struct workspace *work, struct bytes value, struct stored_object *ret_object)
{
	struct object object;

	value = without_cbor(work, value);
	*ret_object = (struct stored_object){.value = value};
	if (object_split(value, &work->arena, &object)) {
		work->failed = true;
		return false;
	}
	if (object.format != OBJECT_PROTO && object.format != OBJECT_JSON)
		return false;
	for (size_t i = 0; i < object.count; i++)
		if (object.columns[i].id.part == PART_TYPE &&
		    object_type_read(object.columns[i].bytes, &ret_object->type)) {
			ret_object->object = object;
			return true;
		}
	return false;
}

bool stored_column_in(const struct column_id *id, const char *field, const char *sub)
{
	return slice_is(id->field, field) && (!sub || slice_is(id->sub, sub));
}

const struct column *stored_column(const struct stored_object *object, const char *field,
				   const char *sub)
{
	for (size_t i = 0; i < object->object.count; i++) {
		const struct column *column = &object->object.columns[i];

		if (column->id.part != PART_ORDER && column->id.part != PART_EMPTY &&
		    stored_column_in(&column->id, field, sub))
			return column;
	}
	return NULL;
}

const struct column *stored_column_by_id(const struct stored_object *object,
					 const struct column_id *id)
{
	if (!object->object.count)
		return NULL;
	return column_id_find(object->object.columns, object->object.count, sizeof(struct column),
			      id);
}

struct bytes stored_entry(struct workspace *work, const struct stored_object *object,
			  const char *map, const char *name)
{
	const struct column_id id = {object->type.metadata_layout, BYTES_LITERAL("metadata"),
				     bytes_of_string(map), PART_ENTRY, bytes_of_string(name)};
	const struct column *column = stored_column_by_id(object, &id);
	struct bytes text = {0};

	if (column && peek_entry(object->type.format, column->bytes, &work->arena, &text))
		work->failed = true;
	return text;
}

int64_t stored_annotation_number(struct workspace *work, const struct stored_object *object,
				 const char *name)
{
	struct bytes text = WORKSPACE_JOIN(work, stored_entry(work, object, "annotations", name));
	long long number = strtoll((const char *)text.data, NULL, 10);

	return number > 0 && number < INT64_MAX / 2 ? number : 0;
}

int64_t stored_generation(const struct stored_object *object)
{
	const struct column *column = stored_column(object, "metadata", "generation");
	int64_t generation = 0;
	struct bytes text;

	if (!column || !scalar_read(&column->id, column->bytes, &generation, &text))
		return 0;
	return generation >= 0 && generation < INT64_MAX ? generation : 0;
}

bool stored_is_terminating(const struct stored_object *object)
{
	return stored_column(object, "metadata", "deletionTimestamp") != NULL;
}

bool stored_is_status_manager(const struct column_id *id)
{
	/* The entry's key ends with a NUL and the subresource. */
	const struct bytes end = BYTES_LITERAL("\0status");

	return stored_column_in(id, "metadata", "managedFields") && id->entry.size >= end.size &&
	       !memcmp(id->entry.data + id->entry.size - end.size, end.data, end.size);
}

struct bytes stored_proto_field(struct bytes message, uint32_t number)
{
	for (struct stored_piece field; stored_walk_proto(&message, &field);)
		if (field.number == number && field.has_content)
			return field.content;
	return BYTES_LITERAL("");
}

json_t *stored_json(struct bytes value)
{
	const struct object_json_options options = {.skip_managed_fields = true};
	struct object_json decoded;

	return object_json_decode(value, &options, &decoded) == OBJECT_JSON_OK ? decoded.json
									       : NULL;
}

json_t *stored_json_parse(struct bytes value)
{
	return document_parse(value);
}

struct bytes stored_json_print(struct workspace *work, const json_t *object)
{
	const size_t flags = JSON_COMPACT | JSON_SORT_KEYS;
	size_t size = object ? json_dumpb(object, NULL, 0, flags) : 0;
	char *text = workspace_array(work, size, 1);

	/* Each pass allocates, so the second can fail too. */
	if (!size || !text || json_dumpb(object, text, size, flags) != size) {
		work->failed = true;
		return BYTES_LITERAL("");
	}
	return bytes_of(text, size);
}

double stored_quantity(const char *text)
{
	static const char prefixes[] = "KMGTPE";
	char *unit;
	double value = strtod(text, &unit);
	const char *prefix = *unit ? strchr(prefixes, *unit == 'k' ? 'K' : *unit) : NULL;

	for (ptrdiff_t i = 0; prefix && i <= prefix - prefixes; i++)
		value *= unit[1] == 'i' ? 1024 : 1000;
	return *unit == 'm' ? value / 1000 : value;
}

/* --- editing ---------------------------------------------------------------------------------- */

struct stored_edit stored_edit_empty(struct workspace *work, const struct stored_object *object)
{
	return (struct stored_edit){.work = work, .type = object->type};
}

struct stored_edit stored_edit_copy(struct workspace *work, const struct stored_object *object)
{
	struct stored_edit edit = stored_edit_empty(work, object);

	for (size_t i = 0; i < object->object.count; i++)
		stored_edit_add(&edit, &object->object.columns[i]);
	return edit;
}

void stored_edit_add(struct stored_edit *edit, const struct column *column)
{
	if (column && workspace_grow(edit->work, &edit->columns, edit->count, &edit->capacity,
				     sizeof(*column)))
		edit->columns[edit->count++] = *column;
}

void stored_edit_set(struct stored_edit *edit, const char *field, const char *sub,
		     struct bytes column)
{
	const struct column_id id = {
		.layout = strcmp(field, "metadata") ? edit->type.field_layout
						    : edit->type.metadata_layout,
		.field = bytes_of_string(field),
		.sub = bytes_of_string(sub ? sub : ""),
		.part = PART_WHOLE,
	};
	size_t kept = 0;

	for (size_t i = 0; i < edit->count; i++)
		if (!stored_column_in(&edit->columns[i].id, field, sub))
			edit->columns[kept++] = edit->columns[i];
	edit->count = kept;
	stored_edit_add(edit, &(struct column){id, column});
}

void stored_edit_annotate(struct stored_edit *edit, const char *name, struct bytes value)
{
	const struct column_id id = {edit->type.metadata_layout, BYTES_LITERAL("metadata"),
				     BYTES_LITERAL("annotations"), PART_ENTRY,
				     bytes_of_string(name)};
	struct bytes entry =
		edit->type.format == OBJECT_PROTO
			? stored_map_entry(edit->work, METADATA_ANNOTATIONS, name, value)
			: workspace_format(edit->work, "\"%s\":\"%.*s\"", name, BYTES_ARGS(value));

	for (size_t i = 0; i < edit->count; i++)
		if (column_id_equal(&edit->columns[i].id, &id))
			edit->columns[i] = edit->columns[--edit->count];
	if (value.size)
		stored_edit_add(edit, &(struct column){id, entry});
}

static void set_number(struct stored_edit *edit, const char *name, uint32_t number, int64_t value)
{
	stored_edit_set(
		edit, "metadata", name,
		edit->type.format == OBJECT_PROTO
			? workspace_number(edit->work, number, value)
			: workspace_format(edit->work, "\"%s\":%lld", name, (long long)value));
}

static struct bytes time_field(struct workspace *work, uint32_t number, int64_t now_ms)
{
	struct bytes seconds = workspace_number(work, 1, now_ms / 1000);

	return workspace_field(work, number,
			       WORKSPACE_JOIN(work, seconds, workspace_number(work, 2, 0)));
}

static void set_time(struct stored_edit *edit, const char *name, uint32_t number, int64_t now_ms)
{
	char time[KUBE_TIME_BYTES];

	kube_time(now_ms, time);
	stored_edit_set(edit, "metadata", name,
			edit->type.format == OBJECT_PROTO
				? time_field(edit->work, number, now_ms)
				: workspace_format(edit->work, "\"%s\":\"%s\"", name, time));
}

void stored_edit_set_generation(struct stored_edit *edit, int64_t generation)
{
	set_number(edit, "generation", METADATA_GENERATION, generation);
}

void stored_edit_set_created(struct stored_edit *edit, int64_t now_ms)
{
	set_time(edit, "creationTimestamp", METADATA_CREATED, now_ms);
}

void stored_edit_set_deleted(struct stored_edit *edit, int64_t now_ms, int64_t grace_seconds)
{
	set_time(edit, "deletionTimestamp", METADATA_DELETED, now_ms + grace_seconds * 1000);
	set_number(edit, "deletionGracePeriodSeconds", METADATA_GRACE, grace_seconds);
}

void stored_edit_set_orphaning(struct stored_edit *edit)
{
	const struct column_id id = {edit->type.metadata_layout, BYTES_LITERAL("metadata"),
				     BYTES_LITERAL("finalizers"), PART_ENTRY,
				     BYTES_LITERAL("orphan")};
	struct bytes entry = edit->type.format == OBJECT_PROTO
				     ? workspace_field(edit->work, METADATA_FINALIZERS, id.entry)
				     : BYTES_LITERAL("\"orphan\"");

	for (size_t i = edit->count; i--;) {
		const struct column_id *old = &edit->columns[i].id;

		if (stored_column_in(old, "metadata", "finalizers") &&
		    (bytes_equal(old->entry, id.entry) ||
		     slice_is(old->entry, "foregroundDeletion")))
			edit->columns[i] = edit->columns[--edit->count];
	}
	stored_edit_add(edit, &(struct column){id, entry});
}

static int by_id(const void *a, const void *b)
{
	return column_id_compare(a, b);
}

struct bytes stored_edit_finish(struct stored_edit *edit)
{
	struct bytes value;

	if (edit->count)
		qsort(edit->columns, edit->count, sizeof(*edit->columns), by_id);
	if (!edit->work->failed &&
	    !object_splice(edit->columns, edit->count, &edit->work->arena, &value))
		return value;
	edit->work->failed = true;
	return BYTES_LITERAL("");
}

struct bytes stored_replace_uid(struct workspace *work, struct bytes value, struct bytes from,
				struct bytes to)
{
	uint8_t *copy, *at;

	/* A shorter text could occur by chance, and another length would break protobuf. */
	if (from.size != KUBE_UID_BYTES - 1 || to.size != from.size || !value.size)
		return value;
	copy = at = workspace_array(work, value.size, 1);
	if (!copy)
		return value;
	memcpy(copy, value.data, value.size);
	while ((at = memmem(at, value.size - (size_t)(at - copy), from.data, from.size))) {
		memcpy(at, to.data, to.size);
		at += to.size;
	}
	return bytes_of(copy, value.size);
}

struct bytes stored_new_uid(struct workspace *work, struct bytes seed)
{
	char uid[KUBE_UID_BYTES];
	uint8_t digest[16];

	digest_of(&seed, 1, sizeof(digest), digest);
	kube_uid(digest, uid);
	return workspace_format(work, "%s", uid);
}

/* --- building --------------------------------------------------------------------------------- */

static struct bytes text_pair(struct workspace *work, const char *first, struct bytes second)
{
	return WORKSPACE_JOIN(work, workspace_field(work, 1, bytes_of_string(first)),
			      workspace_field(work, 2, second));
}

struct bytes stored_map_entry(struct workspace *work, uint32_t number, const char *name,
			      struct bytes value)
{
	return workspace_field(work, number, text_pair(work, name, value));
}

struct bytes stored_build(struct workspace *work, const struct stored_parts *parts)
{
	struct bytes metadata =
		WORKSPACE_JOIN(work, workspace_field(work, METADATA_NAME, parts->name),
			       workspace_field(work, METADATA_NAMESPACE, parts->namespace),
			       workspace_field(work, METADATA_UID, parts->uid),
			       workspace_number(work, METADATA_GENERATION, parts->generation),
			       time_field(work, METADATA_CREATED, parts->now_ms), parts->metadata);
	struct bytes object =
		WORKSPACE_JOIN(work, workspace_field(work, 1, metadata), parts->fields);
	struct bytes type = text_pair(work, parts->api_version, bytes_of_string(parts->kind));

	/* A runtime.Unknown, which ends with an empty content encoding and content type. */
	return WORKSPACE_JOIN(work, ENVELOPE_MAGIC, workspace_field(work, ENVELOPE_TYPE, type),
			      workspace_field(work, ENVELOPE_OBJECT, object),
			      BYTES_LITERAL("\x1a\0\x22\0"));
}

struct bytes stored_build_namespace(struct workspace *work, struct bytes name, struct bytes uid,
				    int64_t now_ms)
{
	struct bytes finalizers = workspace_field(work, 1, BYTES_LITERAL("kubernetes"));
	const struct stored_parts parts = {
		.api_version = "v1",
		.kind = "Namespace",
		.name = name,
		.uid = uid,
		.now_ms = now_ms,
		.metadata = stored_map_entry(work, METADATA_LABELS, "kubernetes.io/metadata.name",
					     name),
		.fields = workspace_field(work, 2, finalizers),
	};

	return stored_build(work, &parts);
}
