/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/pasted.h"

#include "shim/base/base64.h"
#include "shim/base/crc32c.h"

#include <string.h>

static bool is_letter(uint8_t byte)
{
	return (byte >= 'A' && byte <= 'Z') || (byte >= 'a' && byte <= 'z') ||
	       (byte >= '0' && byte <= '9') || (byte && strchr("+/-_", byte));
}

/* The token may end at any character that is not base64, so each such position is tried. */
static bool is_whole(struct bytes text, pasted_fn *fn, void *context)
{
	uint8_t letters[PASTED_BYTES_MAX];
	size_t size = 0, tried = 0;
	bool is = false;

	for (size_t i = 0; i <= text.size && !is; i++) {
		if (i < text.size && is_letter(text.data[i])) {
			if (size == sizeof(letters))
				break;
			letters[size++] = text.data[i];
		} else if (size > tried) {
			is = fn(context, bytes_of(letters, size));
			tried = size;
		}
	}
	explicit_bzero(letters, sizeof(letters));
	return is;
}

enum pasted pasted_find(struct bytes text, const char *prefix, pasted_fn *fn, void *context)
{
	const uint8_t *at = text.size ? memmem(text.data, text.size, prefix, strlen(prefix)) : NULL;
	size_t before = at ? (size_t)(at - text.data) + strlen(prefix) : 0;

	if (!at)
		return PASTED_OTHER;
	return is_whole(bytes_of(text.data + before, text.size - before), fn, context)
		       ? PASTED_WHOLE
		       : PASTED_TORN;
}

bool pasted_encode(struct buffer *text, const char *prefix, struct bytes payload)
{
	const uint32_t sum = crc32c(0, payload);
	const size_t size = payload.size + sizeof(sum);
	uint8_t whole[PASTED_BYTES_MAX];

	if (BASE64_BYTES(size) > PASTED_BYTES_MAX ||
	    !buffer_append(text, bytes_of_string(prefix)) ||
	    !buffer_reserve(text, BASE64_BYTES(size)))
		return false;
	memcpy(whole, payload.data, payload.size);
	memcpy(whole + payload.size, &sum, sizeof(sum));
	text->size +=
		base64_encode((char *)buffer_end(text), bytes_of(whole, size), BASE64_STANDARD);
	explicit_bzero(whole, size);
	return true;
}

static bool take_payload(void *context, struct bytes letters)
{
	struct pasted_payload *payload = context;
	size_t count;
	uint32_t sum;

	if (letters.size > sizeof(payload->data) ||
	    !base64_decode(payload->data, letters, BASE64_STANDARD, &count) || count <= sizeof(sum))
		return false;
	payload->size = count - sizeof(sum);
	memcpy(&sum, payload->data + payload->size, sizeof(sum));
	return sum == crc32c(0, bytes_of(payload->data, payload->size));
}

enum pasted pasted_decode(struct bytes text, const char *prefix, struct pasted_payload *ret_payload)
{
	return pasted_find(text, prefix, take_payload, ret_payload);
}
