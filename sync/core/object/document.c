/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/object/document.h"

#include "shim/base/buffer.h"
#include "shim/base/slice.h"
#include "sync/core/object/object_formats.h"

#include <float.h>
#include <stdlib.h>

#define GROWTH_MAX 6 /* "<" becomes an escape of six bytes, and 1e20 gets 21 digits. */
/* Go writes no exponent in this range. */
#define PLAIN_EXPONENT_MIN (-6)
#define PLAIN_EXPONENT_MAX 20

bool document_is_cbor(struct bytes value)
{
	return slice_skip(&value, CBOR_MAGIC);
}

json_t *document_parse(struct bytes value)
{
	struct object_decoder decoder = {.values_left = OBJECT_JSON_VALUES_MAX};
	json_t *json = object_from_document(&decoder, value);

	if (json_is_object(json) || json_is_array(json))
		return json;
	json_decref(json);
	return NULL;
}

/* Writes the fewest digits that identify the number, which is not negative. */
static bool append_real(struct buffer *out, double number)
{
	int decimals = -1, exponent;
	char text[32];

	do
		snprintf(text, sizeof(text), "%.*e", ++decimals, number);
	while (decimals < DBL_DECIMAL_DIG - 1 && strtod(text, NULL) != number);
	exponent = (int)strtol(text + strcspn(text, "e") + 1, NULL, 10);
	if (exponent < PLAIN_EXPONENT_MIN || exponent > PLAIN_EXPONENT_MAX)
		return buffer_append_format(out, "%.*se%+d", (int)strcspn(text, "e"), text,
					    exponent);
	if (exponent <= decimals)
		return buffer_append_format(out, "%.*f", decimals - exponent, number);
	return buffer_append_format(out, "%c%.*s%0*d", text[0], decimals, text + 2,
				    exponent - decimals, 0);
}

/* The next two functions copy the start of Jansson's text, and return its size, or 0. */
static size_t copy_quoted(struct buffer *out, const char *at)
{
	size_t size = *at == '\\' ? 2 : 1;
	unsigned long code = (uint8_t)*at;

	if (!strncmp(at, "\\u00", 4)) {
		code = strtoul((char[]){at[4], at[5], 0}, NULL, 16);
		size = 6;
	} else if (!strncmp(at, "\u2028", 3) || !strncmp(at, "\u2029", 3)) {
		code = 0x2028 + ((uint8_t)at[2] & 1U);
		size = 3;
	} else if (!strchr("<>&", *at)) {
		return buffer_append(out, bytes_of(at, size)) ? size : 0;
	}
	return buffer_append_format(out, "\\u%04lx", code) ? size : 0;
}

static size_t copy_unquoted(struct buffer *out, const char *at)
{
	size_t size = strspn(at, "0123456789");
	char *end;

	if (size && (at[size] == '.' || at[size] == 'e'))
		return append_real(out, strtod(at, &end)) ? (size_t)(end - at) : 0;
	size += !size;
	return buffer_append(out, bytes_of(at, size)) ? size : 0;
}

bool document_print(const json_t *object, size_t flags, struct arena *arena,
		    struct bytes *ret_value)
{
	char *text = json_dumps(object, JSON_COMPACT | flags);
	struct buffer out = BUFFER_INIT(text ? GROWTH_MAX * strlen(text) : 0);
	bool is_quoted = false, ok = text != NULL;

	for (const char *at = text; ok && *at;) {
		size_t size = is_quoted ? copy_quoted(&out, at) : copy_unquoted(&out, at);

		is_quoted ^= *at == '"';
		at += size;
		ok = size > 0;
	}
	ok = ok && slice_join(arena, (struct bytes[]){buffer_bytes(&out), BYTES_LITERAL("\n")}, 2,
			      ret_value);
	buffer_fini(&out);
	free(text);
	return ok;
}
