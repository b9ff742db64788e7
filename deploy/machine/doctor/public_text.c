/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/public_text.h"

#include "shim/base/slice.h"

#include <stdio.h>
#include <string.h>

#define KEY_FLAG "--give-up " /* the only place where a message has a key without quotes */

static bool is_public(struct bytes word, const char *data_dir)
{
	static const char *const prefixes[] = {"/etc/", "/var/", "/run/", "/usr/",	 "sync/",
					       "pair/", "docs/", "I/O",	  "Input/output"};

	if (memchr(word.data, '@', word.size))
		return false;
	for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++)
		if (slice_skip(&word, prefixes[i]))
			return true;
	return !memchr(word.data, '/', word.size) || (data_dir[0] && slice_skip(&word, data_dir));
}

/* Quoted text can contain quotes or be cut off, so only the last one of an even number ends it. */
static size_t quoted_size(const char *text)
{
	size_t count = 0;

	for (const char *at = text; *at; at++)
		count += *at == '"';
	return count % 2 ? strlen(text) : (size_t)(strrchr(text, '"') + 1 - text);
}

const char *public_text(const char *text, const char *data_dir, char ret_text[PUBLIC_TEXT_BYTES])
{
	ret_text[0] = 0;
	for (size_t used = 0, size; *text && used < PUBLIC_TEXT_BYTES; text += size) {
		struct bytes shown = BYTES_LITERAL("...");

		size = strchr(" `(", *text) ? 1 : strcspn(text, " `\"");
		if (*text == '"') {
			size = quoted_size(text);
		} else if (!strncmp(text, KEY_FLAG, strlen(KEY_FLAG))) {
			size = strlen(text);
			shown = BYTES_LITERAL(KEY_FLAG "KEY`");
		} else if (is_public(bytes_of(text, size), data_dir)) {
			shown = bytes_of(text, size);
		}
		used += (size_t)snprintf(ret_text + used, PUBLIC_TEXT_BYTES - used, "%.*s",
					 (int)shown.size, (const char *)shown.data);
	}
	return ret_text;
}
