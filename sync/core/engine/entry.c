/* SPDX-License-Identifier: Apache-2.0 */
/* entry.c - a key's state on its way out of the log. */
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/key.h"
#include "sync/core/ledger/unsendable.h"

#include <stdlib.h>

/* A claim that nobody knows any more is covered by the site's vector. */
static void keep_known(const struct claims *claims, struct row_meta *meta)
{
	size_t kept = 0;

	for (size_t i = 0; i < meta->claim_count; i++)
		if (claims_find(claims, meta->claims[i]))
			meta->claims[kept++] = meta->claims[i];
	meta->claim_count = kept;
}

/* Replaces a value that was set aside (unsendable.h) by the effective value of the key's state. */
static enum err leave_out_value(const struct engine *engine, struct apply_row *row,
				struct arena *arena)
{
	struct row_meta meta;
	struct state state;
	struct visible visible;
	struct shown shown;
	enum err e = key_decode(engine->stamper, row, arena, &meta, &state);

	if (!e)
		e = key_visible(engine->stamper, row->kv.key, &state, arena, &visible);
	if (e || !visible.present)
		return e;
	shown = visible_shown(&visible);
	row->kv.value = visible.value;
	e = meta_encode(&state, &shown, arena, &meta.state);
	return e ? e : row_meta_encode(&meta, arena, &row->meta);
}

enum err entry_make(const struct engine *engine, const struct claims *claims,
		    const struct apply_row *row, struct arena *arena, struct entry *ret_entry)
{
	struct apply_row told = *row;
	struct row_meta meta;
	struct state state;
	bool live = row->live;
	enum err e = overlaid_lift_row(engine->stamper, row->kv.key, &told, arena);

	if (row->is_lost) /* A full resync takes the place of the window (lost_value.h). */
		return ERR_COMPACTED;
	if (!e && told.meta.size && told.kv.value.size > ROW_BYTES_MAX)
		e = leave_out_value(engine, &told, arena);
	if (!e)
		e = row_meta_decode(told.meta, arena, &meta);
	/* Held: it was deleted, and clients still see it. */
	if (!e && !meta.state.size && told.meta.size)
		live = false;
	/* A row from before sync was on gets the meta of the one write that it is. */
	if (!e && !meta.state.size && live) {
		e = key_decode(engine->stamper, &told, arena, &meta, &state);
		if (!e)
			e = meta_encode(&state, &(struct shown){true, told.kv.value, NULL}, arena,
					&meta.state);
	}
	if (e)
		return e;
	keep_known(claims, &meta);
	*ret_entry = (struct entry){
		.key = row->kv.key,
		.live = live,
		.meta = meta.state,
		.value = live ? told.kv.value : bytes_of(NULL, 0),
		.value_digest = live ? value_digest(told.kv.value) : 0,
		.claims = meta.claims,
		.claim_count = meta.claim_count,
		.revision = row->newest_revision,
	};
	return ERR_OK;
}

enum err entry_claims(const struct claims *known, const struct entry *entries, size_t count,
		      struct arena *arena, struct claim **ret_claims, size_t *ret_count)
{
	struct claim *claims = arena_calloc(arena, CLAIMS_MAX, sizeof(*claims));
	size_t found = 0;
	enum err e = ERR_OK;

	if (!claims)
		return fault(ERR_NOMEM, "claims of a message");
	for (size_t i = 0; !e && i < count; i++) {
		for (size_t j = 0; !e && j < entries[i].claim_count; j++) {
			uint64_t id = entries[i].claims[j];
			const struct claim *claim = claims_find(known, id);

			if (!claim || claim_find(claims, found, id))
				continue;
			claims[found].id = id;
			e = vector_copy(&claim->vector, &claims[found].vector);
			found += !e;
		}
	}
	*ret_claims = claims;
	*ret_count = found;
	return e;
}

static int compare_ids(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return x < y ? -1 : x > y;
}

static bool put_claims(const struct claims *counted, struct row_meta *meta, struct buffer *buffer)
{
	keep_known(counted, meta);
	if (!meta->claim_count)
		return true;
	qsort(meta->claims, meta->claim_count, sizeof(*meta->claims), compare_ids);
	return buffer_append(buffer,
			     bytes_of(meta->claims, meta->claim_count * sizeof(*meta->claims)));
}

enum err entry_hash(const struct engine *engine, const struct claims *counted,
		    const struct apply_row *row, struct arena *arena, struct state_hash *ret_hash)
{
	struct buffer canonical = BUFFER_INIT(META_BYTES_MAX);
	struct row_meta meta;
	struct state state;
	enum err e = key_decode(engine->stamper, row, arena, &meta, &state);

	if (!e &&
	    !(state_put_canonical(&state, &canonical) && put_claims(counted, &meta, &canonical)))
		e = fault(ERR_NOMEM, "the form of a state");
	if (!e)
		*ret_hash = state_hash_of(row->kv.key, buffer_bytes(&canonical));
	buffer_fini(&canonical);
	return e;
}
