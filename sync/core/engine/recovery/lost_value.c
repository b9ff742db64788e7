/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/recovery/lost_value.h"

#include "sync/core/merge/behind.h"

/* Whether the peer has only objects that this server had deleted before it wrote the lost one. */
static bool has_only_deleted(struct merge *merge, struct bytes meta, const struct lost_value *lost)
{
	const struct state *theirs = lost->theirs;
	struct dot birth;

	if (!meta_first_birth(meta, &merge->arena, &birth) && theirs->count)
		return false;
	for (size_t i = 0; i < theirs->count; i++)
		if (dot_equal(&theirs->births[i].dot, &birth) ||
		    !vector_has(lost->seen, &theirs->births[i].dot))
			return false;
	return true;
}

/* The peer's vector proves nothing, because it may have adopted this server's vector without the
 * key.  For the same reason, a key that the peer lacks need not have been deleted. */
enum err lost_value_check(struct merge *merge, const struct lost_value *lost, bool *ret_stays)
{
	const struct engine *engine = merge->engine;
	const struct dot write = {
		identity_actor_at(engine->stamper->identity, lost->row->newest_revision),
		lost->row->newest_revision};
	bool has_other_peers = engine->config.ledger.is_hub && engine_has_controllers(engine) &&
			       engine->record_count > 1;
	struct vector dots = {0};
	struct row_meta meta;
	bool is_current;
	enum err e = row_meta_decode(lost->row->meta, &merge->arena, &meta);

	if (!e)
		e = state_add_dots(lost->theirs, &dots);
	is_current = !e && lost->theirs->count &&
		     (bytes_equal(meta.state, lost->entry->meta) || vector_has(&dots, &write));
	vector_fini(&dots);
	if (e)
		return e;
	/* An older version would replace the newer one at the other peers. */
	*ret_stays = !is_current && (has_other_peers || has_only_deleted(merge, meta.state, lost));
	merge->counts.private ++; /* The key explains why the state hashes differ. */
	if (*ret_stays || is_current)
		return ERR_OK;
	return merge_note(merge, NOTICE_MAY_BE_OLDER, lost->entry->key, bytes_of(NULL, 0));
}
