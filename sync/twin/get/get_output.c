/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/get/get_output.h"

#include "shim/base/plain.h"
#include "shim/base/slice.h"
#include "shim/output/yaml_print.h"
#include "sync/core/object/object_json.h"
#include "sync/twin/query/json_print.h"
#include "sync/twin/query/json_template.h"

#include <ctype.h>

void get_output_init(struct get_output *output, const struct get_request *request,
		     const struct get_resources *resources, int64_t now_s)
{
	*output = (struct get_output){
		.request = request,
		.now_s = now_s,
		.text = BUFFER_INIT(GET_OBJECT_TEXT_BYTES_MAX),
		.escaped = BUFFER_INIT(GET_OBJECT_TEXT_BYTES_MAX),
	};
	text_table_init(&output->table, stdout);
	for (size_t i = 1; i < request->target_count; i++)
		if (strcmp(resources->list[i].plural, resources->list[0].plural) != 0)
			output->names_kinds = true;
}

void get_output_fini(struct get_output *output)
{
	text_table_fini(&output->table);
	columns_fini(&output->columns);
	buffer_fini(&output->text);
	buffer_fini(&output->escaped);
}

bool get_output_begin(struct get_output *output, const struct get_resource *resource)
{
	static const struct column_spec labels = {"LABELS", CELL_LABELS, "metadata.labels", NULL};
	const struct get_request *request = output->request;
	struct table_columns *columns = &output->columns;
	bool is_same = output->resource && !strcmp(output->resource->plural, resource->plural);
	bool is_wide = request->format == GET_WIDE;

	output->resource = resource;
	if (is_same || (request->format != GET_TABLE && !is_wide))
		return true;
	text_table_fini(&output->table);
	columns_fini(columns);
	output->has_rows = false;
	if (resource->definition
		    ? !columns_add_defined(columns, resource->definition, is_wide)
		    : !columns_add_built_in(columns, bytes_of_string(resource->plural), is_wide))
		return false;
	/* For a Pod, the column STATUS has the reason. */
	if (request->is_not_ready && strcmp(resource->plural, "pods") != 0 &&
	    !columns_add_health(columns, &output->health))
		return false;
	return !request->shows_labels || columns_add(columns, &labels);
}

static bool shows_namespace(const struct get_output *output)
{
	return !output->request->namespace && output->resource->is_namespaced;
}

static bool write_text(struct buffer *buffer, const char *text)
{
	return buffer_append(buffer, bytes_of_string(text));
}

/* Appends "deployment.apps/", as kubectl does before a name. */
static bool write_type(struct buffer *buffer, const json_t *object)
{
	const char *version = object_json_text(object, "apiVersion"), *slash = strchr(version, '/');
	bool ok = true;

	for (const char *at = object_json_text(object, "kind"); ok && *at; at++)
		ok = buffer_append(buffer, bytes_of(&(char){(char)tolower((unsigned char)*at)}, 1));
	return ok &&
	       (!slash || buffer_append_format(buffer, ".%.*s", (int)(slash - version), version)) &&
	       write_text(buffer, "/");
}

/* --- tables ----------------------------------------------------------------------------------- */

/* Moves the text that was written to the table. */
static bool end_cell(struct get_output *output)
{
	bool ok = text_table_add(&output->table, buffer_bytes(&output->text));

	output->text.size = 0;
	return ok;
}

static bool add_cell(struct get_output *output, const char *text)
{
	return write_text(&output->text, text) && end_cell(output);
}

static bool add_header(struct get_output *output, const struct table_columns *columns)
{
	bool ok = add_cell(output, "SITE") && add_cell(output, "LINK");

	if (output->request->format != GET_COLUMNS)
		ok = ok && (!shows_namespace(output) || add_cell(output, "NAMESPACE")) &&
		     add_cell(output, "NAME");
	for (size_t i = 0; ok && i < columns->count; i++)
		ok = add_cell(output, columns->list[i].title);
	text_table_end_row(&output->table, ok);
	return ok;
}

static bool add_link(struct get_output *output, const struct get_site *site)
{
	char age[COLUMN_AGE_BYTES];

	if (!write_text(&output->text, card_states[site->state]))
		return false;
	if (site->state == CARD_IN_SYNC || !site->last_sync_s)
		return end_cell(output);
	return write_text(&output->text, " ") &&
	       add_cell(output, columns_format_age(output->now_s - site->last_sync_s, age));
}

