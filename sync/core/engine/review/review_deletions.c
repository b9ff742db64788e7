/* SPDX-License-Identifier: Apache-2.0 */
/* review_deletions.c - applies held deletions whose cause is gone: that of a namespace or
 * definition which has become empty, and a mass deletion that new objects have offset. */
#include "sync/core/engine/review/review.h"

#include "shim/base/slice.h"
#include "sync/core/engine/decision/hub_authority.h"
#include "sync/core/engine/gate/contents.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/pass.h"

#define GUARDS_MAX 8 /* in one review, because each count visits all resources */

struct deletions_pass {
	struct pass pass;
	size_t guards;		     /* guarded deletions that the scan has passed */
	struct folder_count *folder; /* of the last held mass deletion */
	enum err e;
};

/* If the rule file reserves a deletion for the site's operator, it may also have another cause. */
static bool is_only_guarded(const struct engine *engine, struct bytes key,
			    const struct held_record *held)
{
	return held->cause == HELD_GUARDED && !held->with.size &&
	       hub_authority_covers(engine, key, held);
}

static bool is_only_mass_deletion(const struct engine *engine, const struct held_record *held)
{
	struct bytes why = held->why;

	return held->cause == HELD_BREAKER && slice_skip(&why, BREAKER_MARK) &&
	       engine->config.ledger.gates &&
	       !hub_authority_is_gated(engine->config.ledger.gates, held);
}

/* On the writer.  A key that cannot be applied stays held. */
static enum err apply_deletion(struct pass *pass, struct open_key *open)
{
	struct held_record held;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	if (!e && (is_only_guarded(pass->engine, open->key, &held) ||
		   is_only_mass_deletion(pass->engine, &held)))
		e = show_reviewed(pass->engine, open);
	return e == ERR_MALFORMED ? ERR_OK : e;
}

static bool take_if_empty(void *context, struct bytes key, struct bytes record)
{
	struct deletions_pass *review = context;
	struct engine *engine = review->pass.engine;
	struct arena arena;
	struct container_contents contents = {.arena = &arena, .stops_at_first = true};
	struct held_record held;

	if (!held_record_decode(record, &held) || !is_only_guarded(engine, key, &held) ||
	    review->guards++ < engine->review.guards_done)
		return true;
	arena_init(&arena, KEY_ARENA_BYTES);
	review->e = contents_count(engine, key, &contents);
	arena_fini(&arena);
	return !review->e && (contents.count || pass_add(&review->pass, key)) &&
	       review->guards < engine->review.guards_done + GUARDS_MAX;
}

static enum err add_empty(struct deletions_pass *review)
{
	struct engine *engine = review->pass.engine;
	size_t *done = &engine->review.guards_done;
	enum err e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), take_if_empty,
				    review);

	*done = review->guards == *done + GUARDS_MAX ? review->guards : 0;
	return e ? e : review->e;
}

static bool take_offset(void *context, struct bytes key, struct bytes record)
{
	const struct folder_count *count = context;

	(void)record;
	return bytes_equal(breaker_folder_of(key), breaker_folder_of(count->key)) &&
	       pass_add(count->context, key);
}

/* The next review counts again, because the pass may fail. */
static enum err judge_folder(struct key_scan *scan)
{
	struct folder_count *count = scan->context;

	if (!gate_breaker_is_offset(count))
		return ERR_OK;
	count->engine->review.merges_seen = 0;
	return engine_records(&count->engine->reader, RECORD_HELD, scan->prefix, take_offset,
			      count);
}

/* The keys are sorted, so those of a folder are adjacent. */
static bool count_deletion(void *context, struct bytes key, struct bytes record)
{
	struct deletions_pass *review = context;
	struct bytes folder = breaker_folder_of(key);
	struct pass *pass = &review->pass;
	struct held_record held;

	if (!held_record_decode(record, &held) || !is_only_mass_deletion(pass->engine, &held) ||
	    !gate_breaker_can_offset(pass->engine, folder))
		return true;
	if (!review->folder || !bytes_equal(folder, breaker_folder_of(review->folder->key)))
		review->folder = gate_count_objects(pass_scan_job(pass), key, judge_folder, pass);
	if (review->folder)
		review->folder->deletions++;
	else
		review->e = fault(ERR_NOMEM, "a count of objects");
	return !review->e;
}

/* New objects from the hub can only have come with a merge. */
static enum err add_offset(struct deletions_pass *review)
{
	struct engine *engine = review->pass.engine;
	enum err e;

	if (engine->review.merges_seen == engine->clock_versions[GROUP_CORE])
		return ERR_OK;
	engine->review.merges_seen = engine->clock_versions[GROUP_CORE];
	e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), count_deletion, review);
	return e ? e : review->e;
}

void review_deletions(struct engine *engine)
{
	static const struct pass_steps steps = {.key = apply_deletion};
	struct deletions_pass *review = pass_new(engine, &steps, sizeof(*review));
	enum err e;

	if (!review)
		return;
	e = add_empty(review);
	pass_end(&review->pass, e ? e : add_offset(review));
}
