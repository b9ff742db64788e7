/* SPDX-License-Identifier: Apache-2.0 */
/* config_yaml.c - etcd's YAML configuration file: option names as keys, the security options in a
 * nested mapping of their own.
 *
 * What YAML allows means what it means to etcd, whose reader takes pairs in the order of the file:
 * of two values for one option the later counts, a block that is merged (<<: *name) stands where
 * its line does, and null is no value.  Capitals in names do not count. */
#include "shim/app/config/config_internal.h"

#include "shim/base/buffer.h"
#include "shim/base/yaml_text.h"

#include <stdlib.h>
#include <string.h>

#define TLS_SECTION "client-transport-security"

struct reader {
	struct config *config;
	struct findings *findings;
	yaml_document_t document;
	bool has_section; /* TLS_SECTION was there */
};

static void complain_at(struct reader *reader, const yaml_node_t *node, const char *mend,
			const char *text)
{
	config_complain(reader->config, WRITTEN_LINE(node->start_mark.line + 1), reader->findings,
			mend, "%s", text);
}

/* --- nodes ------------------------------------------------------------------------------------ */

static yaml_node_t *node_of(struct reader *reader, int number)
{
	return yaml_document_get_node(&reader->document, number);
}

static const char *scalar(const yaml_node_t *node)
{
	return node && node->type == YAML_SCALAR_NODE ? (const char *)node->data.scalar.value
						      : NULL;
}

/* null and an empty text mean: not set. */
static bool is_null(const yaml_node_t *node)
{
	const char *text = scalar(node);

	return text && (!text[0] || (node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
				     (!strcasecmp(text, "null") || !strcmp(text, "~"))));
}

/* --- one option ------------------------------------------------------------------------------- */

/* A scalar, or a sequence of scalars joined with commas, with a zero byte behind it. */
static bool value_text(struct reader *reader, const yaml_node_t *node, struct buffer *text)
{
	bool ok = true;

	if (scalar(node))
		return buffer_append(text, bytes_of_string(scalar(node))) &&
		       buffer_append(text, bytes_of("", 1));
	for (yaml_node_item_t *item = node->data.sequence.items.start;
	     ok && item < node->data.sequence.items.top; item++) {
		const char *part = scalar(node_of(reader, *item));

		if (!part) {
			complain_at(reader, node, "write each element as - value",
				    "the list may contain only scalar values");
			return false;
		}
		ok = (!text->size || buffer_append(text, BYTES_LITERAL(","))) &&
		     buffer_append(text, bytes_of_string(part));
	}
	if (!ok || !buffer_append(text, bytes_of("", 1))) {
		complain_at(reader, node, "shorten the list", "the list is too long");
		return false;
	}
	return true;
}

static void read_pair(struct reader *reader, const char *name, const yaml_node_t *key,
		      const yaml_node_t *value)
{
	struct buffer text = BUFFER_INIT(YAML_TEXT_BYTES_MAX);
	struct written written = {
		.name = name,
		.origin = {.from = CONFIG_FROM_FILE,
			   .line = key->start_mark.line + 1,
			   .drop_in = reader->config->reading},
	};

	config_warn_of_second(reader->config, &written, reader->findings);
	if (is_null(value)) {
		config_unset(reader->config, name);
	} else if (value_text(reader, value, &text)) {
		written.value = (const char *)buffer_bytes(&text).data;
		config_set(reader->config, &written, reader->findings);
	}
	buffer_fini(&text);
}

/* --- blocks ----------------------------------------------------------------------------------- */

/* Keys of the section that flags call otherwise. */
static const char *flag_of(const char *section, const char *key)
{
	if (section && !strcasecmp(key, "allowed-hostname"))
		return "client-cert-allowed-hostname";
	if (section && !strcasecmp(key, "allowed-cn"))
		return "client-cert-allowed-cn";
	return config_canonical(key);
}

/* etcd's other sections speak of peers, discovery and its library.  x-anything is there to be named
 * by others, as in files for Compose. */
static bool skip_section(struct config *config, const char *key)
{
	static const char *const ignored[] = {"peer-transport-security", "discovery-config",
					      "socket-options", "grpc-additional-server-options"};

	for (size_t i = 0; i < sizeof(ignored) / sizeof(*ignored); i++) {
		if (!strcasecmp(key, ignored[i])) {
			config_note_ignored(config, ignored[i]);
			return true;
		}
	}
	return !strncmp(key, "x-", 2);
}

static void read_mapping(struct reader *reader, const char *section, const yaml_node_t *mapping);

static void read_entry(struct reader *reader, const char *section, const yaml_node_pair_t *pair)
{
	yaml_node_t *key = node_of(reader, pair->key);
	yaml_node_t *value = node_of(reader, pair->value);
	const char *name = flag_of(section, scalar(key));
	char text[256];

	if (!section && skip_section(reader->config, name))
		return;
	if (value->type != YAML_MAPPING_NODE) {
		read_pair(reader, name, key, value);
	} else if (section) {
		complain_at(reader, key, "move the section to the top level",
			    "sections cannot be nested");
	} else if (!strcasecmp(name, TLS_SECTION)) {
		if (reader->has_section)
			config_warn(reader->config, WRITTEN_LINE(key->start_mark.line + 1),
				    reader->findings, "merge the two sections",
				    TLS_SECTION " appears twice");
		reader->has_section = true;
		read_mapping(reader, TLS_SECTION, value);
	} else {
		snprintf(text, sizeof(text), "unknown section \"%.100s\"", name);
		complain_at(reader, key,
			    "the only supported section is " TLS_SECTION
			    "; start the name with x- if the section only defines YAML anchors",
			    text);
	}
}

static void read_mapping(struct reader *reader, const char *section, const yaml_node_t *mapping)
{
	for (yaml_node_pair_t *pair = mapping->data.mapping.pairs.start;
	     pair < mapping->data.mapping.pairs.top; pair++) {
		const yaml_node_t *key = node_of(reader, pair->key);

		if (!scalar(key))
			complain_at(reader, key, "write lines of the form  option-name: value",
				    "this key is not an option name");
		else
			read_entry(reader, section, pair);
	}
}

static void read_document(struct reader *reader)
{
	yaml_node_t *root = yaml_document_get_root_node(&reader->document);

	if (root && root->type != YAML_MAPPING_NODE && !is_null(root)) /* empty: defaults */
		complain_at(reader, root, "write lines of the form  option-name: value",
			    "the file is not a YAML mapping of options");
	else if (root && root->type == YAML_MAPPING_NODE)
		read_mapping(reader, NULL, root);
}

bool config_read_yaml(struct config *config, struct bytes text, struct findings *findings)
{
	struct reader reader = {.config = config, .findings = findings};
	struct yaml_problem problem;
	size_t next_line = 0;

	if (yaml_text_load(text, &reader.document, &next_line, &problem)) {
		config_complain(config, WRITTEN_LINE(problem.line), findings, problem.mend, "%s",
				problem.text[0] ? problem.text : "out of memory");
		return false;
	}
	read_document(&reader);
	yaml_document_delete(&reader.document);
	if (next_line)
		config_warn(config, WRITTEN_LINE(next_line), findings,
			    "remove the --- to merge the documents",
			    "a second YAML document starts here and is ignored");
	return true;
}
