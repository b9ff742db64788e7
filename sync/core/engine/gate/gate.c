/* SPDX-License-Identifier: Apache-2.0 */
/* gate.c - what the gate must know of other keys before a merge runs: the writer sees one
 * key at a time, and counting takes a reader.
 *
 * Counting is asked of the index, and only where something may depend on it: a namespace or a
 * definition that is here and of which the message speaks. */
#include "sync/core/engine/gate/gate.h"

#include "shim/base/grow.h"
#include "shim/base/slice.h"
#include "sync/core/engine/gate/contents.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/engine/trial/spent_budget.h"
#include "sync/core/rules/gates.h"
#include "sync/core/rules/site_secrets.h"

#include <stdlib.h>

struct preparing {
	struct gating *gating;
	struct engine *engine;
	struct arena *arena;
};

/* A compaction can pass the revision between the two calls. */
enum err gate_read_row(struct engine *engine, struct bytes key, struct arena *arena,
		       struct apply_row *ret_row)
{
	int64_t revision;
	enum err e;

	do {
		revision = store_settled(engine->store);
		e = space_key_at(&engine->reader, key, revision, arena, ret_row);
	} while (e == ERR_COMPACTED && revision < store_settled(engine->store));
	return e;
}

/* --- counting --------------------------------------------------------------------------------- */

enum err gate_count_folder(struct engine *engine, struct bytes folder, struct arena *arena,
			   int64_t *ret_count)
{
	uint8_t *end = arena_alloc(arena, folder.size + 1);

	if (!end)
		return fault(ERR_NOMEM, "the end of a range");
	memcpy(end, folder.data, folder.size);
	end[folder.size - 1]++;
	return space_count(&engine->reader, folder, bytes_of(end, folder.size), arena, ret_count);
}

enum err gate_next_resource(struct engine *engine, struct bytes *from, struct arena *arena,
			    struct rules_subject *ret_subject, bool *ret_found)
{
	const struct rules_view *view = &engine->stamper->scope->view;
	struct bytes registry = rules_registry(view->rules), key = {0};
	enum err e = space_find(&engine->reader, *from, BYTES_LITERAL("0"), arena, &key);
	bool fits;

	*ret_found =
		!e && key.size > registry.size && !memcmp(key.data, registry.data, registry.size);
	if (!*ret_found)
		return e;
	rules_subject_of(view, key, ret_subject);
	fits = slice_join(arena,
			  (struct bytes[]){registry, ret_subject->key.resource, BYTES_LITERAL("0")},
			  3, from);
	if (fits && bytes_compare(*from, key) <= 0)
		fits = slice_join(arena, (struct bytes[]){key, BYTES_LITERAL("\0")}, 2, from);
	return fits ? ERR_OK : fault(ERR_NOMEM, "a key");
}

/* --- what takes others along ------------------------------------------------------------------ */

static enum err look_at_guarded(struct preparing *preparing, const struct entry *entry)
{
	struct engine *engine = preparing->engine;
	struct gating *gating = preparing->gating;
	struct apply_row row;
	struct container_contents contents = {.arena = preparing->arena};
	enum err e = gate_read_row(engine, entry->key, preparing->arena, &row);

	if (e || !row.live)
		return e;
	e = contents_count(engine, entry->key, &contents);
	if (!e && contents.count)
		gating->guarded[gating->guarded_count++] =
			(struct guarded_key){entry->key, contents.count, contents.examples};
	return e;
}

static int compare_guarded(const void *left, const void *right)
{
	const struct guarded_key *a = left, *b = right;

	return bytes_compare(a->key, b->key);
}

const struct guarded_key *gate_find_guarded(const struct gating *gating, struct bytes key)
{
	const struct guarded_key wanted = {.key = key};

	if (!gating->guarded_count)
		return NULL;
	return bsearch(&wanted, gating->guarded, gating->guarded_count, sizeof(wanted),
		       compare_guarded);
}

static bool is_guarded(const struct preparing *preparing, const struct entry *entry)
{
	return gate_find_guarded(preparing->gating, entry->key);
}

