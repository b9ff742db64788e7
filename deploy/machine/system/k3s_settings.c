/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/system/k3s_settings.h"

#include "deploy/machine/system/unit_file.h"
#include "shim/base/buffer.h"
#include "shim/base/small_file.h"
#include "shim/base/yaml_text.h"
#include "sync/core/object/object_json.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <string.h>

#define NAME_BYTES 128
#define VALUES_MAX 10000 /* YAML aliases can multiply the values of a small file. */

/* `list` has a space before and after each word. */
static bool is_among(const char *word, const char *list)
{
	char padded[NAME_BYTES];

	snprintf(padded, sizeof(padded), " %s ", word);
	return !strchr(word, ' ') && strstr(list, padded);
}

static json_t *values_of(struct k3s_settings *settings, const char *name, size_t size)
{
	static const char *const aliases[][2] = {{"c", "config"},
						 {"d", "data-dir"},
						 {"i", "node-ip"},
						 {"s", "server"},
						 {"t", "token"}};

	for (size_t i = 0; size == 1 && i < sizeof(aliases) / sizeof(*aliases); i++) {
		if (name[0] == aliases[i][0][0]) {
			name = aliases[i][1];
			size = strlen(name);
		}
	}
	if (!settings->values)
		settings->values = json_object();
	if (!json_object_getn(settings->values, name, size))
		json_object_setn_new(settings->values, name, size, json_array());
	return json_object_getn(settings->values, name, size);
}

static void add_value(json_t *values, const char *value, const char *source)
{
	json_array_append_new(values, json_pack("{so so}", "value", json_string_nocheck(value),
						"source", json_string_nocheck(source)));
}

/* --- the configuration files ------------------------------------------------------------------ */

static void note_unusable(struct k3s_settings *settings, const char *path, const char *cause)
{
	if (!settings->error[0])
		snprintf(settings->error, sizeof(settings->error), "%.900s: %s", path, cause);
}

static void note_invalid(struct k3s_settings *settings, const char *path, size_t line)
{
	snprintf(settings->error, sizeof(settings->error), "%.900s, line %zu", path, line);
	settings->is_invalid = true;
}

/* k3s reads YAML 1.1, and trims the text of each value. */
static const char *text_of(const yaml_node_t *node, char text[HOST_VALUE_BYTES])
{
	size_t size;

	if (!node || node->type != YAML_SCALAR_NODE)
		return "";
	size = strnlen((const char *)node->data.scalar.value, HOST_VALUE_BYTES - 1);
	while (size && isspace(node->data.scalar.value[size - 1]))
		size--;
	memcpy(text, node->data.scalar.value, size);
	text[size] = 0;
	if (node->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
		return text + strspn(text, " \t\r\n");
	if (is_among(text, " y Y yes Yes YES on On ON True TRUE "))
		return "true";
	if (is_among(text, " n N no No NO off Off OFF False FALSE "))
		return "false";
	return is_among(text, " ~ null Null NULL ") ? "" : text;
}

/* Returns the number of values that it has added. */
static size_t merge_pair(struct k3s_settings *settings, const char *path, yaml_document_t *document,
			 const yaml_node_pair_t *pair)
{
	char text[HOST_VALUE_BYTES];
	const yaml_node_t *value = yaml_document_get_node(document, pair->value);
	const char *name = text_of(yaml_document_get_node(document, pair->key), text);
	const bool appends = name[0] && name[strlen(name) - 1] == '+';
	json_t *values = values_of(settings, name, strlen(name) - appends);
	const yaml_node_item_t *items = &pair->value;
	size_t count = 1;

	if (!appends)
		json_array_clear(values);
	if (value->type == YAML_SEQUENCE_NODE) {
		items = value->data.sequence.items.start;
		count = (size_t)(value->data.sequence.items.top - items);
	}
	for (size_t i = 0; i < count && i < VALUES_MAX; i++)
		add_value(values, text_of(yaml_document_get_node(document, items[i]), text), path);
	return count;
}

void k3s_settings_merge(struct k3s_settings *settings, const char *path, struct bytes text)
{
	char scalar[HOST_VALUE_BYTES];
	struct yaml_problem problem;
	size_t next_line, count = 0;
	yaml_document_t document;
	const yaml_node_t *top;

	if (!text.size)
		return;
	if (yaml_text_load(text, &document, &next_line, &problem)) {
		note_invalid(settings, path, problem.line);
		return;
	}
	top = yaml_document_get_root_node(&document);
	if (top && top->type == YAML_MAPPING_NODE) {
		for (const yaml_node_pair_t *pair = top->data.mapping.pairs.start;
		     pair < top->data.mapping.pairs.top && count <= VALUES_MAX; pair++)
			count += merge_pair(settings, path, &document, pair);
	} else if (top && (top->type != YAML_SCALAR_NODE || text_of(top, scalar)[0])) {
		note_invalid(settings, path, top->start_mark.line + 1);
	}
	if (count > VALUES_MAX)
		note_unusable(settings, path, "it has more than 10,000 values");
	yaml_document_delete(&document);
}

static void merge_file(struct k3s_settings *settings, const char *path)
{
	struct buffer text = BUFFER_INIT((size_t)YAML_TEXT_BYTES_MAX);
	int error = small_file_take(open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC), &text);

	if (!error)
		k3s_settings_merge(settings, path, buffer_bytes(&text));
	else if (error != ENOENT && error != EISDIR)
		note_unusable(settings, path, strerror(error));
	buffer_fini(&text);
}

