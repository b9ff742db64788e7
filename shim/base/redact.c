/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/redact.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#define MASK_BYTES 3
#define SETTING "proxy="

size_t redact_url(char *url, size_t size)
{
	char *at = memrchr(url, '@', size), *start = url;
	size_t scheme = 0, secret, mask;

	if (!at)
		return size;
	while (isalnum((unsigned char)url[scheme]))
		scheme++;
	if (url + scheme + 3 <= at && !memcmp(url + scheme, "://", 3))
		start = url + scheme + 3;
	secret = (size_t)(at - start);
	mask = secret < MASK_BYTES ? secret : MASK_BYTES;
	memset(start, '*', mask);
	memmove(start + mask, at, size - (size_t)(at - url));
	return size - (secret - mask);
}

size_t redact_proxy_settings(char *text, size_t size)
{
	size_t from = 0, to = 0;

	while (from < size) {
		size_t value = 0;

		text[to++] = text[from++];
		if (to < strlen(SETTING) ||
		    strncasecmp(text + to - strlen(SETTING), SETTING, strlen(SETTING)) != 0)
			continue;
		while (from + value < size && !isspace((unsigned char)text[from + value]))
			value++;
		memmove(text + to, text + from, value);
		to += redact_url(text + to, value);
		from += value;
	}
	return to;
}
