/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/unacked.h"

#include "sync/core/reconcile/digest.h"

#include <assert.h>

#define UNACKED_PREFIX "unacked/"
#define UNACKED_END "unacked0"
#define SLOT_OF_ALL (-1)

struct unacked_delete {
	int64_t revision; /* 0: there is no record */
	uint64_t digest;  /* 0: any key */
};

static struct record_name name_of(int32_t slot)
{
	struct record_name name = record_named(UNACKED_PREFIX);

	if (slot != SLOT_OF_ALL) {
		name.data[name.size++] = (uint8_t)(slot >> 8);
		name.data[name.size++] = (uint8_t)slot;
	}
	return name;
}

static int32_t slot_of(struct bytes key, uint64_t *ret_digest)
{
	uint8_t digest[2 + sizeof(*ret_digest)];

	digest_of(&key, 1, sizeof(digest), digest);
	memcpy(ret_digest, digest + 2, sizeof(*ret_digest));
	return digest[0] << 8 | digest[1];
}

/* A record that cannot be decoded stands for any key and is never obsolete, which deletes nothing
 * at a site. */
static struct unacked_delete decode(struct bytes value)
{
	struct unacked_delete noted = {.revision = INT64_MAX};

	if (value.size == sizeof(noted))
		memcpy(&noted, value.data, sizeof(noted));
	return noted;
}

static enum err get(struct space_apply *apply, int32_t slot, struct unacked_delete *ret_noted)
{
	struct bytes value;
	bool found;
	enum err e = space_get_state(apply, name_of(slot), &found, &value);

	if (!e)
		*ret_noted = found ? decode(value) : (struct unacked_delete){.revision = 0};
	return e;
}

static enum err put(struct space_apply *apply, int32_t slot, struct unacked_delete noted)
{
	assert(slot >= SLOT_OF_ALL && slot <= UINT16_MAX);
	return space_set_state(apply, name_of(slot), bytes_of(&noted, sizeof(noted)));
}

enum err unacked_put(struct space_apply *apply, struct bytes key, int64_t revision)
{
	struct unacked_delete old, new = {.revision = revision};
	int32_t slot = slot_of(key, &new.digest);
	enum err e = get(apply, slot, &old);

	assert(revision > 0); /* 0 would mean that there is no record. */
	if (e)
		return e;
	if (old.revision && old.digest != new.digest)
		new.digest = 0;
	return put(apply, slot, new);
}

enum err unacked_put_all(struct space_apply *apply, int64_t revision)
{
	return put(apply, SLOT_OF_ALL, (struct unacked_delete){.revision = revision});
}

enum err unacked_has(struct space_apply *apply, struct bytes key, int64_t acked, bool *ret_has)
{
	struct unacked_delete all, one;
	uint64_t digest;
	enum err e = get(apply, SLOT_OF_ALL, &all);

	if (!e)
		e = get(apply, slot_of(key, &digest), &one);
	if (!e)
		*ret_has = all.revision > acked ||
			   (one.revision > acked && (!one.digest || one.digest == digest));
	return e;
}

static bool add_if_obsolete(void *context, struct bytes name, struct bytes value)
{
	const size_t at = sizeof(UNACKED_PREFIX) - 1;
	struct unacked_batch *batch = context;

	assert(batch->count < UNACKED_BATCH_MAX);
	if (decode(value).revision <= batch->acked)
		batch->slots[batch->count++] =
			name.size == at + 2 ? name.data[at] << 8 | name.data[at + 1] : SLOT_OF_ALL;
	return batch->count < UNACKED_BATCH_MAX;
}

enum err unacked_find_obsolete(struct space_reader *reader, struct unacked_batch *batch)
{
	batch->count = 0;
	return space_state_scan(reader, record_named(UNACKED_PREFIX), record_named(UNACKED_END),
				add_if_obsolete, batch);
}

enum err unacked_drop(struct space_apply *apply, const struct unacked_batch *batch)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < batch->count; i++) {
		struct unacked_delete noted;

		e = get(apply, batch->slots[i], &noted);
		if (!e && noted.revision && noted.revision <= batch->acked)
			e = space_delete_state(apply, name_of(batch->slots[i]));
	}
	return e;
}