static int is_yaml(const struct dirent *entry)
{
	return !fnmatch("*.yaml", entry->d_name, FNM_CASEFOLD) ||
	       !fnmatch("*.yml", entry->d_name, FNM_CASEFOLD);
}

static void merge_files(struct k3s_settings *settings, const char *root,
			const struct bytes *drop_in)
{
	const char *own = basename(K3S_CONFIG_DROP_IN);
	struct dirent **entries = NULL;
	char path[PATH_MAX];
	int count;

	if (strstr(settings->file, "://"))
		note_unusable(settings, "the configuration file", "it is a URL");
	if (strcmp(settings->file, K3S_CONFIG_FILE) != 0)
		drop_in = NULL;
	snprintf(path, sizeof(path), "%s%s", root, settings->file);
	merge_file(settings, path);
	snprintf(path, sizeof(path), "%s%s.d", root, settings->file);
	count = scandir(path, &entries, is_yaml, alphasort);
	if (count < 0 && errno != ENOENT && errno != ENOTDIR)
		note_unusable(settings, path, strerror(errno));
	for (int i = 0; i < count; i++) {
		const int order = drop_in ? strcmp(entries[i]->d_name, own) : -1;

		if (order >= 0) {
			k3s_settings_merge(settings, K3S_CONFIG_DROP_IN, *drop_in);
			drop_in = NULL;
		}
		snprintf(path, sizeof(path), "%s%s.d/%s", root, settings->file, entries[i]->d_name);
		if (order && strcmp(entries[i]->d_name, basename(K3S_OFFLINE_DROP_IN)) != 0)
			merge_file(settings, path);
		free(entries[i]);
	}
	free((void *)entries);
	if (drop_in)
		k3s_settings_merge(settings, K3S_CONFIG_DROP_IN, *drop_in);
}

/* --- the unit --------------------------------------------------------------------------------- */

/* The server takes only flags, so a word after a flag is its value.  The values of flags such as
 * --kubelet-arg can look like flags themselves. */
static void add_flags(struct k3s_settings *settings, const json_t *unit)
{
	const json_t *words = json_object_get(unit, "command");

	for (size_t i = 1; i < json_array_size(words); i++) {
		const char *word = json_string_value(json_array_get(words, i));
		const char *next = json_string_value(json_array_get(words, i + 1));
		const char *name = word + strspn(word, "-"), *value = "true";
		const size_t size = strcspn(name, "=");

		if (name == word)
			continue;
		if (name[size]) {
			value = name + size + 1;
		} else if (next && (next[0] != '-' || k3s_settings_is_list(name))) {
			value = next;
			i++;
		}
		add_value(values_of(settings, name, size), value, object_json_text(unit, "source"));
	}
}

