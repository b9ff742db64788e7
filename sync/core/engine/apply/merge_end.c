/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/apply/merge_end.h"

#include "sync/core/engine/apply/decide.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/ledger/deleted_namespaces.h"
#include "sync/core/ledger/spec_base.h"

/* A namespace whose return is held has a state, although clients do not see it. */
static enum err is_gone(struct merge *merge, const struct rules_key *key, bool *ret_is)
{
	struct apply_row row;
	struct row_meta meta;
	struct bytes namespace;
	enum err e = gate_parent_key(merge->engine->config.ledger.rules, key, false, &merge->arena,
				     &namespace);

	if (!e)
		e = space_get(merge->apply, namespace, &row);
	if (!e)
		e = row_meta_decode(row.meta, &merge->arena, &meta);
	if (!e)
		*ret_is = !row.live && !meta.state.size;
	return e;
}

static enum err delete_if_new(struct merge *merge, struct open_key *open)
{
	enum err e = key_read_state(open, NULL);

	if (e || !open->row.live || open->row.kv.create_revision < merge->first ||
	    !open->state.count ||
	    memcmp(&open->state.births->dot.actor.site, &merge->peer.site, SITE_BYTES) != 0)
		return e;
	e = space_note(open->apply, open->key);
	return e ? e : decide_value(merge->engine, open, (struct shown){.present = false});
}

static enum err check_key(struct merge *merge, struct bytes deleted, struct bytes key)
{
	struct rules_key parts = scope_key(merge->engine->stamper->scope, key);
	struct open_key open;
	bool is_dead = false;
	enum err e;

	if (!deleted_namespaces_has(deleted, parts.namespace))
		return ERR_OK;
	arena_reset(&merge->arena);
	e = is_gone(merge, &parts, &is_dead);
	if (e || !is_dead)
		return e;
	e = key_open(merge->engine->stamper, merge->apply, key, &open);
	if (!e)
		e = delete_if_new(merge, &open);
	key_close(&open);
	return e;
}

static enum err end_at_site(struct merge *merge, bool is_complete)
{
	struct stamper *stamper = merge->engine->stamper;
	struct actor self = identity_self(stamper->identity);
	struct bytes deleted;
	enum err e;

	if (!merge->from_hub || merge->group != GROUP_CORE || stamper->config.is_hub)
		return ERR_OK;
	e = deleted_namespaces_get(merge->apply, &deleted);
	for (size_t i = 0; !e && deleted.size && i < merge->written_count; i++)
		e = check_key(merge, deleted, merge->written[i]);
	if (e || !is_complete)
		return e;
	e = deleted_namespaces_forget(merge->apply, deleted, vector_last(merge->sender, &self));
	return e ? e : spec_base_note_merge(stamper, merge->apply, &merge->peer, merge->sender);
}

enum err merge_end(struct merge *merge, bool is_complete)
{
	struct actor self = identity_self(merge->engine->stamper->identity);
	enum err e = reserve_charge(merge);

	if (is_complete && merge->group == GROUP_CORE)
		merge->peer_has = vector_last(merge->sender, &self);
	return e ? e : end_at_site(merge, is_complete);
}