static bool add_name(struct get_output *output, const json_t *object)
{
	return (!shows_namespace(output) ||
		add_cell(output, object_json_text(object, "metadata.namespace"))) &&
	       (!output->names_kinds || write_type(&output->text, object)) &&
	       add_cell(output, object_json_text(object, "metadata.name"));
}

static bool add_row(struct get_output *output, const struct get_site *site, const json_t *object)
{
	const struct get_request *request = output->request;
	bool is_custom = request->format == GET_COLUMNS, ok;
	const struct table_columns *columns =
		is_custom ? &request->custom_columns : &output->columns;

	if (!output->has_rows && request->has_headers) {
		if (output->has_printed)
			fputc('\n', stdout);
		if (!add_header(output, columns))
			return false;
	}
	output->has_rows = output->has_printed = true;
	ok = add_cell(output, site->name) && add_link(output, site) &&
	     (is_custom || add_name(output, object));
	for (size_t i = 0; ok && i < columns->count; i++)
		ok = columns_write_cell(&columns->list[i], object, output->now_s, &output->text) &&
		     end_cell(output);
	text_table_end_row(&output->table, ok);
	return ok;
}

/* --- other formats ---------------------------------------------------------------------------- */

static bool print_buffer(const struct buffer *buffer)
{
	fwrite(buffer_bytes(buffer).data, 1, buffer->size, stdout);
	return true; /* The caller checks the stream. */
}

static bool print_document(struct get_output *output, const struct get_site *site, json_t *object)
{
	struct buffer *text = &output->text;
	char time[KUBE_TIME_BYTES];
	bool ok = buffer_append_format(text, "{\"site\":\"%s\",\"link\":\"%s\",", site->name,
				       card_states[site->state]);

	if (site->last_sync_s) {
		kube_time(site->last_sync_s * 1000, time);
		ok = ok && buffer_append_format(text, "\"last-sync\":\"%s\",", time);
	}
	if (!ok || !write_text(text, "\"object\":") || !json_print(text, object) ||
	    !write_text(text, "}\n"))
		return false;
	if (output->request->format == GET_JSON)
		return print_buffer(text);
	fputs("---\n", stdout);
	return yaml_print(buffer_bytes(text), stdout);
}

/* Prints each line of the text after the site's name and a tab.  Tabs in the text are kept. */
static bool print_lines(struct get_output *output, const struct get_site *site)
{
	struct bytes text = buffer_bytes(&output->text);
	struct buffer *escaped = &output->escaped;
	bool ok = true;

	escaped->size = 0;
	while (ok && text.size) {
		struct bytes line = slice_cut(&text, '\n'), part;
		bool has_tab;

		ok = write_text(escaped, site->name);
		do {
			size_t size = line.size;

			part = slice_cut(&line, '\t');
			has_tab = part.size < size;
			ok = ok && write_text(escaped, "\t") &&
			     plain_append(escaped, PLAIN_TEXT, part);
		} while (has_tab);
		ok = ok && write_text(escaped, "\n");
	}
	return ok && print_buffer(escaped);
}

static bool write_name(struct get_output *output, const json_t *object)
{
	struct buffer *text = &output->text, *raw = &output->escaped;
	const char *namespace = object_json_text(object, "metadata.namespace");
	const char *name = object_json_text(object, "metadata.name");

	if (shows_namespace(output) &&
	    (!plain_append(text, PLAIN_TEXT, bytes_of_string(namespace)) ||
	     !write_text(text, "\t")))
		return false;
	raw->size = 0;
	return write_type(raw, object) && write_text(raw, name) &&
	       plain_append(text, PLAIN_TEXT, buffer_bytes(raw));
}

bool get_output_add(struct get_output *output, const struct get_site *site, json_t *object)
{
	output->text.size = 0;
	switch (output->request->format) {
	case GET_JSON:
	case GET_YAML:
		return print_document(output, site, object);
	case GET_NAME:
		return write_name(output, object) && print_lines(output, site);
	case GET_JSONPATH:
		return json_template_apply(output->request->template, object, &output->text) &&
		       print_lines(output, site);
	case GET_TABLE:
	case GET_WIDE:
	case GET_COLUMNS:
		break;
	}
	return add_row(output, site, object);
}
