/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/helm/helm_release.h"

#include "shim/base/base64.h"
#include "sync/fleet/objects/object_kind.h"

#include <ctype.h>
#include <yaml.h>
#include <zlib.h>

#define SUMMARY_ENTRIES_MAX 4096 /* of each list; twice the objects of a revision */
#define SUMMARY_NAME_BYTES 254	 /* a DNS name, and a NUL */
#define MANIFEST_DEPTH_MAX 256	 /* libyaml's time grows with the square of the depth */

/* --- the encoding ----------------------------------------------------------------------------- */

static struct bytes from_base64(struct workspace *work, struct bytes text)
{
	uint8_t *data = workspace_array(work, text.size, 1);
	size_t size;

	while (text.size && text.data[text.size - 1] == '=')
		text.size--;
	return data && base64_decode(data, text, BASE64_STANDARD, &size) ? bytes_of(data, size)
									 : BYTES_LITERAL("");
}

/* A gzip stream ends with the size of its content.  Helm also accepts uncompressed records. */
static struct bytes from_gzip(struct workspace *work, struct bytes packed)
{
	z_stream stream = {.next_in = (Bytef *)packed.data, .avail_in = (uInt)packed.size};
	uint8_t *data;
	int result;

	if (packed.size < 4 || !key_starts_with(packed, "\x1f\x8b"))
		return packed;
	for (size_t i = 1; i <= 4; i++)
		stream.avail_out = stream.avail_out << 8 | packed.data[packed.size - i];
	if (stream.avail_out > HELM_RELEASE_BYTES_MAX)
		return BYTES_LITERAL("");
	stream.next_out = data = workspace_array(work, stream.avail_out, 1);
	if (!data || inflateInit2(&stream, MAX_WBITS + 16) != Z_OK)
		return BYTES_LITERAL("");
	result = inflate(&stream, Z_FINISH);
	inflateEnd(&stream);
	return bytes_of(data, result == Z_STREAM_END ? stream.total_out : 0);
}

/* A parsed value needs much more memory than its text. */
static bool has_too_many_values(struct bytes json)
{
	bool is_string = false;
	size_t count = 0;

	for (size_t i = 0; i < json.size; i++) {
		uint8_t byte = json.data[i];

		is_string ^= byte == '"';
		i += byte == '\\';
		count += !is_string && (byte == ',' || byte == '[' || byte == '{');
	}
	return count > OBJECT_JSON_VALUES_MAX;
}

static json_t *decode(struct workspace *work, struct bytes value)
{
	json_t *object = stored_json(value);
	struct bytes text = bytes_of_string(object_json_text(object, "data.release"));

	if (object_json_is(object, "kind", "Secret"))
		text = from_base64(work, text);
	text = from_gzip(work, from_base64(work, text));
	json_decref(object);
	if (has_too_many_values(text))
		return NULL;
	/* A chart's values may have integers of more than 64 bits. */
	return json_loadb((const char *)text.data, text.size,
			  JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, NULL);
}

/* --- manifests -------------------------------------------------------------------------------- */

/* Collects the scalars of `metadata` from a stream of YAML documents. */
struct manifest_reader {
	json_t *list;
	int depth;
	bool is_value[3]; /* by depth: the next node is a value, and not a key */
	char keys[3][16];
};

static void take_node(struct manifest_reader *reader, const char *text)
{
	int depth = reader->depth;

	if (depth < 1 || depth > 2)
		return;
	if (!reader->is_value[depth])
		TEXT_SET(reader->keys[depth], text);
	else if (depth == 2 && text[0] && strlen(text) < SUMMARY_NAME_BYTES &&
		 !strcmp(reader->keys[1], "metadata"))
		json_object_set_new(json_array_get(reader->list, json_array_size(reader->list) - 1),
				    reader->keys[2], json_string(text));
	reader->is_value[depth] = !reader->is_value[depth];
}

/* Returns whether to continue. */
static bool take_event(struct manifest_reader *reader, const yaml_event_t *event)
{
	switch (event->type) {
	case YAML_DOCUMENT_START_EVENT:
		return json_array_size(reader->list) < SUMMARY_ENTRIES_MAX &&
		       !json_array_append_new(reader->list, json_object());
	case YAML_MAPPING_START_EVENT:
	case YAML_SEQUENCE_START_EVENT:
		take_node(reader, "");
		if (++reader->depth <= 2)
			reader->is_value[reader->depth] = false;
		return reader->depth < MANIFEST_DEPTH_MAX;
	case YAML_MAPPING_END_EVENT:
	case YAML_SEQUENCE_END_EVENT:
		return --reader->depth >= 0;
	case YAML_SCALAR_EVENT:
		take_node(reader, (const char *)event->data.scalar.value);
		return true;
	case YAML_ALIAS_EVENT:
		take_node(reader, "");
		return true;
	case YAML_NO_EVENT:
	case YAML_STREAM_END_EVENT:
		return false;
	case YAML_STREAM_START_EVENT:
	case YAML_DOCUMENT_END_EVENT:
		break;
	}
	return true;
}

/* One JSON object for each document, up to the first error. */
static json_t *read_metadata(struct bytes manifest)
{
	struct manifest_reader reader = {.list = json_array()};
	yaml_parser_t parser;
	yaml_event_t event;
	bool has_more = true;

	if (!manifest.size || !yaml_parser_initialize(&parser))
		return reader.list;
	yaml_parser_set_input_string(&parser, manifest.data, manifest.size);
	while (has_more && yaml_parser_parse(&parser, &event)) {
		has_more = take_event(&reader, &event);
		yaml_event_delete(&event);
	}
	yaml_parser_delete(&parser);
	return reader.list;
}

