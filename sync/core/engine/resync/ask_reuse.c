/* SPDX-License-Identifier: Apache-2.0 */
/* ask_reuse.c - a full resync reuses what an interrupted one has staged.
 *
 * In the list of keys that this server compares with its peer, each staged state takes the place of
 * the local one.  The comparison then finds the staged states that are outdated, and confirms all
 * others.  The peer needs to know nothing about this. */
#include "shim/base/grow.h"
#include "sync/core/engine/resync/asking.h"

#include <stdlib.h>

struct reused_key {
	struct bytes key;
	bool exists;
	struct state_hash hash;
};

enum err asking_overlap(struct asking *asking, struct bytes key, struct arena *scratch,
			uint64_t *ret_overlap)
{
	struct apply_row row;
	enum err e = snapshot_key(asking->mine, key, scratch, &row);

	return e ? e : stage_overlap(asking->engine, &row, &asking->theirs, scratch, ret_overlap);
}

static enum err hash_of(const struct entry *entry, struct arena *scratch,
			struct state_hash *ret_hash)
{
	struct buffer canonical = BUFFER_INIT(META_BYTES_MAX);
	struct state state;
	enum err e = stage_state(entry, scratch, &state);

	if (!e && !state_put_canonical(&state, &canonical))
		e = fault(ERR_NOMEM, "the hash of a staged key");
	if (!e)
		*ret_hash = state_hash_of(entry->key, buffer_bytes(&canonical));
	buffer_fini(&canonical);
	return e;
}

/* An equal state is not enough if the peer has received local writes of the key since.  The peer
 * may have moved them to its journal or made the key private, and only a new entry says so. */
static enum err add_key(void *context, const struct staged_key *staged, struct arena *scratch)
{
	struct asking *asking = context;
	struct stage_reuse *reused = &asking->reuse;
	const struct entry *entry = &staged->entry;
	struct reused_key key = {.exists = entry->meta.size > 0};
	uint64_t overlap = 0;
	enum err e = asking_overlap(asking, entry->key, scratch, &overlap);

	if (!e && overlap != staged->overlap)
		e = asking_want(asking, entry->key);
	if (!e && !key.exists)
		e = early_merge_add(asking, entry->key);
	if (!e)
		e = hash_of(entry, scratch, &key.hash);
	if (e)
		return e;
	if (!arena_copy(&asking->mine->arena, entry->key, &key.key) ||
	    (reused->count == reused->capacity &&
	     !grow_on_heap(&reused->list, &reused->capacity, 256, sizeof(key))))
		return fault(ERR_NOMEM, "%zu staged keys", reused->count + 1);
	reused->list[reused->count++] = key;
	asking->staged_bytes += entry_live_bytes(entry);
	asking->record_bytes += reserve_staged_bytes(asking->engine, entry);
	return ERR_OK;
}

static int compare_keys(const void *a, const void *b)
{
	return bytes_compare(((const struct reused_key *)a)->key,
			     ((const struct reused_key *)b)->key);
}

static enum err copy_range(const struct sequence *from, size_t begin, size_t end,
			   struct sequence *to)
{
	enum err e = ERR_OK;

	for (size_t i = begin; !e && i < end; i++)
		e = sequence_add(to, from->keys[i], sequence_sum(from, i, i + 1));
	return e;
}

static enum err substitute(struct sequence *local, struct stage_reuse *reused)
{
	struct sequence result = {0};
	size_t next = 0;
	enum err e = ERR_OK;

	/* The records of very long keys are not in the order of those keys. */
	qsort(reused->list, reused->count, sizeof(*reused->list), compare_keys);
	for (size_t i = 0; !e && i < reused->count; i++) {
		const struct reused_key *key = &reused->list[i];
		size_t at = sequence_find(local, key->key);

		e = copy_range(local, next, at, &result);
		next = at + (at < local->count && bytes_equal(local->keys[at], key->key));
		if (!e && key->exists)
			e = sequence_add(&result, key->key, key->hash);
	}
	if (!e)
		e = copy_range(local, next, local->count, &result);
	sequence_fini(local);
	*local = result;
	return e;
}

enum err asking_reuse(struct asking *asking, struct scan_slice *slice)
{
	struct stage_reuse *reused = &asking->reuse;
	enum err e = stage_scan(&asking->stage, &reused->cursor, slice, add_key, asking);

	if (e || !reused->cursor.is_done)
		return e;
	if (reused->count && !mistake(&asking->engine->config.ledger, MISTAKE_STALE_STAGE)) {
		asking->is_doubted = false; /* A staged key need not differ from the local one. */
		e = substitute(&asking->mine->sequence, reused);
	}
	asking->lacks_room =
		reused->count &&
		(!stage_fits(&asking->stage, asking->staged_bytes + PAGE_BYTES_MAX) ||
		 !reserve_stage_fits(asking->engine, asking->record_bytes, PAGE_BYTES_MAX));
	return e;
}

enum err asking_want_staged(struct asking *asking)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < asking->reuse.count; i++)
		e = asking_want(asking, asking->reuse.list[i].key);
	return e;
}
