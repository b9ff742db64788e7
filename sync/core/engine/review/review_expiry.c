/* SPDX-License-Identifier: Apache-2.0 */
/* review_expiry.c - a hub deletes the Events and heartbeats of a machine that was replaced.
 *
 * Those of the connected machine are left to that machine, however old they are. */
#include "sync/core/engine/apply/decide.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/review/review.h"
#include "sync/core/rules/site_secrets.h"

#include <stdio.h>

struct orphan_pass {
	struct pass pass;
	struct site machine; /* that is the site now */
	int64_t before_ms;
};

static bool is_orphan_cell(const struct orphan_pass *orphans, const struct cell *cell)
{
	for (size_t i = 0; i < cell->count; i++)
		if (!memcmp(&cell->siblings[i].dot.actor.site, &orphans->machine, SITE_BYTES) ||
		    hlc_wall_ms(cell->siblings[i].stamp) >= orphans->before_ms)
			return false;
	return true;
}

static bool is_orphan(const struct orphan_pass *orphans, const struct state *state)
{
	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++)
			if (!is_orphan_cell(orphans, &state->births[i].cells[j]))
				return false;
	return state->count > 0;
}

static enum err expire(struct pass *pass, struct open_key *open)
{
	enum err e = key_read_state(open, NULL);

	if (e || !open->row.live ||
	    !is_orphan(container_of(pass, struct orphan_pass, pass), &open->state))
		return e;
	return decide_delete(pass->engine, open->apply, open->key);
}

static enum err take_orphan(struct key_scan *scan, const struct keys_row *row)
{
	struct orphan_pass *orphans = scan->context;
	const struct stamper *stamper = orphans->pass.engine->stamper;
	const struct rule *rule = scope_rule(stamper->scope, row->key);
	const struct apply_row key = {.kv.value = row->value, .meta = row->meta, .live = true};
	struct row_meta meta;
	struct state state;
	enum err e;

	if (!row->live || !row->meta.size || !rule || !ignore_is_transient(rule))
		return ERR_OK;
	e = key_decode(stamper, &key, &scan->scratch, &meta, &state);
	if (!e && is_orphan(orphans, &state) && !pass_add(&orphans->pass, row->key))
		e = fault(ERR_NOMEM, "the keys of a pass");
	return e;
}

/* expire() checks each key again, so merges may run during the scan. */
static enum err take_orphans(struct orphan_pass *orphans, const char *resource)
{
	struct bytes registry = rules_registry(orphans->pass.engine->config.ledger.rules);
	struct job *job = pass_scan_job(&orphans->pass);
	char prefix[SPACE_NAME_BYTES];

	if (!job)
		return ERR_NOMEM;
	job->is_background = true;
	snprintf(prefix, sizeof(prefix), "%.*s%s/", (int)registry.size, (const char *)registry.data,
		 resource);
	return key_scan_add(job, bytes_of_string(prefix),
			    (struct key_scan){.visit = take_orphan, .context = orphans});
}

void review_expire_orphans(struct engine *engine)
{
	static const struct pass_steps steps = {.key = expire};
	const struct list *peers = &engine->peers;
	const struct engine_peer *peer;
	struct orphan_pass *orphans;
	enum err e;

	if (!rules_are_of_hub(engine->config.ledger.rules) || engine->record_count < 2 ||
	    list_is_empty(peers) || peers->next != peers->prev || engine->background)
		return;
	peer = container_of(peers->next, struct engine_peer, node);
	orphans = peer->is_ready ? pass_new(engine, &steps, sizeof(*orphans)) : NULL;
	if (!orphans)
		return;
	orphans->machine = peer->actor.site;
	orphans->before_ms = ledger_wall_ms(&engine->config.ledger) - REVIEW_ORPHAN_AGE_MS;
	e = take_orphans(orphans, "events");
	pass_end(&orphans->pass, e ? e : take_orphans(orphans, "leases/kube-node-lease"));
}