/* --- the summary ------------------------------------------------------------------------------ */

static void set_add(json_t *set, struct bytes name)
{
	if (name.size < SUMMARY_NAME_BYTES && json_object_size(set) < SUMMARY_ENTRIES_MAX)
		json_object_setn_new(set, (const char *)name.data, name.size, json_true());
}

static json_t *list_definitions(struct workspace *work, const json_t *files)
{
	json_t *names = json_object();

	for (size_t i = 0; i < json_array_size(files); i++) {
		const json_t *file = json_array_get(files, i);
		json_t *list;

		if (!key_starts_with(bytes_of_string(object_json_text(file, "name")), "crds/"))
			continue;
		list = read_metadata(
			from_base64(work, bytes_of_string(object_json_text(file, "data"))));
		for (size_t j = 0; j < json_array_size(list); j++)
			set_add(names,
				bytes_of_string(object_json_text(json_array_get(list, j), "name")));
		json_decref(list);
	}
	return names;
}

/* The words that have the form of an API group. */
static json_t *list_groups(const char *text)
{
	json_t *groups = json_object();

	while (*text) {
		size_t size = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-");

		if (size && memchr(text, '.', size) && isalpha((unsigned char)text[size - 1]))
			set_add(groups, bytes_of(text, size));
		text += size ? size : 1;
	}
	return groups;
}

static json_t *list_hooks(struct workspace *work, const json_t *release)
{
	const json_t *hooks = json_object_get(release, "hooks");
	json_t *list = json_array(), *counts = json_object();

	for (size_t i = 0; i < json_array_size(hooks) && i < SUMMARY_ENTRIES_MAX; i++) {
		const json_t *hook = json_array_get(hooks, i);
		json_t *documents =
			read_metadata(bytes_of_string(object_json_text(hook, "manifest")));
		const json_t *metadata = json_array_get(documents, 0);
		const char *namespace = object_json_text(metadata, "namespace");
		const char *path = object_json_text(hook, "path");
		json_int_t index = json_integer_value(json_object_get(counts, path));

		json_object_set_new(counts, path, json_integer(index + 1));
		json_array_append_new(
			list,
			json_pack("{ss ss ss ss ss}", "kind", object_json_text(hook, "kind"),
				  "name", object_json_text(hook, "name"), "prefix",
				  object_json_text(metadata, "generateName"), "namespace",
				  namespace[0] ? namespace : object_json_text(release, "namespace"),
				  "id", workspace_format(work, "%s#%lld", path, index).data));
		json_decref(documents);
	}
	json_decref(counts);
	return list;
}

static enum helm_operation find_origin(const json_t *info)
{
	if (json_equal(json_object_get(info, "first_deployed"),
		       json_object_get(info, "last_deployed")))
		return HELM_INSTALL;
	if (json_object_get(info, "rollback_revision") ||
	    key_starts_with(bytes_of_string(object_json_text(info, "description")), "Rollback "))
		return HELM_ROLLBACK;
	return HELM_UPGRADE;
}

static json_t *summarize(struct workspace *work, const json_t *release)
{
	enum helm_operation origin = find_origin(json_object_get(release, "info"));
	const char *manifest = object_json_text(release, "manifest");
	bool has_subcharts =
		json_array_size(object_json_at(release, "chart.metadata.dependencies")) > 0;

	return json_pack("{si sb so so so}", "origin", (int)origin, "subcharts", has_subcharts,
			 "hooks", list_hooks(work, release), "definitions",
			 list_definitions(work, object_json_at(release, "chart.files")), "groups",
			 list_groups(origin == HELM_INSTALL ? manifest : ""));
}

json_t *helm_release_summarize(struct bytes value)
{
	json_t *release, *summary;
	struct workspace work;

	workspace_init(&work);
	release = decode(&work, value);
	summary = json_is_object(release) ? summarize(&work, release) : NULL;
	json_decref(release);
	workspace_fini(&work);
	return summary;
}

enum helm_operation helm_release_origin(const json_t *summary)
{
	return (enum helm_operation)object_json_integer(summary, "origin");
}

const char *helm_release_hook_id(const json_t *summary, struct bytes key, const char *kind)
{
	struct bytes namespace = object_key_namespace(key), name = helm_object_name(key);
	bool is_namespaced = namespace.size && !key_starts_with(key, "namespaces/");
	const json_t *hooks = json_object_get(summary, "hooks");

	for (size_t i = 0; i < json_array_size(hooks); i++) {
		const json_t *hook = json_array_get(hooks, i);
		const char *exact = object_json_text(hook, "name");
		const char *prefix = object_json_text(hook, "prefix");

		if (object_json_is(hook, "kind", kind) &&
		    (exact[0] ? slice_is(name, exact)
			      : prefix[0] && key_starts_with(name, prefix)) &&
		    (!is_namespaced || slice_is(namespace, object_json_text(hook, "namespace"))))
			return object_json_text(hook, "id");
	}
	return NULL;
}

bool helm_release_has_definition(const json_t *summary, struct bytes name)
{
	return json_object_getn(json_object_get(summary, "definitions"), (const char *)name.data,
				name.size);
}

bool helm_release_has_subcharts(const json_t *summary)
{
	return json_is_true(json_object_get(summary, "subcharts"));
}

bool helm_release_names_group(const json_t *summary, struct bytes group)
{
	return json_object_getn(json_object_get(summary, "groups"), (const char *)group.data,
				group.size);
}
