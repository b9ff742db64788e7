/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/encoding.h"

#include "shim/base/slice.h"

#include <assert.h>
#include <limits.h>
#include <openssl/pkcs12.h>
#include <unistd.h>

struct bytes encoding_skip_mark(struct bytes text)
{
	slice_skip(&text, "\xef\xbb\xbf");
	return text;
}

/* The text may be a part of the contents, because a buffer does not move unless it grows. */
static bool replace(struct buffer *buffer, struct bytes text)
{
	if (text.size > buffer->size && !buffer_reserve(buffer, text.size - buffer->size))
		return false;
	assert(buffer->data && text.size <= buffer->capacity);
	memmove(buffer->data + BUFFER_HEADROOM, text.data, text.size);
	if (text.size < buffer->size)
		explicit_bzero(buffer->data + BUFFER_HEADROOM + text.size,
			       buffer->size - text.size);
	buffer->size = text.size;
	return true;
}

/* iconv() needs a gconv module for UTF-16, which the static program cannot load.  OpenSSL converts
 * big-endian UTF-16 that ends with a NUL character.  It does not report malformed input, so the
 * result must convert back to the same bytes. */
static bool replace_utf16(struct buffer *buffer, struct bytes units, bool is_little_endian)
{
	const size_t size = units.size + 2;
	uint8_t *input = size > INT_MAX / 2 ? NULL : OPENSSL_zalloc(size), *again = NULL;
	int again_size = 0;
	char *utf8;
	bool ok;

	if (!input)
		return false;
	if (is_little_endian)
		swab(units.data, input, (ssize_t)units.size);
	else
		memcpy(input, units.data, units.size);
	utf8 = OPENSSL_uni2utf8(input, (int)size);
	ok = utf8 && OPENSSL_utf82uni(utf8, -1, &again, &again_size) &&
	     bytes_equal(bytes_of(again, (size_t)again_size), bytes_of(input, size)) &&
	     replace(buffer, bytes_of_string(utf8));
	OPENSSL_clear_free(input, size);
	OPENSSL_clear_free(again, (size_t)again_size);
	OPENSSL_clear_free(utf8, utf8 ? strlen(utf8) : 0);
	return ok;
}

bool encoding_decode(struct buffer *text)
{
	struct bytes rest = buffer_bytes(text);
	const bool is_little_endian = slice_skip(&rest, "\xff\xfe");

	if (is_little_endian || slice_skip(&rest, "\xfe\xff"))
		return replace_utf16(text, rest, is_little_endian);
	return !text->size || replace(text, encoding_skip_mark(rest));
}
