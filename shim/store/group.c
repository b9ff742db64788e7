/* SPDX-License-Identifier: Apache-2.0 */
/* group.c - a batch as others are told of it, and the same done to another store. */
#include "shim/store/replica.h"
#include "shim/store/write/batch.h"

/* --- told ------------------------------------------------------------------------------------- */

static void row_at(const struct store_group *group, size_t index, struct log_row *ret_row)
{
	const struct change *change = (const struct change *)group->rows + index;
	const struct kv *kv = &change->event.kv;

	*ret_row = (struct log_row){
		.revision = row_main(change->row),
		.sub = change->row & REV_SUB_MAX,
		.key = kv->key,
		.value = kv->value,
		.meta = change->meta,
		.create_revision = kv->create_revision,
		.version = kv->version,
		.lease = kv->lease,
		.tombstone = change->event.type == EVENT_DELETE,
		.invisible = !change->visible,
		.merged = change->merged,
	};
}

enum err batch_describe(struct batch *batch, struct store_group *ret_group)
{
	*ret_group = (struct store_group){
		.before = store_head(batch->store),
		.head = batch->head,
		.row_count = batch->change_count,
		.row = row_at,
		.rows = batch->changes,
		.told = batch->told,
		.states = batch->states,
		.state_count = batch->state_count,
		.compacted = batch->compacted,
		.alarms_raised = batch->alarms_raised,
		.alarms_cleared = batch->alarms_cleared,
		.is_asked = batch->is_asked,
	};
	return lease_group_list(&batch->leases, &batch->scratch, &ret_group->leases,
				&ret_group->lease_count);
}

/* A lone write costs no page more.  Deferred rows count as part of the newest group, because the
 * other store may lose them too. */
enum err batch_mark_group(struct batch *batch)
{
	int64_t before = store_required(batch->store);
	enum err e;

	if (batch->head <= before + 1 || batch->head == store_settled(batch->store))
		return ERR_OK;
	e = conn_setting_set(batch->conn, SETTING_GROUP_BEFORE, before);
	return e ? e : conn_setting_set(batch->conn, SETTING_GROUP_HEAD, batch->head);
}

/* Rows hang on leases that are there already: who replays them has no other yet. */
void batch_tell_rows(struct batch *batch)
{
	const struct store_consent *consent = &batch->store->config.consent;
	struct store_group group;

	if (!consent->on_rows || batch->change_count < batch->told + consent->rows_min ||
	    batch->failed || batch_describe(batch, &group) || group.lease_count)
		return;
	consent->on_rows(consent->context, &group);
	batch->told = batch->change_count;
}

/* --- done again ------------------------------------------------------------------------------- */

static enum err replay_leases(struct batch *batch, const struct store_group *group)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < group->lease_count && !e; i++) {
		const struct group_lease *lease = &group->leases[i];

		e = lease->ttl_seconds ? batch_lease_grant(batch, lease->id, lease->ttl_seconds)
				       : batch_lease_end(batch, lease->id);
	}
	return e;
}

/* Ends the revision in progress where the next row is not of it. */
static enum err reach(struct batch *batch, int64_t revision)
{
	enum err e = ERR_OK;

	if (revision > batch->head + 1)
		e = batch_end_revision(batch);
	return !e && revision > batch->head + 1 ? batch_jump(batch, revision - 1) : e;
}

/* Rows whose keys are looked up together. */
struct replayed {
	struct log_row rows[INDEX_FIND_MAX];
	struct index_key *known[INDEX_FIND_MAX];
	size_t count;
};

static void look_up(struct batch *batch, const struct store_group *group, size_t next,
		    struct replayed *ret_some)
{
	struct bytes keys[INDEX_FIND_MAX];
	size_t count = 0;

	for (; count < INDEX_FIND_MAX && next < group->row_count; next++) {
		group->row(group, next, &ret_some->rows[count]);
		keys[count] = ret_some->rows[count].key;
		count++;
	}
	index_find_many(batch->store->index, keys, count, ret_some->known);
	ret_some->count = count;
}

static enum err replay_row(struct batch *batch, const struct log_row *row, struct index_key *known)
{
	const struct row_write write = {
		.key = row->key,
		.value = row->value,
		.lease = row->lease,
		.tombstone = row->tombstone,
		.invisible = row->invisible,
		.merged = row->merged,
		.has_meta = true,
		.meta = row->meta,
	};
	enum err e = reach(batch, row->revision);

	batch->at_hand = known;
	return e ? e : batch_write(batch, &write);
}

/* From *next on, as far as they are there. */
static enum err replay_rows(struct batch *batch, const struct store_group *group, size_t *next)
{
	struct replayed some;
	enum err e = ERR_OK;

	while (*next < group->row_count && !e) {
		look_up(batch, group, *next, &some);
		for (size_t i = 0; i < some.count && !e; i++)
			e = replay_row(batch, &some.rows[i], some.known[i]);
		*next += some.count;
	}
	return e;
}

static enum err replay_states(struct batch *batch, const struct store_group *group)
{
	struct apply apply = {.batch = batch};
	enum err e = ERR_OK;

	for (size_t i = 0; i < group->state_count && !e; i++) {
		const struct group_state *state = &group->states[i];

		e = state->is_deleted ? apply_delete_state(&apply, state->name)
				      : apply_set_state(&apply, state->name, state->value);
	}
	return e;
}

static enum err replay_alarms(struct batch *batch, const struct store_group *group)
{
	enum err e = ERR_OK;

	for (unsigned alarm = ALARM_NOSPACE; alarm <= ALARM_CORRUPT && !e; alarm++)
		if ((group->alarms_raised | group->alarms_cleared) & 1u << alarm)
			e = batch_set_alarm(batch, alarm, group->alarms_raised & 1u << alarm);
	return e;
}

/* The light side keeps events for itself. */
static bool is_unwatched(const struct store *store)
{
	const struct store_listener *listener = &store->config.listener;

	return !store->light && listener->is_watched && !listener->is_watched(listener->context);
}

enum err batch_replay(struct batch *batch, const struct store_group *group)
{
	size_t next = 0;
	enum err e = ERR_OK;

	if (group->before != batch->head)
		return group->before > batch->head ? ERR_FUTURE_REVISION : ERR_COMPACTED;
	batch->is_unwatched = is_unwatched(batch->store);
	while (group->go_on && !e) {
		e = replay_rows(batch, group, &next);
		if (!e)
			e = group->go_on(group);
	}
	batch->replays_deferred = group->is_deferred;
	batch->settles = !group->is_deferred;
	if (!e)
		e = replay_leases(batch, group);
	if (!e)
		e = replay_rows(batch, group, &next);
	if (!e)
		e = reach(batch, group->head + 1);
	if (!e)
		e = replay_states(batch, group);
	if (!e && group->compacted > batch_compacted(batch))
		e = batch_set_compacted(batch, group->compacted);
	return e ? e : replay_alarms(batch, group);
}
