/* SPDX-License-Identifier: Apache-2.0 */
/* entry.c - a key's state on its way out of the log. */
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/key.h"
#include "sync/core/ledger/unsendable.h"

#include <stdlib.h>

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

enum err entry_make(const struct engine *engine, const struct apply_row *row, struct arena *arena,
		    struct entry *ret_entry)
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
	*ret_entry = (struct entry){
		.key = row->kv.key,
		.live = live,
		.meta = meta.state,
		.value = live ? told.kv.value : bytes_of(NULL, 0),
		.value_digest = live ? value_digest(told.kv.value) : 0,
		.revision = row->newest_revision,
	};
	return ERR_OK;
}

enum err entry_hash(const struct engine *engine, const struct apply_row *row, struct arena *arena,
		    struct state_hash *ret_hash)
{
	struct buffer canonical = BUFFER_INIT(META_BYTES_MAX);
	struct row_meta meta;
	struct state state;
	enum err e = key_decode(engine->stamper, row, arena, &meta, &state);

	if (!e && !state_put_canonical(&state, &canonical))
		e = fault(ERR_NOMEM, "the form of a state");
	if (!e)
		*ret_hash = state_hash_of(row->kv.key, buffer_bytes(&canonical));
	buffer_fini(&canonical);
	return e;
}
