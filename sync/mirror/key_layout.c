/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/key_layout.h"

#include "shim/base/buffer.h"
#include "shim/base/slice.h"
#include "sync/core/limits.h"
#include "sync/core/wire.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <zstd.h>

#define FORMAT 1 /* of a key's record */
#define LEVEL 1 /* the compression level; low, because a commit waits for it */
#define COPY_BYTES_MAX PAGE_BYTES_MAX /* no larger value can come from a site */

/* --- the head --------------------------------------------------------------------------------- */

struct bytes head_encode(const struct site_head *head, char ret_text[LAYOUT_HEAD_BYTES + 1])
{
	snprintf(ret_text, LAYOUT_HEAD_BYTES + 1, "%" PRId64 " %016" PRIx64 " %s", head->number,
		 head->chance, head->leader);
	return bytes_of_string(ret_text);
}

bool head_decode(struct bytes text, struct site_head *ret_head)
{
	char copy[LAYOUT_HEAD_BYTES + 1];
	struct site_head head = {.number = 0};

	if (text.size > LAYOUT_HEAD_BYTES)
		return false;
	memcpy(copy, text.data, text.size);
	copy[text.size] = 0;
	if (sscanf(copy, "%" SCNd64 " %" SCNx64 " %63s", &head.number, &head.chance, head.leader) !=
		    3 ||
	    head.number < 0)
		return false;
	*ret_head = head;
	return true;
}

/* --- keys ------------------------------------------------------------------------------------- */

static const char *const parts[] = {
	[LAYOUT_HEAD] = "/head", [LAYOUT_KEYS] = "/k",		[LAYOUT_RECORDS] = "/r/",
	[LAYOUT_COPIES] = "/v1", [LAYOUT_OTHER_COPIES] = "/v2", [LAYOUT_GAPS] = "/g",
	[LAYOUT_PIECES] = "/p/",
};

bool layout_key(const char *site, enum layout_part part, struct bytes tail, struct arena *arena,
		struct bytes *ret_name)
{
	const struct bytes pieces[] = {BYTES_LITERAL(LAYOUT_STATES), bytes_of_string(site),
				       bytes_of_string(parts[part]), tail};

	return slice_join(arena, pieces, 4, ret_name);
}

struct bytes layout_head_key(const char *site, char ret_name[LAYOUT_HEAD_KEY_BYTES])
{
	snprintf(ret_name, LAYOUT_HEAD_KEY_BYTES, LAYOUT_STATES "%s%s", site, parts[LAYOUT_HEAD]);
	return bytes_of_string(ret_name);
}

bool layout_part_of(const char *site, struct bytes name, enum layout_part *ret_part,
		    struct bytes *ret_tail)
{
	if (!slice_skip(&name, LAYOUT_STATES) || !slice_skip(&name, site))
		return false;
	for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
		struct bytes tail = name;

		if (!slice_skip(&tail, parts[i]))
			continue;
		*ret_part = i;
		*ret_tail = tail;
		return true;
	}
	return false;
}

/* --- the sync state of a key ------------------------------------------------------------------ */

/* The encoded field `live` is 0 or 1.  For a value that is not in the record, it is LIVE_SEPARATE
 * plus an index into this table: no copy, or one of the two slots. */
static const enum layout_part copies[] = {LAYOUT_HEAD, LAYOUT_COPIES, LAYOUT_OTHER_COPIES};
#define LIVE_SEPARATE 2
#define LIVE_MAX (LIVE_SEPARATE + 2)

static uint64_t live_of(const struct key_record *record, bool is_separate)
{
	uint64_t live = LIVE_SEPARATE;

	if (!is_separate)
		return record->live;
	while (live < LIVE_MAX && copies[live - LIVE_SEPARATE] != record->copy)
		live++;
	return live;
}

static bool put_value(struct buffer *buffer, struct bytes value)
{
	size_t bound = ZSTD_compressBound(value.size), size;

	if (!wire_put_number(buffer, value.size) || !buffer_reserve(buffer, bound))
		return false;
	size = ZSTD_compress(buffer_end(buffer), bound, value.data, value.size, LEVEL);
	if (ZSTD_isError(size))
		return false;
	buffer->size += size;
	return true;
}

enum err key_record_encode(const struct key_record *record, struct arena *arena,
			   struct bytes *ret_bytes)
{
	struct buffer buffer = BUFFER_INIT(META_BYTES_MAX + VALUE_BYTES_MAX);
	bool is_separate = record->live && record->value.size > LAYOUT_COPY_BYTES_MAX;
	bool fits = wire_put_number(&buffer, FORMAT) &&
		    wire_put_number(&buffer, (uint64_t)record->mod_revision) &&
		    wire_put_number(&buffer, live_of(record, is_separate)) &&
		    wire_put_bytes(&buffer, record->meta);

	assert(!record->copy || record->copy == LAYOUT_COPIES ||
	       record->copy == LAYOUT_OTHER_COPIES);
	if (fits && record->live && !is_separate)
		fits = put_value(&buffer, record->value);
	fits = fits && arena_copy(arena, buffer_bytes(&buffer), ret_bytes);
	buffer_fini(&buffer);
	return fits ? ERR_OK : fault(ERR_NOMEM, "the sync record of a key");
}

static bool take_value(struct wire *wire, struct arena *arena, struct bytes *ret_value)
{
	uint64_t size;
	uint8_t *value;

	if (!wire_take_number(wire, COPY_BYTES_MAX, &size))
		return false;
	value = arena_alloc(arena, size + 1);
	if (!value || ZSTD_decompress(value, size, wire->at, wire_left(wire)) != size)
		return false;
	*ret_value = bytes_of(value, size);
	return true;
}

enum err key_record_decode(struct bytes bytes, struct arena *arena, struct key_record *ret_record)
{
	struct key_record record = {.live = false};
	struct wire wire = wire_of(bytes);
	uint64_t format, mod_revision, live;

	if (!wire_take_number(&wire, FORMAT, &format) || format != FORMAT ||
	    !wire_take_number(&wire, INT64_MAX, &mod_revision) ||
	    !wire_take_number(&wire, LIVE_MAX, &live) ||
	    !wire_take_bytes(&wire, wire_left(&wire), &record.meta) ||
	    (live == 1 ? !take_value(&wire, arena, &record.value) : wire_left(&wire) != 0))
		return fault(ERR_DAMAGED, "cannot decode the sync record of a key in etcd");
	record.mod_revision = (int64_t)mod_revision;
	record.live = live != 0;
	record.is_separate = live >= LIVE_SEPARATE;
	record.copy = record.is_separate ? copies[live - LIVE_SEPARATE] : 0;
	*ret_record = record;
	return ERR_OK;
}

enum err key_copy_encode(struct bytes value, struct arena *arena, struct bytes *ret_bytes)
{
	struct buffer buffer = BUFFER_INIT(2 * COPY_BYTES_MAX);
	bool fits;

	if (value.size > COPY_BYTES_MAX) /* No hub could decode the copy. */
		return ERR_REQUEST_TOO_LARGE;
	fits = put_value(&buffer, value) && arena_copy(arena, buffer_bytes(&buffer), ret_bytes);
	buffer_fini(&buffer);
	return fits ? ERR_OK : fault(ERR_NOMEM, "the copy of a value");
}

enum err key_copy_decode(struct bytes bytes, struct arena *arena, struct bytes *ret_value)
{
	struct wire wire = wire_of(bytes);

	return take_value(&wire, arena, ret_value)
		       ? ERR_OK
		       : fault(ERR_DAMAGED, "cannot decode the copy of a value in etcd");
}
