/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/review/conflict_review.h"

#include "sync/core/engine/key_report.h"
#include "sync/core/engine/review/helm_winner.h"
#include "sync/core/ledger/siblings.h"
#include "sync/core/merge/choice.h"

#define REVIEW_KEYS_MAX 128 /* in one job; on etcd, each is a write */

struct conflict_review {
	struct job job;
	struct bytes keys[REVIEW_KEYS_MAX];
	size_t count;
	bool has_all_changes; /* of the hub, so the conflicts of a release's objects are known */
	struct helm_winner winner; /* for one key at most */
};

static bool has_all_changes(const struct engine *engine)
{
	list_for_each (node, &engine->peers) {
		const struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (peer->is_hub && peer->is_ready)
			return engine_has(engine, GROUP_CORE, &peer->pushes[GROUP_CORE].has);
	}
	return false;
}

static bool take_key(void *context, struct bytes key, struct bytes value)
{
	struct conflict_review *review = context;
	struct siblings_record record = siblings_decode(value);
	struct arena *arena = &review->job.arena;

	if (key.size > NAMED_KEY_BYTES_MAX) /* The record's name has only a part of the key. */
		return true;
	if (record.is_outdated && arena_copy(arena, key, &review->keys[review->count]))
		review->count++;
	if (record.awaits_winner && review->has_all_changes && !review->winner.key.size)
		return arena_copy(arena, key, &review->winner.key);
	return review->count < REVIEW_KEYS_MAX;
}

static enum err prepare_review(struct job *base)
{
	struct helm_winner *winner = &container_of(base, struct conflict_review, job)->winner;

	return winner->key.size ? helm_winner_find(winner, base) : ERR_OK;
}

static enum err review_key(struct conflict_review *review, struct space_apply *apply,
			   struct bytes key, bool has_winner)
{
	struct stamper *stamper = review->job.engine->stamper;
	struct siblings_change change = {.key = key, .has_winner = has_winner};
	struct open_key open;
	enum err e = key_open(stamper, apply, key, &open);

	if (!e && !open.row.is_lost)
		e = key_read_state(&open, NULL);
	if (!e && has_winner)
		e = helm_winner_apply(review->job.engine, &review->winner, &open);
	change.before = change.after = &open.state;
	if (!e && state_is_settled(&open.state)) {
		atomic_fetch_add(&stamper->notes_changed, 1);
		e = space_delete_state(apply, record_of_key(RECORD_SIBLINGS, key));
	} else if (!e) {
		e = siblings_note(stamper, apply, &change, &open.arena);
	}
	key_close(&open);
	return e;
}

static enum err run_review(struct job *base, struct space_apply *apply)
{
	struct conflict_review *review = container_of(base, struct conflict_review, job);
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < review->count; i++)
		e = review_key(review, apply, review->keys[i], false);
	return e || !review->winner.key.size ? e
					     : review_key(review, apply, review->winner.key, true);
}

void conflict_review_start(struct engine *engine)
{
	static const struct job_steps steps = {.prepare = prepare_review, .run = run_review};
	struct conflict_review *review =
		engine->recovery.groups ? NULL : job_new(engine, &steps, sizeof(*review));

	if (!review)
		return;
	review->has_all_changes = has_all_changes(engine);
	if (engine_records(&engine->reader, RECORD_SIBLINGS, bytes_of(NULL, 0), take_key, review) ||
	    (!review->count && !review->winner.key.size))
		job_free(&review->job);
	else
		job_add(&review->job);
}
