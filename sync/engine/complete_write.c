/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/merge.h"
#include "sync/room.h"

enum err complete_is_ours(const struct engine *engine, struct bytes key, const struct state *merged,
			  struct arena *arena, bool *ret_is)
{
	struct actor self = identity_self(engine->stamper->identity);
	struct key_policy policy;
	struct site home;
	bool known = false;
	enum err e;

	scope_policy(engine->stamper->scope, key, &policy);
	e = rules_home(&policy.subject, merged, arena, &known, &home);
	*ret_is = known ? !memcmp(&home, &self.site, sizeof(home))
			: engine->config.ledger.is_hub || !engine->stamper->scope->site_count;
	return e;
}

enum err complete_note(struct space_apply *apply, const struct due *due, struct arena *arena)
{
	const struct bytes parts[] = {bytes_of(&due->revision, sizeof(due->revision)), due->key};
	struct bytes value;

	if (!room_join(arena, parts, 2, &value))
		return fault(ERR_NOMEM, "the record of a key whose deletion is due");
	return space_set_state(apply, record_of_key(RECORD_DUE, due->key), value);
}

enum err complete_note_shown(struct engine *engine, struct space_apply *apply, struct bytes key,
			     const struct state *state, struct arena *arena)
{
	const struct due due = {.key = key, .revision = space_revision(apply)};
	bool is_ours;
	enum err e = complete_is_ours(engine, key, state, arena, &is_ours);

	if (e || !is_ours)
		return e;
	atomic_store(&engine->stamper->has_due, true);
	return complete_note(apply, &due, arena);
}
