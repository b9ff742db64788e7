/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/query.h"

#include <openssl/crypto.h>
#include <string.h>

bool query_decode(const char *text, size_t size, bool plus_is_space, char out[PARAMETER_BYTES])
{
	size_t used = 0;

	for (size_t i = 0; i < size; i++) {
		char c = text[i];

		if (c == '%') {
			int high =
				i + 1 < size ? OPENSSL_hexchar2int((unsigned char)text[i + 1]) : -1;
			int low =
				i + 2 < size ? OPENSSL_hexchar2int((unsigned char)text[i + 2]) : -1;

			if (high < 0 || low < 0)
				return false;
			c = (char)(high * 16 + low);
			i += 2;
		} else if (c == '+' && plus_is_space) {
			c = ' ';
		}
		if (used == PARAMETER_BYTES - 1 || !c)
			return false;
		out[used++] = c;
	}
	out[used] = 0;
	return true;
}

bool query_next(const char **query, char name[PARAMETER_BYTES], char value[PARAMETER_BYTES])
{
	const char *part = *query;
	size_t size = strcspn(part, "&"), name_size = strcspn(part, "=&");
	size_t value_at = name_size + (name_size < size);

	*query += size + (part[size] == '&');
	return !memchr(part, ';', size) && query_decode(part, name_size, true, name) &&
	       query_decode(part + value_at, size - value_at, true, value);
}

bool query_has(const char *query, const char *name, const char *value)
{
	char key[PARAMETER_BYTES], word[PARAMETER_BYTES];

	while (*query)
		if (query_next(&query, key, word) && !strcmp(key, name) &&
		    (!value || !strcmp(word, value)))
			return true;
	return false;
}
