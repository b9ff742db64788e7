/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/trial/spent_budget.h"

#include "sync/core/engine/gate/ignore.h"
#include "sync/core/object/object_json.h"

struct budget_search {
	struct stamper *stamper;
	struct space_apply *apply;
	struct bytes pod_name;
	bool is_found;
	enum err e;
};

static struct bytes cloud_value(const struct scope *scope, const struct cell *cell)
{
	size_t i = cell->count - 1;

	while (i && !ignore_is_cloud(scope, &cell->siblings[i].dot.actor.site))
		i--;
	return cell->siblings[i].value;
}

static enum err lists_pod(struct budget_search *search, const struct birth *birth,
			  struct arena *arena)
{
	struct column *columns = arena_calloc(arena, birth->count, sizeof(*columns));
	struct object_json budget;
	struct bytes value;
	enum err e;

	if (!columns)
		return fault(ERR_NOMEM, "the fields of a disruption budget");
	for (size_t i = 0; i < birth->count; i++)
		columns[i] = (struct column){birth->cells[i].id,
					     cloud_value(search->stamper->scope, &birth->cells[i])};
	e = object_splice(columns, birth->count, arena, &value);
	if (e || object_json_decode(value, NULL, &budget))
		return e == ERR_MALFORMED ? ERR_OK : e;
	search->is_found =
		json_object_getn(object_json_at(budget.json, "status.disruptedPods"),
				 (const char *)search->pod_name.data, search->pod_name.size);
	json_decref(budget.json);
	return ERR_OK;
}

static bool visit_budget(void *context, struct bytes key, int64_t revision)
{
	struct budget_search *search = context;
	struct open_key open;

	(void)revision;
	search->e = key_open(search->stamper, search->apply, key, &open);
	if (!search->e)
		search->e = key_read_state(&open, NULL);
	for (size_t i = 0; !search->e && !search->is_found && i < open.state.count; i++)
		search->e = lists_pod(search, &open.state.births[i], &open.arena);
	key_close(&open);
	return !search->e && !search->is_found;
}

enum err spent_budget_find(struct stamper *stamper, struct space_apply *apply,
			   const struct rules_key *pod, bool *ret_is_found)
{
	const struct bytes parts[] = {rules_registry(stamper->scope->view.rules),
				      BYTES_LITERAL(BUDGETS "/"), pod->namespace,
				      BYTES_LITERAL("/")};
	struct budget_search search = {stamper, apply, pod->name, .is_found = false};
	struct bytes prefix;
	struct arena arena;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = slice_join(&arena, parts, sizeof(parts) / sizeof(*parts), &prefix)
		    ? space_visit_keys(apply, prefix, visit_budget, &search)
		    : fault(ERR_NOMEM, "a key");
	arena_fini(&arena);
	*ret_is_found = search.is_found;
	return e ? e : search.e;
}