/* Apart from that, the entries keep their order. */
static enum err move_to_front(struct preparing *preparing, struct entry *entries, size_t count,
			      bool (*is_first)(const struct preparing *, const struct entry *))
{
	struct entry *sorted = arena_calloc(preparing->arena, count, sizeof(*sorted));
	size_t at = 0;

	if (!sorted)
		return fault(ERR_NOMEM, "%zu entries", count);
	for (int rest = 0; rest < 2; rest++)
		for (size_t i = 0; i < count; i++)
			if (is_first(preparing, &entries[i]) != rest)
				sorted[at++] = entries[i];
	memcpy(entries, sorted, count * sizeof(*sorted));
	return ERR_OK;
}

/* What is in them is looked at when it is known what becomes of them. */
static enum err find_guarded(struct preparing *preparing, struct entry *entries, size_t count)
{
	const struct engine *engine = preparing->engine;
	struct gating *gating = preparing->gating;
	size_t wanted = 0;
	enum err e = ERR_OK;

	/* A hub's twin has no controllers: there nothing is taken along. */
	if (!engine_has_controllers(engine))
		return ERR_OK;
	for (size_t i = 0; i < count; i++)
		wanted += rules_find(engine->config.ledger.rules, entries[i].key)->guarded;
	if (!wanted)
		return ERR_OK;
	gating->guarded = arena_calloc(preparing->arena, wanted, sizeof(*gating->guarded));
	if (!gating->guarded)
		return fault(ERR_NOMEM, "%zu keys", wanted);
	for (size_t i = 0; !e && i < count; i++)
		if (rules_find(engine->config.ledger.rules, entries[i].key)->guarded)
			e = look_at_guarded(preparing, &entries[i]);
	qsort(gating->guarded, gating->guarded_count, sizeof(*gating->guarded), compare_guarded);
	if (e || !gating->guarded_count)
		return e;
	return move_to_front(preparing, entries, count, is_guarded);
}

/* --- the bootstrap data of k3s ---------------------------------------------------------------- */

static enum err find_bootstrap(struct preparing *preparing, const struct entry *entries,
			       size_t count)
{
	int64_t keys = 0;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && !keys && i < count; i++) {
		struct bytes key = entries[i].key;

		if (slice_skip(&key, K3S_BOOTSTRAP_PREFIX))
			e = gate_count_folder(preparing->engine,
					      BYTES_LITERAL(K3S_BOOTSTRAP_PREFIX), preparing->arena,
					      &keys);
	}
	preparing->gating->has_bootstrap = keys > 0;
	return e;
}

/* --- all of it -------------------------------------------------------------------------------- */

static bool has_resource(const struct engine *engine, const struct entry *entries, size_t count,
			 const char *resource)
{
	for (size_t i = 0; trials_apply(engine) && i < count; i++)
		if (entries[i].live &&
		    slice_is(scope_key(engine->stamper->scope, entries[i].key).resource, resource))
			return true;
	return false;
}

/* A disruption budget tells whether the removal of a Pod is an eviction, so it is merged first. */
static bool is_budget(const struct preparing *preparing, const struct entry *entry)
{
	return entry->live &&
	       slice_is(scope_key(preparing->engine->stamper->scope, entry->key).resource, BUDGETS);
}

enum err gate_prepare(struct gating *gating, struct job *job, struct entry *entries, size_t count)
{
	struct engine *engine = job->engine;
	struct arena *arena = &job->arena;
	const struct gates *gates = engine->config.ledger.gates;
	struct preparing preparing = {.gating = gating, .engine = engine, .arena = arena};
	enum err e;

	gating->run = arena_new(arena, struct gate_run);
	if (!gating->run)
		return fault(ERR_NOMEM, "the state of the gates");
	gating->run->reruns = engine->gate_reruns;
	engine->gate_reruns = 0;
	gating->has_webhooks = has_resource(engine, entries, count, VALIDATING_WEBHOOKS);
	gating->has_namespaces = has_resource(engine, entries, count, "namespaces");
	e = count ? held_index_load(engine) : ERR_OK;
	if (e || !gates)
		return e;
	gating->now_ms = engine_now(engine);
	gating->wall_ms = ledger_wall_ms(&engine->config.ledger);
	e = gate_mark_for_breaker(engine);
	if (!e && gating->run->reruns)
		e = gate_count_for_breaker(job, entries, count);
	if (!e)
		e = find_bootstrap(&preparing, entries, count);
	if (!e && gating->backlog.count && has_resource(engine, entries, count, BUDGETS))
		e = move_to_front(&preparing, entries, count, is_budget);
	if (!e)
		e = survey_for_entries(&gating->survey, job, entries, count);
	return e ? e : find_guarded(&preparing, entries, count);
}
