/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/lookalike.h"

static const struct {
	struct bytes bytes;
	const char *name;
} lookalikes[] = {
	{BYTES_LITERAL("\xc2\xa0"), "a no-break space (U+00A0)"},
	{BYTES_LITERAL("\xe2\x80\x8b"), "a zero-width space (U+200B)"},
	{BYTES_LITERAL("\xe2\x80\xaf"), "a narrow no-break space (U+202F)"},
	{BYTES_LITERAL("\xef\xbb\xbf"), "a byte order mark (U+FEFF)"},
	{BYTES_LITERAL("\xe2\x80\x93"), "an en dash (U+2013)"},
	{BYTES_LITERAL("\xe2\x80\x94"), "an em dash (U+2014)"},
	{BYTES_LITERAL("\xe2\x80\x98"), "a curly quote (U+2018)"},
	{BYTES_LITERAL("\xe2\x80\x99"), "a curly quote (U+2019)"},
	{BYTES_LITERAL("\xe2\x80\x9c"), "a curly quote (U+201C)"},
	{BYTES_LITERAL("\xe2\x80\x9d"), "a curly quote (U+201D)"},
};

const char *lookalike_in(struct bytes text)
{
	for (size_t i = 0; i < sizeof(lookalikes) / sizeof(*lookalikes); i++)
		if (text.size && memmem(text.data, text.size, lookalikes[i].bytes.data,
					lookalikes[i].bytes.size))
			return lookalikes[i].name;
	return NULL;
}
