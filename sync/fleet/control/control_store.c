/* SPDX-License-Identifier: Apache-2.0 */
/* control_store.c - the controller's reads and writes. */
#include "sync/fleet/control/control.h"

#include "shim/base/log.h"
#include "sync/fleet/mistakes.h"

#include <assert.h>

struct range_op control_prefix(struct workspace *work, struct bytes prefix)
{
	struct bytes stem = bytes_of(prefix.data, prefix.size ? prefix.size - 1 : 0);
	uint8_t last = prefix.size ? prefix.data[stem.size] : '/';

	last++; /* Every prefix ends with an ASCII character. */
	return (struct range_op){.key = prefix,
				 .end = WORKSPACE_JOIN(work, stem, bytes_of(&last, 1))};
}

/* The controller writes and deletes the keys that it has read. */
static bool is_within(const struct range_op *range, const struct range_result *result)
{
	for (size_t i = 0; i < result->kv_count; i++)
		if (!range_contains(range->key, range->end, result->kvs[i].key)) {
			log_error("fleet: the store returned a key outside the requested range",
				  LOG_BYTES("key", result->kvs[i].key));
			return false;
		}
	return true;
}

struct range_result *control_read(struct fleet_controller *controller, struct workspace *work,
				  const struct range_op *ranges, size_t count)
{
	const struct fleet_store *store = controller->config.store;
	struct range_result *results = workspace_array(work, count, sizeof(*results));

	if (work->failed || !ranges)
		controller->has_failed = true;
	for (size_t at = 0; at < count && !controller->has_failed; at += FLEET_READ_RANGES_MAX) {
		size_t part =
			count - at < FLEET_READ_RANGES_MAX ? count - at : FLEET_READ_RANGES_MAX;

		controller->has_failed =
			!store->read(store->context, ranges + at, part, &work->arena, results + at);
		controller->was_too_large = controller->has_failed && store->was_too_large &&
					    store->was_too_large(store->context);
	}
	for (size_t i = 0; i < count && !controller->has_failed; i++)
		controller->has_failed = !is_within(&ranges[i], &results[i]);
	return controller->has_failed ? NULL : results;
}

struct range_result *control_read_twin(struct fleet_controller *controller, struct workspace *work,
				       const char *site, struct range_op range)
{
	const char *registry = (const char *)site_twin_key(work, site, BYTES_LITERAL("")).data;
	struct range_result *result;

	range.key = site_twin_key(work, site, range.key);
	range.end = control_prefix(work, range.key).end;
	result = control_read(controller, work, &range, 1);
	for (size_t i = 0; result && i < result->kv_count; i++)
		slice_skip(&result->kvs[i].key, registry);
	return result;
}

bool control_excuse_size(struct fleet_controller *controller)
{
	if (!controller->was_too_large)
		return false;
	controller->has_failed = controller->was_too_large = false;
	return true;
}

struct kv *control_get(struct fleet_controller *controller, struct workspace *work,
		       const struct bytes *keys, size_t count, int64_t revision)
{
	struct range_op *ranges = workspace_array(work, count, sizeof(*ranges));
	struct kv *kvs = workspace_array(work, count, sizeof(*kvs));
	const struct range_result *results;

	for (size_t i = 0; ranges && i < count; i++)
		ranges[i] = (struct range_op){.key = keys[i], .revision = revision};
	results = control_read(controller, work, ranges, count);
	if (!results)
		return NULL;
	for (size_t i = 0; i < count; i++)
		kvs[i] = results[i].kv_count ? results[i].kvs[0] : (struct kv){.key = keys[i]};
	return kvs;
}

/* Invariants 2 and 5: each write compares its key.  The records below are the exception, because
 * the receipt, the rollout record or the revision's header is compared for them. */