static json_t *find_variable(const json_t *unit, const char *program, const char *name)
{
	char variable[NAME_BYTES];

	snprintf(variable, sizeof(variable), "%s_%s", program,
		 strcmp(name, "server") ? name : "url");
	for (char *at = variable; *at; at++)
		*at = (char)(*at == '-' ? '_' : toupper((unsigned char)*at));
	return json_object_get(json_object_get(unit, "variables"), variable);
}

/* Most settings have no variable.  These are the ones that have one and matter to kedge. */
static void add_variables(struct k3s_settings *settings, const json_t *unit, const char *program)
{
	static const char *const names[] = {
		"data-dir",	    "node-name",	  "server",	      "token",
		"token-file",	    "agent-token",	  "agent-token-file", "datastore-endpoint",
		"datastore-cafile", "datastore-certfile", "datastore-keyfile"};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		json_t *values = values_of(settings, names[i], strlen(names[i]));

		if (!json_array_size(values))
			json_array_append(values, find_variable(unit, program, names[i]));
	}
}

/* Unlike other variables, this one overrides its flag. */
static void choose_file(struct k3s_settings *settings, const json_t *unit, const char *program)
{
	const char *file = object_json_text(find_variable(unit, program, "config-file"), "value");
	struct k3s_settings flags = {0};

	add_flags(&flags, unit);
	if (file[0])
		snprintf(settings->file, sizeof(settings->file), "%s", file);
	else if (!k3s_settings_get(&flags, "config", settings->file))
		snprintf(settings->file, sizeof(settings->file), "/etc/rancher/%s/config.yaml",
			 program);
	k3s_settings_fini(&flags);
}

void k3s_settings_load(struct k3s_settings *settings, const char *root, const char *program,
		       const struct bytes *drop_in)
{
	json_t *unit = unit_file_load(root, strcmp(program, "rke2") ? program : "rke2-server");

	*settings = (struct k3s_settings){0};
	choose_file(settings, unit, program);
	merge_files(settings, root, drop_in);
	add_flags(settings, unit);
	add_variables(settings, unit, program);
	json_decref(unit);
}

void k3s_settings_fini(struct k3s_settings *settings)
{
	json_decref(settings->values);
	settings->values = NULL;
}

/* --- queries ---------------------------------------------------------------------------------- */

bool k3s_settings_is_list(const char *name)
{
	return !fnmatch("*-arg", name, 0) ||
	       is_among(name,
			" node-ip node-external-ip node-internal-dns node-external-dns node-label "
			"node-taint tls-san disable cluster-cidr service-cidr cluster-dns ");
}

bool k3s_settings_get(const struct k3s_settings *settings, const char *name,
		      char ret_value[HOST_VALUE_BYTES])
{
	const json_t *values = json_object_get(settings->values, name);
	char text[HOST_VALUE_BYTES] = "";

	for (size_t i = 0; i < json_array_size(values); i++) {
		const size_t size = k3s_settings_is_list(name) ? strlen(text) : 0;

		snprintf(text + size, sizeof(text) - size, "%s%s", size ? "," : "",
			 object_json_text(json_array_get(values, i), "value"));
	}
	if (text[0])
		memcpy(ret_value, text, strlen(text) + 1);
	return text[0];
}

const char *k3s_settings_source(const struct k3s_settings *settings, const char *name)
{
	const json_t *values = json_object_get(settings->values, name);

	return object_json_text(json_array_get(values, json_array_size(values) - 1), "source");
}

static bool list_has_argument(const json_t *values, const char *argument)
{
	for (size_t i = json_array_size(values); i > 0; i--) {
		const char *value = object_json_text(json_array_get(values, i - 1), "value");

		value += strspn(value, "-");
		if (!strncmp(value, argument, strcspn(argument, "=") + 1))
			return !strcmp(value, argument);
	}
	return false;
}

bool k3s_settings_has_argument(const struct k3s_settings *settings, const char *argument)
{
	const char *name;
	json_t *values;

	json_object_foreach(settings->values, name,
			    values) if (!fnmatch("*-arg", name, 0) &&
					list_has_argument(values, argument)) return true;
	return false;
}
