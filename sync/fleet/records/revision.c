/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/records/revision.h"

#include "api/reader.h"
#include "sync/fleet/objects/automatic_addresses.h"
#include "sync/fleet/plan/site_fields.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define NAME_MASK UINT64_C(0xffffffffff)
#define POD_QOS_CLASS 9 /* in PodStatus */

enum { ENTRY_KEY = 1, ENTRY_HASH = 2, ENTRY_VALUE = 3 };

const struct fleet_revision revision_empty = {.name = ""};

void revision_name(uint64_t sum, char ret_name[REVISION_NAME_BYTES])
{
	snprintf(ret_name, REVISION_NAME_BYTES, "%010llx", (unsigned long long)(sum & NAME_MASK));
}

/* --- the stored form -------------------------------------------------------------------------- */

static bool is_delivered(const struct column_id *id)
{
	if (stored_column_in(id, "status", NULL))
		return id->part == PART_ENTRY && slice_is(id->sub, "storedVersions");
	return !stored_is_status_manager(id);
}

/* An apiserver sets a Pod's QoS class at creation, and refuses a status that changes it. */
static void add_pod_status(struct stored_edit *edit, const struct stored_object *pod)
{
	const struct column *rest = stored_column(pod, "status", "");
	struct workspace *work = edit->work;
	struct bytes status;

	if (!rest || pod->type.format != OBJECT_PROTO)
		return;
	status = WORKSPACE_JOIN(work, workspace_field(work, 1, BYTES_LITERAL("Pending")),
				workspace_field(work, POD_QOS_CLASS,
						stored_proto_field(rest->bytes, POD_QOS_CLASS)));
	stored_edit_add(edit, &(struct column){rest->id, status});
}

static struct bytes encode_entry(struct workspace *work, struct bytes key, uint64_t hash,
				 struct bytes value)
{
	return WORKSPACE_JOIN(work, workspace_field(work, ENTRY_KEY, key),
			      workspace_number(work, ENTRY_HASH, (int64_t)hash),
			      workspace_field(work, ENTRY_VALUE, value));
}

struct bytes revision_encode(struct workspace *work, const struct fleet_revision *revision)
{
	struct bytes *entries = workspace_array(work, revision->count, sizeof(*entries));

	for (size_t i = 0; entries && i < revision->count; i++) {
		const struct revision_object *object = &revision->objects[i];

		entries[i] = encode_entry(work, object->key, object->hash, object->value);
	}
	return entries ? workspace_join(work, entries, revision->count) : BYTES_LITERAL("");
}

struct bytes revision_encode_object(struct workspace *work, struct bytes key, struct bytes value)
{
	struct stored_object object;
	struct stored_edit edit;

	stored_open(work, value, &object);
	edit = stored_edit_empty(work, &object);
	for (size_t i = 0; i < object.object.count; i++)
		if (is_delivered(&object.object.columns[i].id))
			stored_edit_add(&edit, &object.object.columns[i]);
	if (key_starts_with(key, "pods/"))
		add_pod_status(&edit, &object);
	return encode_entry(work, key, member_hash(work, key, &object), stored_edit_finish(&edit));
}

static int by_key(const void *a, const void *b)
{
	return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static bool read_object(struct reader *reader, struct revision_object *ret_object)
{
	struct field key, hash, value;

	if (!reader_next(reader, &key))
		return false;
	if (!reader_next(reader, &hash) || !reader_next(reader, &value) ||
	    key.type != FIELD_BYTES || hash.type != FIELD_VARINT || value.type != FIELD_BYTES) {
		reader->malformed = true;
		return false;
	}
	*ret_object = (struct revision_object){key.bytes, value.bytes, .hash = hash.value};
	return true;
}

struct fleet_revision *revision_decode(struct bytes encoded)
{
	struct reader reader = reader_of(encoded);
	struct fleet_revision *revision;
	struct revision_object object;
	uint64_t sum = 0;
	size_t count = 0;
	void *copy;

	for (; read_object(&reader, &object); count++)
		sum += object.hash;
	if (reader.malformed)
		return NULL;
	revision = calloc(1, sizeof(*revision) + count * sizeof(object) + encoded.size);
	if (!revision)
		return NULL;
	revision->objects = (struct revision_object *)(revision + 1);
	copy = revision->objects + count;
	if (encoded.size)
		memcpy(copy, encoded.data, encoded.size);
	reader = reader_of(bytes_of(copy, encoded.size));
	while (read_object(&reader, &object)) {
		if (!object_facts_read(object.key, object.value, &object.facts)) {
			free(revision);
			return NULL;
		}
		revision->objects[revision->count++] = object;
		revision->content += object.facts.is_hook ? 0 : object.facts.content;
	}
	assert(revision->count == count);
	qsort(revision->objects, count, sizeof(object), by_key);
	revision_name(sum, revision->name);
	return revision;
}

struct fleet_revision revision_begin(struct workspace *work, size_t capacity)
{
	return (struct fleet_revision){
		.objects = workspace_array(work, capacity, sizeof(struct revision_object))};
}

void revision_add(struct fleet_revision *revision, const struct revision_object *object)
{
	if (revision->objects)
		revision->objects[revision->count++] = *object;
}

struct fleet_revision revision_finish(struct fleet_revision revision)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < revision.count; i++)
		sum += revision.objects[i].hash;
	revision_name(sum, revision.name);
	return revision;
}

const struct revision_object *revision_find(const struct fleet_revision *revision, struct bytes key)
{
	if (!revision->count)
		return NULL;
	return bsearch(&key, revision->objects, revision->count, sizeof(*revision->objects),
		       by_key);
}

const struct revision_object *revision_find_identity(const struct fleet_revision *revision,
						     uint32_t identity)
{
	for (size_t i = 0; i < revision->count; i++)
		if (revision->objects[i].facts.identity == identity)
			return &revision->objects[i];
	return NULL;
}

bool revision_has_same(const struct fleet_revision *revision, const struct revision_object *object)
{
	const struct revision_object *found = revision_find(revision, object->key);

	return found && found->facts.identity == object->facts.identity;
}

bool revision_has_release(const struct fleet_revision *revision, uint32_t release)
{
	for (size_t i = 0; i < revision->count; i++)
		if (revision->objects[i].facts.shows_release &&
		    revision->objects[i].facts.release == release)
			return true;
	return false;
}

struct bytes revision_as_delivered(struct workspace *work, const struct revision_object *object,
				   struct bytes twin)
{
	struct bytes value = object->facts.has_site_fields
				     ? site_fields_as_delivered(work, object->value, twin)
				     : object->value;

	return key_starts_with(object->key, SERVICE_KEYS)
		       ? automatic_addresses_keep(work, value, value, twin)
		       : value;
}

struct bytes revision_definition_of(struct workspace *work, const struct fleet_revision *revision,
				    struct bytes key)
{
	const char *group = (const char *)WORKSPACE_JOIN(work, key).data;
	const char *slash = strchr(group, '/');
	const struct revision_object *definition = NULL;

	if (slash)
		definition = revision_find(
			revision,
			workspace_format(work,
					 "apiextensions.k8s.io/customresourcedefinitions/%.*s.%.*s",
					 (int)strcspn(slash + 1, "/"), slash + 1,
					 (int)(slash - group), group));
	return definition ? definition->value : BYTES_LITERAL("");
}
