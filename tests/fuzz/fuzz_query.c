/* SPDX-License-Identifier: Apache-2.0 */
/* What `kedge get` does with untrusted input: a line with an expression, then a stored value.
 *
 * The expression is tried as each kind of selector and output format.  What must hold: a decoded
 * object prints as JSON that parses again and has nothing that a terminal would interpret; health
 * reasons are UTF-8; a parsed label selector is valid; and a hidden Secret has no values. */
#include "tests/fuzz/fuzz.h"

#include "shim/base/plain.h"
#include "shim/base/slice.h"
#include "shim/base/utf8.h"
#include "sync/core/object/label_selector.h"
#include "sync/core/object/object_display.h"
#include "sync/core/object/object_json.h"
#include "sync/twin/query/columns.h"
#include "sync/twin/query/field_selector.h"
#include "sync/twin/query/json_print.h"
#include "sync/twin/query/json_template.h"
#include "sync/twin/query/object_health.h"

#include <stdlib.h>

#define TEXT_BYTES_MAX (1024 * 1024)

static void check_object(json_t *object, struct buffer *text)
{
	struct object_health health = object_health_of(object);
	const char *key;
	json_t *value;

	fuzz_must(utf8_is_valid(bytes_of_string(health.reason)));
	if (!object_display_as_served(object) || !object_display_hide_secrets(object))
		return;
	if (object_json_is(object, "kind", "Secret") && object_json_is(object, "apiVersion", "v1"))
		json_object_foreach(json_object_get(object, "data"), key, value)
		{
			fuzz_must(!strcmp(json_string_value(value), OBJECT_HIDDEN));
		}
	if (!json_print(text, object))
		return;
	fuzz_must(!plain_acts(buffer_bytes(text)));
	if (memmem(buffer_bytes(text).data, text->size, "\\u0000", 6))
		return; /* jansson does not parse a name that has a NUL. */
	value = json_loadb((const char *)buffer_bytes(text).data, text->size,
			   JSON_DECODE_INT_AS_REAL, NULL);
	fuzz_must(value || text->size > 2048); /* jansson's limit of the depth */
	json_decref(value);
}

static void try_selectors(const char *expression, const json_t *object)
{
	const char *problem;
	json_t *labels = label_selector_parse(expression, &problem);
	struct field_selector fields;
	bool matches;

	fuzz_must(labels ? !label_selector_check(labels) : problem != NULL);
	label_selector_matches(labels, object_json_at(object, "metadata.labels"));
	label_selector_matches(object_json_at(object, "spec.selector"),
			       object_json_at(object, "metadata.labels"));
	json_decref(labels);
	if (field_selector_parse(&fields, expression, &problem) && object)
		field_selector_test(&fields, object, &matches);
	field_selector_fini(&fields);
}

static void try_formats(const char *expression, const json_t *object, struct buffer *text)
{
	static struct table_columns columns;
	const char *rest;
	struct json_template *template = json_template_parse(expression, &rest);

	if (template && object)
		json_template_apply(template, object, text);
	json_template_free(template);
	if (!columns_add_custom(&columns, expression, &rest))
		columns_fini(&columns);
	columns_add_built_in(&columns, bytes_of_string(expression), true);
	columns_add_defined(&columns, object, true);
	for (size_t i = 0; object && i < columns.count; i++)
		columns_write_cell(&columns.list[i], object, 1800000000, text);
	columns_fini(&columns);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes value = bytes_of(data, size), line = slice_cut(&value, '\n');
	const struct object_json_options options = {.revision = 7};
	char *expression = strndup(line.size ? (const char *)line.data : "", line.size);
	struct buffer text = BUFFER_INIT(TEXT_BYTES_MAX);
	struct object_json object = {0};

	fuzz_must(expression);
	if (!object_json_decode(value, &options, &object))
		check_object(object.json, &text);
	try_selectors(expression, object.json);
	try_formats(expression, object.json, &text);
	json_decref(object.json);
	buffer_fini(&text);
	free(expression);
	return 0;
}
