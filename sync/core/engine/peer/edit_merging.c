/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/peer/edit_merging.h"

#include "sync/core/ledger/spec_base.h"

#define NODES_RECORD "merges-nodes"

enum err edit_merging_load(struct engine *engine)
{
	int64_t merges = 0;
	enum err e = record_get_number(&engine->reader, record_named(NODES_RECORD), &merges);

	atomic_store(&engine->stamper->peer_merges_nodes, merges != 0);
	return e;
}

enum err edit_merging_write_hello(struct engine *engine, struct hello *hello)
{
	const struct ledger_config *config = &engine->config.ledger;

	for (size_t i = 0; rules_row(config->rules, i); i++)
		hello->merges_nodes |= rules_row(config->rules, i)->may_delete_win;
	if (!config->is_hub)
		return ERR_OK;
	hello->written_behind = 1;
	return record_get_number(&engine->reader, record_named(SPEC_BASE_BEHIND_RECORD),
				 &hello->written_behind);
}

static enum err save_announcement(struct job *job, struct space_apply *apply)
{
	return record_put_number(apply, record_named(NODES_RECORD),
				 atomic_load(&job->engine->stamper->peer_merges_nodes));
}

enum err edit_merging_read_hello(struct engine_peer *peer, const struct hello *hello)
{
	static const struct job_steps steps = {.run = save_announcement, .is_due = true};
	struct engine *engine = peer->engine;
	const struct peer_record *record = peer_record_of(engine, &hello->self.site);
	struct job *job = NULL;

	if (atomic_exchange(&engine->stamper->peer_merges_nodes, hello->merges_nodes) !=
	    hello->merges_nodes)
		job = job_new(engine, &steps, sizeof(*job));
	if (job)
		job_add(job);
	if (!hello->is_hub || !hello->is_answer || peer->is_ready)
		return ERR_OK;
	vector_fini(&peer->greeting.vector);
	peer->greeting.was_shown =
		hello->written_behind && hello->written_behind <= record->cursors[GROUP_CORE];
	return vector_copy(&hello->vectors[GROUP_CORE], &peer->greeting.vector);
}
