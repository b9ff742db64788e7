/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/reference.h"

#include "shim/base/crc32c.h"
#include "shim/base/slice.h"
#include "sync/core/reconcile/digest.h"

#include <inttypes.h>
#include <stdio.h>

#define MARK "\xffkedge-pieces-1 "
#define TEXT_BYTES 96
#define COUNT_MAX 65536 /* far more than the largest record needs */

struct reference reference_of(const struct site_head *head, const struct kv *record)
{
	const uint64_t numbers[] = {head->chance, record->key.size};
	const struct bytes parts[] = {bytes_of(numbers, sizeof(numbers)), record->key,
				      record->value};
	struct reference reference = {
		.count = (unsigned)((record->value.size + PIECE_BYTES_MAX - 1) / PIECE_BYTES_MAX),
		.crc = crc32c(0, record->value)};
	uint8_t digest[REFERENCE_ID_BYTES / 2];

	digest_of(parts, sizeof(parts) / sizeof(*parts), sizeof(digest), digest);
	slice_hex(digest, sizeof(digest), reference.id);
	return reference;
}

bool reference_encode(const struct reference *reference, struct arena *arena,
		      struct bytes *ret_text)
{
	char text[TEXT_BYTES];

	snprintf(text, sizeof(text), MARK "%s %u %08" PRIx32, reference->id, reference->count,
		 reference->crc);
	return arena_copy(arena, bytes_of_string(text), ret_text);
}

static bool as_string(struct bytes bytes, char text[TEXT_BYTES])
{
	if (bytes.size <= REFERENCE_ID_BYTES || bytes.size >= TEXT_BYTES)
		return false;
	memcpy(text, bytes.data, bytes.size);
	text[bytes.size] = 0;
	return true;
}

bool reference_decode(struct bytes value, struct reference *ret_reference)
{
	struct reference reference = {.count = 0};
	char text[TEXT_BYTES];

	if (!slice_skip(&value, MARK) || !as_string(value, text) ||
	    sscanf(text, "%32[0-9a-f] %5u %8" SCNx32, reference.id, &reference.count,
		   &reference.crc) != 3 ||
	    reference.count > COUNT_MAX)
		return false;
	*ret_reference = reference;
	return true;
}

bool reference_piece_name(const char *site, const struct reference *reference, unsigned index,
			  struct arena *arena, struct bytes *ret_name)
{
	char tail[TEXT_BYTES];

	snprintf(tail, sizeof(tail), "%s/%u", reference->id, index);
	return layout_key(site, LAYOUT_PIECES, bytes_of_string(tail), arena, ret_name);
}

bool reference_of_piece(struct bytes tail, struct reference *ret_reference)
{
	struct reference reference = {.count = 0};
	char text[TEXT_BYTES];

	if (!as_string(tail, text) ||
	    sscanf(text, "%32[0-9a-f]/%5u", reference.id, &reference.count) != 2 ||
	    reference.count >= COUNT_MAX)
		return false;
	reference.count++;
	*ret_reference = reference;
	return true;
}
