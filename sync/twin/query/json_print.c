/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/query/json_print.h"

#include "shim/base/plain.h"

#include <stdlib.h>

static bool write_string(struct buffer *buffer, const char *text, size_t size)
{
	size_t simple = 0;

	while (simple < size && text[simple] >= ' ' && text[simple] <= '~' && text[simple] != '"' &&
	       text[simple] != '\\')
		simple++;
	return buffer_append(buffer, BYTES_LITERAL("\"")) &&
	       buffer_append(buffer, bytes_of(text, simple)) &&
	       (simple == size ||
		plain_append(buffer, PLAIN_STRING, bytes_of(text + simple, size - simple))) &&
	       buffer_append(buffer, BYTES_LITERAL("\""));
}

static bool write_real(struct buffer *buffer, double value)
{
	char text[32];

	for (int digits = 15; digits <= 17; digits++) {
		snprintf(text, sizeof(text), "%.*g", digits, value);
		if (strtod(text, NULL) == value)
			break;
	}
	return buffer_append(buffer, bytes_of_string(text));
}

static bool write_object(struct buffer *buffer, json_t *object)
{
	bool ok = buffer_append(buffer, BYTES_LITERAL("{")), is_first = true;

	for (void *at = json_object_iter(object); ok && at;
	     at = json_object_iter_next(object, at)) {
		ok = (is_first || buffer_append(buffer, BYTES_LITERAL(","))) &&
		     write_string(buffer, json_object_iter_key(at), json_object_iter_key_len(at)) &&
		     buffer_append(buffer, BYTES_LITERAL(":")) &&
		     json_print(buffer, json_object_iter_value(at));
		is_first = false;
	}
	return ok && buffer_append(buffer, BYTES_LITERAL("}"));
}

static bool write_array(struct buffer *buffer, const json_t *array)
{
	bool ok = buffer_append(buffer, BYTES_LITERAL("["));

	for (size_t i = 0; ok && i < json_array_size(array); i++)
		ok = (!i || buffer_append(buffer, BYTES_LITERAL(","))) &&
		     json_print(buffer, json_array_get(array, i));
	return ok && buffer_append(buffer, BYTES_LITERAL("]"));
}

bool json_print(struct buffer *buffer, const json_t *value)
{
	switch (json_typeof(value)) {
	case JSON_OBJECT:
		return write_object(buffer, (json_t *)value);
	case JSON_ARRAY:
		return write_array(buffer, value);
	case JSON_STRING:
		return write_string(buffer, json_string_value(value), json_string_length(value));
	case JSON_INTEGER:
		return buffer_append_format(buffer, "%" JSON_INTEGER_FORMAT,
					    json_integer_value(value));
	case JSON_REAL:
		return write_real(buffer, json_real_value(value));
	case JSON_TRUE:
		return buffer_append(buffer, BYTES_LITERAL("true"));
	case JSON_FALSE:
		return buffer_append(buffer, BYTES_LITERAL("false"));
	case JSON_NULL:
		break;
	}
	return buffer_append(buffer, BYTES_LITERAL("null"));
}

bool json_print_bare(struct buffer *buffer, const json_t *value)
{
	if (!json_is_string(value))
		return json_print(buffer, value);
	return buffer_append(buffer, bytes_of(json_string_value(value), json_string_length(value)));
}
