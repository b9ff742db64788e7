/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/http1_fields.h"

#include <strings.h>

void http1_fields_begin(struct http1_fields *fields)
{
	fields->text.size = 0;
	fields->is_in_value = false;
}

static bool switch_part(struct http1_fields *fields, bool is_in_value)
{
	bool is_new = fields->is_in_value != is_in_value;

	fields->is_in_value = is_in_value;
	return !is_new || buffer_append(&fields->text, bytes_of("", 1));
}

bool http1_fields_name(struct http1_fields *fields, struct bytes piece)
{
	return switch_part(fields, false) && buffer_append(&fields->text, piece);
}

bool http1_fields_value(struct http1_fields *fields, struct bytes piece)
{
	return switch_part(fields, true) && buffer_append(&fields->text, piece);
}

bool http1_fields_end(struct http1_fields *fields)
{
	return switch_part(fields, false);
}

const char *http1_field(const struct http1_fields *fields, const char *name, unsigned *ret_count)
{
	struct bytes text = buffer_bytes(&fields->text);
	const char *end = (const char *)text.data + text.size;
	const char *found = NULL;
	unsigned count = 0;

	for (const char *at = (const char *)text.data; at < end;) {
		const char *value = at + strlen(at) + 1;

		if (!strcasecmp(at, name)) {
			found = found ? found : value;
			count++;
		}
		at = value + strlen(value) + 1;
	}
	if (ret_count)
		*ret_count = count;
	return found;
}
