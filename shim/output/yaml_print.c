/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/output/yaml_print.h"

#include "shim/base/plain.h"

#include <ctype.h>
#include <jansson.h>
#include <strings.h>

/* Whether YAML 1.1 and 1.2 both read the text as this string if it has no quotes. */
static bool needs_no_quotes(struct bytes text)
{
	static const char *const reserved[] = {"y",   "n",    "yes",   "no",  "on",
					       "off", "true", "false", "null"};

	if (!text.size || (!isalpha(text.data[0]) && text.data[0] != '/') ||
	    text.data[text.size - 1] == ' ')
		return false;
	for (size_t i = 0; i < text.size; i++)
		if (!isalnum(text.data[i]) && (!text.data[i] || !strchr(" /._-", text.data[i])))
			return false;
	for (size_t i = 0; i < sizeof(reserved) / sizeof(*reserved); i++)
		if (!strcasecmp((const char *)text.data, reserved[i]))
			return false;
	return true;
}

/* The text is followed by a NUL.  Double-quoted YAML has the escapes of JSON. */
static void print_string(struct bytes text, FILE *to)
{
	if (needs_no_quotes(text)) {
		fwrite(text.data, 1, text.size, to);
		return;
	}
	fputc('"', to);
	plain_write(to, PLAIN_STRING, text);
	fputc('"', to);
}

static bool is_block(const json_t *value)
{
	return json_object_size(value) || json_array_size(value);
}

static void print_value(json_t *value, int indent, FILE *to);

static void print_object(json_t *object, int indent, FILE *to)
{
	const char *name;
	json_t *value;
	int pad = 0;

	json_object_foreach(object, name, value)
	{
		fprintf(to, "%*s", pad, "");
		pad = indent;
		print_string(bytes_of_string(name), to);
		if (is_block(value))
			fprintf(to, ":\n%*s", indent + 2, "");
		else
			fputs(": ", to);
		print_value(value, indent + 2, to);
	}
}

/* The cursor is where the value begins; further lines are indented. */
static void print_value(json_t *value, int indent, FILE *to)
{
	if (json_object_size(value))
		print_object(value, indent, to);
	for (size_t i = 0; i < json_array_size(value); i++) {
		fprintf(to, "%*s- ", i ? indent : 0, "");
		print_value(json_array_get(value, i), indent + 2, to);
	}
	if (is_block(value))
		return;
	if (json_is_string(value))
		print_string(bytes_of(json_string_value(value), json_string_length(value)), to);
	else
		json_dumpf(value, to, JSON_ENCODE_ANY | JSON_REAL_PRECISION(15));
	fputc('\n', to);
}

bool yaml_print(struct bytes json, FILE *to)
{
	json_t *value = json_loadb((const char *)json.data, json.size, JSON_ALLOW_NUL, NULL);

	if (!value)
		return false;
	print_value(value, 0, to);
	json_decref(value);
	return true;
}
