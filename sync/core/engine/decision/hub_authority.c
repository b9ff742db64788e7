/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/decision/hub_authority.h"

#include "shim/base/grow.h"
#include "shim/base/slice.h"
#include "sync/core/engine/gate/contents.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/rules/gates.h"

/* These texts are stored, and must not be reworded. */
#define GATED BYTES_LITERAL("; a gate or another check of the site also holds the change")
#define UNGATED BYTES_LITERAL("; on-reconnect does not hold the change")

static bool ends_with(struct bytes text, struct bytes end)
{
	return text.size >= end.size &&
	       !memcmp(text.data + text.size - end.size, end.data, end.size);
}

static enum err append(struct held_record *held, struct bytes note, struct arena *arena)
{
	return join_in_arena(arena, (struct bytes[]){held->why, note}, 2, &held->why)
		       ? ERR_OK
		       : fault(ERR_NOMEM, "a reason");
}

enum err hub_authority_note_gated(struct held_record *held, struct arena *arena)
{
	if (ends_with(held->why, UNGATED))
		held->why.size -= UNGATED.size;
	return ends_with(held->why, GATED) ? ERR_OK : append(held, GATED, arena);
}

enum err hub_authority_note_ungated(const struct gates *gates, struct held_record *held,
				    struct arena *arena)
{
	return gates->on_reconnect == RECONNECT_AUTO ? ERR_OK : append(held, UNGATED, arena);
}

/* A record without either note is older than the gate, or than this release. */
bool hub_authority_is_gated(const struct gates *gates, const struct held_record *held)
{
	return gates->on_reconnect == RECONNECT_AUTO ? ends_with(held->why, GATED)
						     : !ends_with(held->why, UNGATED);
}

static bool has_stated_limit(const struct gates *gates, const struct rules_key *key,
			     const struct held_record *held)
{
	bool is_cluster_scoped = !key->namespace.size || slice_is(key->resource, "namespaces");

	return (gates->states_deletes && held->cause == HELD_BREAKER) ||
	       (gates->states_cluster_deletes && gates->cluster_deletes && is_cluster_scoped) ||
	       (gates->states_last_node && gates->holds_last_node &&
		slice_is(key->resource, "minions"));
}

bool hub_authority_covers(const struct engine *engine, struct bytes key,
			  const struct held_record *held)
{
	const struct ledger_config *config = &engine->config.ledger;
	const struct gates *gates = config->gates;
	const struct rule *guard;
	struct rules_key parts;

	if (!gates || !hub_authority_has_cause(held) || hub_authority_is_gated(gates, held))
		return false;
	parts = scope_key(engine->stamper->scope, key);
	guard = rules_find(config->rules, held->with.size ? held->with : key);
	return gates_allow(gates, &parts) && !has_stated_limit(gates, &parts, held) &&
	       !(guard->guarded && guard->is_guard_stated) &&
	       (gates->secrets == SECRETS_SYNC || !slice_is(parts.resource, "secrets"));
}

static enum err count_secrets(struct engine *engine, struct bytes namespace, struct arena *arena,
			      int64_t *ret_count)
{
	const struct bytes parts[] = {rules_registry(engine->config.ledger.rules),
				      BYTES_LITERAL("secrets/"), namespace, BYTES_LITERAL("/")};
	struct bytes prefix;

	if (!join_in_arena(arena, parts, 4, &prefix))
		return fault(ERR_NOMEM, "a key prefix");
	return gate_count_folder(engine, prefix, arena, ret_count);
}

/* The definition widgets.example.com has the resource example.com/widgets. */
static enum err find_resource(struct bytes name, struct arena *arena, struct bytes *ret_resource)
{
	struct bytes plural = slice_cut(&name, '.');

	return join_in_arena(arena, (struct bytes[]){name, BYTES_LITERAL("/"), plural}, 3,
			     ret_resource)
		       ? ERR_OK
		       : fault(ERR_NOMEM, "the name of a resource");
}

enum err hub_authority_covers_contents(struct engine *engine, struct bytes key, struct arena *arena,
				       bool *ret_covers)
{
	const struct gates *gates = engine->config.ledger.gates;
	struct rules_key parts = scope_key(engine->stamper->scope, key);
	struct rules_key contents = {.namespace = parts.namespace};
	struct container_contents objects = {.arena = arena};
	int64_t secrets = 0;
	enum err e = ERR_OK;

	if (!contents.namespace.size)
		e = find_resource(parts.name, arena, &contents.resource);
	else if (gates->secrets != SECRETS_SYNC)
		e = count_secrets(engine, contents.namespace, arena, &secrets);
	if (!e && gates->states_deletes)
		e = contents_count(engine, key, &objects);
	if (!e)
		*ret_covers = !secrets && objects.count <= gates->breaker_deletes &&
			      gates_allow_all(gates, &contents);
	return e;
}
