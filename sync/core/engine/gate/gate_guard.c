/* SPDX-License-Identifier: Apache-2.0 */
/* gate_guard.c - holds the deletion of a namespace or definition, and of its contents, and the
 * return of a deleted owner. */
#include "sync/core/engine/gate/gate.h"

#include "shim/base/grow.h"
#include "shim/base/slice.h"
#include "sync/core/engine/gate/contents.h"
#include "sync/core/ledger/definition.h"
#include "sync/core/ledger/former_owners.h"

#include <stdio.h>

#define WHY_BYTES 1024

static enum err guard(struct merge *merge, const struct passing *passing, struct held_record *held)
{
	const struct guarded_key *guarded = gate_find_guarded(merge->gating, passing->entry->key);
	char why[WHY_BYTES];

	if (!guarded)
		return ERR_OK;
	held->cause = HELD_GUARDED;
	snprintf(why, sizeof(why),
		 "deleting this object also deletes the objects that it contains (%lld): %.*s%s",
		 (long long)guarded->inside, (int)guarded->examples.size,
		 (const char *)guarded->examples.data,
		 guarded->inside > CONTENTS_EXAMPLES ? ", ..." : "");
	return arena_copy(&merge->arena, bytes_of_string(why), &held->why)
		       ? ERR_OK
		       : fault(ERR_NOMEM, "a reason");
}

enum err gate_parent_key(const struct rules *rules, const struct rules_key *key, bool definition,
			 struct arena *arena, struct bytes *ret_key)
{
	const struct bytes parts[] = {rules_registry(rules), BYTES_LITERAL("namespaces/"),
				      key->namespace};

	if (definition)
		return definition_key(rules, key, arena, ret_key);
	*ret_key = bytes_of(NULL, 0);
	if (key->namespace.size && !join_in_arena(arena, parts, 3, ret_key))
		return fault(ERR_NOMEM, "a key");
	return ERR_OK;
}

/* The deletion of an object is held while the deletion of its namespace or definition is held. */
static enum err hold_with_parent(struct merge *merge, const struct passing *passing,
				 struct held_record *held)
{
	struct stamper *stamper = merge->engine->stamper;
	struct rules_key key = scope_key(merge->engine->stamper->scope, passing->entry->key);
	struct held_record other;
	struct bytes parent = {0};
	enum err e = ERR_OK;

	if (!stamper->has_held)
		return ERR_OK;
	for (int definition = 0; !e && !held->why.size && definition < 2; definition++) {
		e = gate_parent_key(stamper->scope->view.rules, &key, definition, &merge->arena,
				    &parent);
		if (e || !parent.size || bytes_equal(parent, passing->entry->key))
			continue;
		e = held_record_get(stamper, merge->apply, parent, &other);
		if (e || other.cause != HELD_GUARDED)
			continue;
		held->cause = HELD_GUARDED;
		held->with = parent;
		held->why = BYTES_LITERAL("the deletion of its namespace or "
					  "CustomResourceDefinition is pending approval");
	}
	return e;
}

/* A deletionTimestamp in an encrypted value is invisible, so any new ciphertext may have one. */
enum err gate_check_guards(struct merge *merge, const struct passing *passing,
			   enum deletion_step step, struct held_record *held)
{
	struct bytes value = passing->visible->value;
	bool may_delete =
		step != DELETION_NONE || (passing->row->live && slice_skip(&value, "k8s:enc:"));
	enum err e = effect_is_deletion(step) ? guard(merge, passing, held) : ERR_OK;

	return e || held->why.size || !may_delete ? e : hold_with_parent(merge, passing, held);
}

enum err gate_check_return(struct merge *merge, const struct passing *passing,
			   enum deletion_step step, struct held_record *held)
{
	bool is_former;
	enum err e;

	if (merge->engine->config.ledger.is_hub || !passing->visible->present ||
	    (passing->row->live && step != DELETION_REPLACES))
		return ERR_OK;
	e = former_owners_has(merge->apply, passing->visible->uid, &is_former);
	if (is_former) {
		held->cause = HELD_AFTER_CUT;
		held->why = FORMER_OWNER_WHY;
	}
	return e;
}

/* If both objects are in one state, they were created concurrently, and nobody has deleted one. */
enum err gate_find_deletion(struct merge *merge, const struct passing *passing,
			    enum deletion_step *ret_step)
{
	struct lifecycle old;
	bool is_conflict;
	enum err e = effect_find_deletion(key_shown(passing->row), visible_shown(passing->visible),
					  &merge->arena, ret_step);

	if (e || *ret_step != DELETION_REPLACES ||
	    !gate_find_guarded(merge->gating, passing->entry->key))
		return e;
	e = lifecycle_read(passing->row->kv.value, &merge->arena, &old);
	if (e || old.is_terminating || !old.uid.size || !passing->visible->uid.size)
		return e;
	is_conflict = state_has_uid(passing->merged, old.uid) ||
		      (state_has_uid(passing->old, old.uid) &&
		       state_has_uid(passing->old, passing->visible->uid));
	if (!is_conflict)
		*ret_step = DELETION_BEGINS;
	return ERR_OK;
}