static bool is_guarded(const struct etcd_txn *txn, struct bytes key)
{
	for (size_t i = 0; i < txn->condition_count; i++)
		if (bytes_equal(txn->conditions[i].key, key))
			return true;
	if (key_starts_with(key, FLEET_REVISIONS) || key_starts_with(key, FLEET_INSTALLED) ||
	    key_starts_with(key, FLEET_REMOVALS) || key_starts_with(key, FLEET_VALUES))
		return txn->condition_count > 0;
	return key_starts_with(key, FLEET_REPLACED); /* A saved copy is named by its content. */
}

static void assert_guarded(const struct etcd_txn *txn)
{
	for (size_t i = 0; i < txn->put_count; i++)
		fleet_assert(is_guarded(txn, txn->puts[i].key));
	for (size_t i = 0; i < txn->delete_count; i++)
		fleet_assert(is_guarded(txn, txn->deletes[i]));
}

void control_commit(struct fleet_controller *controller, const struct workspace *work,
		    struct fleet_commit *commits, size_t count)
{
	const struct fleet_store *store = controller->config.store;

	if (!count || controller->has_failed)
		return;
	if (work->failed) {
		log_error("fleet: cannot plan a write: out of memory, or an object is malformed");
		return;
	}
	for (size_t i = 0; i < count; i++)
		assert_guarded(&commits[i].txn);
	store->commit(store->context, commits, count);
	for (size_t i = 0; i < count; i++)
		controller->is_busy |= commits[i].result == FLEET_COMMITTED;
}

int64_t control_commit_one(struct fleet_controller *controller, const struct txn_draft *draft)
{
	struct fleet_commit commit = txn_draft_finish(draft);

	control_commit(controller, draft->work, &commit, 1);
	return commit.result == FLEET_COMMITTED ? commit.revision : 0;
}

struct bytes control_object_key(struct workspace *work, struct bytes key)
{
	return WORKSPACE_JOIN(work, BYTES_LITERAL(FLEET_OBJECTS), key);
}

struct bytes control_placement_key(struct workspace *work,
				   const struct tracked_placement *placement)
{
	return workspace_format(work, FLEET_OBJECTS PLACEMENT_KEYS "%s", placement->name);
}

struct bytes control_rollout_key(struct workspace *work, const struct tracked_placement *placement)
{
	return workspace_format(work, FLEET_ROLLOUTS "%s", placement->name);
}

void control_fence(struct txn_draft *draft, const struct tracked_placement *placement)
{
	txn_draft_require(draft, control_placement_key(draft->work, placement),
			  placement->spec_revision);
	txn_draft_require(draft, control_rollout_key(draft->work, placement),
			  placement->rollout_revision);
}

void control_doubt(struct fleet_controller *controller, const struct tracked_placement *placement)
{
	struct workspace work;

	workspace_init(&work);
	fleet_controller_notify(controller, control_placement_key(&work, placement));
	fleet_controller_notify(controller, control_rollout_key(&work, placement));
	workspace_fini(&work);
}

bool control_save_rollout(struct fleet_controller *controller, struct tracked_placement *placement,
			  const struct rollout *rollout, struct txn_draft *draft)
{
	struct workspace *work = draft->work;
	struct fleet_commit commit;

	assert(rollout->round >= placement->rollout.round);
	assert(rollout->sequence >= placement->rollout.sequence);
	assert(rollout->sequence > placement->rollout.sequence ||
	       !strcmp(rollout->current, placement->rollout.current));
	control_fence(draft, placement);
	txn_draft_put(draft, control_rollout_key(work, placement), rollout_write(work, rollout));
	commit = txn_draft_finish(draft);
	control_commit(controller, work, &commit, 1);
	if (commit.result == FLEET_CONFLICT)
		control_doubt(controller, placement);
	if (commit.result != FLEET_COMMITTED)
		return false;
	if (rollout_concerns_sites(&placement->rollout, rollout))
		control_queue_sites_of(controller, placement, false);
	placement->rollout = *rollout;
	placement->rollout_revision = commit.revision;
	return true;
}
