/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/plan/site_values.h"

#include "shim/base/crc32c.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/kube/upgrade_definition.h"

#include <stdlib.h>

#define HASH_ANNOTATION "kedge.dev/values"
#define NAME_KEY "SITE_NAME"
#define CONFIG_MAP_DATA 2

struct site_value {
	const char *name;
	struct bytes text;
};

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct site_value *)a)->name, ((const struct site_value *)b)->name);
}

struct site_values site_values_of(struct workspace *work, const char *site, json_t *annotations)
{
	size_t capacity = json_object_size(annotations) + 1, count = 0;
	struct site_value *list = workspace_array(work, capacity, sizeof(*list));
	struct bytes *entries = workspace_array(work, capacity, sizeof(*entries));
	struct site_values values = {0};
	const char *name;
	json_t *text;

	if (!list || !entries)
		return values;
	list[count++] = (struct site_value){NAME_KEY, bytes_of_string(site)};
	json_object_foreach(annotations, name, text)
	{
		struct bytes key = bytes_of_string(name);

		if (slice_skip(&key, SITE_VALUE_ANNOTATION) && !slice_is(key, NAME_KEY))
			list[count++] = (struct site_value){
				(const char *)key.data,
				bytes_of(json_string_value(text), json_string_length(text))};
	}
	values.has_own = count > 1;
	qsort(list, count, sizeof(*list), by_name);
	for (size_t i = 0; i < count; i++)
		entries[i] = stored_map_entry(work, CONFIG_MAP_DATA, list[i].name, list[i].text);
	values.data = workspace_join(work, entries, count);
	revision_name(crc32c(0, values.data), values.hash);
	return values;
}

struct bytes site_values_key(struct workspace *work, const char *placement, const char *site)
{
	return workspace_format(work, FLEET_VALUES "%s/%s", placement, site);
}

/* Whether the ConfigMap's data is still what the hash was computed from. */
static bool holds_values(const struct stored_object *object, struct bytes hash)
{
	char found[REVISION_NAME_BYTES];
	uint32_t sum = 0;

	for (size_t i = 0; i < object->object.count; i++) {
		const struct column *column = &object->object.columns[i];

		if (column->id.part == PART_ENTRY &&
		    !stored_column_in(&column->id, "metadata", NULL))
			sum = crc32c(sum, column->bytes);
	}
	revision_name(sum, found);
	return slice_is(hash, found);
}

static struct merge_outcome merge_config_map(struct workspace *work,
					     const struct site_values *values,
					     const struct merge_request *request)
{
	struct bytes hash = bytes_of_string(values->hash), old_hash;
	struct stored_object twin = {0};
	struct stored_parts parts = {
		.api_version = "v1",
		.kind = "ConfigMap",
		.namespace = object_key_namespace(request->key),
		.name = BYTES_LITERAL("site"),
		.now_ms = request->now_ms,
		.metadata = stored_map_entry(work, METADATA_ANNOTATIONS, HASH_ANNOTATION, hash),
		.fields = values->data,
	};
	bool is_local;

	if (request->twin.size)
		stored_open(work, request->twin, &twin);
	old_hash = stored_entry(work, &twin, "annotations", HASH_ANNOTATION);
	is_local = request->twin.size && !holds_values(&twin, old_hash);
	if (bytes_equal(old_hash, hash) && !(is_local && request->is_reset))
		return (struct merge_outcome){.action = MERGE_KEEP};
	if (twin.object.count && !old_hash.size && !request->replaces_existing &&
	    !request->is_reset)
		return (struct merge_outcome){
			.action = MERGE_BLOCK,
			.reason =
				"already exists at the site, but the name is needed for the site's "
				"values. Rename it, or set spec.existing to Replace in the "
				"Placement",
		};
	parts.uid = twin.object.uid;
	if (!parts.uid.size)
		parts.uid =
			stored_new_uid(work, WORKSPACE_JOIN(work, request->uid_seed, request->key));
	return (struct merge_outcome){.action = MERGE_PUT,
				      .value = stored_build(work, &parts),
				      .replaces_local = is_local};
}

struct merge_outcome site_values_merge(struct workspace *work, const struct site_values *values,
				       const struct merge_request *request)
{
	struct site_values own;
	json_t *annotations;

	if (!slice_is(request->key, UPGRADE_VALUES_KEY))
		return merge_config_map(work, values, request);
	annotations = json_pack("{ss*}", SITE_VALUE_ANNOTATION UPGRADE_WINDOW_KEY,
				values->upgrade_window);
	own = site_values_of(work, request->site, annotations);
	work->failed |= values->upgrade_window && !own.has_own;
	json_decref(annotations);
	return merge_config_map(work, &own, request);
}
