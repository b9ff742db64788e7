/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/cover.h"

#include "sync/engine/gate.h"
#include "sync/engine/pass.h"
#include "sync/ledger/held_record.h"
#include "sync/ledger/siblings.h"

enum err cover_put(struct space_apply *apply, const struct cover *cover)
{
	struct buffer buffer = BUFFER_INIT(2 * COVER_BYTES_MAX + 16);
	uint64_t flags = cover->phase == COVER_SWEEPS ? COVER_FLAG_SWEEPS : 0;
	bool fits;

	for (int group = 0; group < GROUPS; group++)
		flags |= (uint64_t)cover->is_stale[group] << group;
	fits = wire_put_number(&buffer, flags) &&
	       wire_put_bytes(&buffer, bytes_of_string(cover->now)) &&
	       wire_put_bytes(&buffer, bytes_of_string(cover->before));
	return record_put(apply, record_named("cover"), &buffer, fits);
}

/* What the host wants may change meanwhile, and is not looked at. */
enum err cover_put_compared(const struct engine *engine, struct space_apply *apply,
			    enum group group)
{
	const struct cover *cover = &engine->cover;
	struct cover after = {.phase = cover->phase};

	if (!cover->is_stale[group])
		return ERR_OK;
	memcpy(after.now, cover->now, sizeof(after.now));
	memcpy(after.before, cover->before, sizeof(after.before));
	memcpy(after.is_stale, cover->is_stale, sizeof(after.is_stale));
	after.is_stale[group] = false;
	return cover_put(apply, &after);
}

/* --- keys that go, and keys that begin to travel ---------------------------------------------- */

static enum err let_go(struct engine *engine, struct space_apply *apply, struct bytes key,
		       const struct apply_row *row)
{
	struct shown shown = {row->live, row->kv.value, NULL};
	const struct space_row deletion = {.kv.key = key, .is_deleted = true, .is_visible = true};
	const struct state nothing = {0};
	struct stamper *stamper = engine->stamper;
	struct row_meta meta;
	struct state state;
	struct siblings_change gone = {.key = key, .before = &state, .after = &nothing};
	struct arena arena;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = key_decode(stamper, row->meta, row->newest_revision, &shown, &arena, &meta, &state);
	if (!e)
		e = held_record_drop(stamper, apply, key);
	if (!e)
		e = siblings_note(stamper, apply, &gone, &arena);
	if (!e)
		e = space_next_revision(apply);
	if (!e)
		e = stamper_reserve(stamper, space_revision(apply));
	arena_fini(&arena);
	return e ? e : space_write(apply, &deletion);
}

enum err cover_run_key(struct pass *pass, struct space_apply *apply, struct bytes key)
{
	struct engine *engine = pass->engine;
	struct apply_row row;
	enum err e = space_get(apply, key, &row);

	if (e || !row.live)
		return e;
	if (!scope_covers(engine->stamper->scope, key))
		return row.meta.size ? let_go(engine, apply, key, &row) : ERR_OK;
	return stamper_begins(engine->stamper, key, row.meta) ? show_key(engine, apply, key, false)
							      : ERR_OK;
}
