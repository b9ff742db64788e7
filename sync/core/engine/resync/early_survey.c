/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/early_survey.h"

#include "shim/base/grow.h"
#include "sync/core/engine/resync/asking.h"
#include "sync/core/engine/resync/reveal_order.h"
#include "sync/core/ledger/spec_base.h"
#include "sync/core/merge/behind.h"
#include "sync/core/merge/combinable.h"

#include <assert.h>
#include <stdlib.h>

struct surveyed_key {
	struct bytes key;
	enum reveal_rank rank;
	bool grows;
	bool is_selected;
};

struct surveyed_dot {
	struct dot dot;
	size_t key_index;
};

/* --- the pages -------------------------------------------------------------------------------- */

bool early_survey_is_plain(const struct entry *entry)
{
	return !entry->is_private && !entry->is_mismatch && !entry->touch_count;
}

enum err early_survey_add_new_dots(const struct asking *asking, const struct entry *entry,
				   struct arena *scratch, struct vector *dots)
{
	struct state state;
	enum err e = stage_state(entry, scratch, &state);

	if (!e)
		e = state_add_dots(&state, dots);
	return e ? e : vector_subtract(dots, &asking->mine->vector);
}

static enum err add_interval(struct early_survey *survey, const struct actor *actor,
			     struct interval interval, size_t key_index)
{
	for (int64_t revision = interval.first; revision <= interval.last; revision++) {
		if (survey->dot_count == survey->dot_capacity &&
		    !grow_on_heap(&survey->dots, &survey->dot_capacity, 256, sizeof(*survey->dots)))
			return fault(ERR_NOMEM, "%zu dots of a full resync", survey->dot_count + 1);
		survey->dots[survey->dot_count++] =
			(struct surveyed_dot){{*actor, revision}, key_index};
	}
	return ERR_OK;
}

static enum err add_dots(struct asking *asking, const struct vector *dots, size_t key_index)
{
	struct early_survey *survey = &asking->early.survey;
	enum err e = ERR_OK;

	for (size_t i = 0; i < dots->count; i++) {
		const struct vector_entry *entry = &dots->entries[i];

		for (size_t j = 0; !e && j < entry->revisions.count; j++)
			e = add_interval(survey, &entry->actor, entry->revisions.intervals[j],
					 key_index);
	}
	if (vector_has(dots, &survey->withheld))
		survey->keys[key_index].is_selected = false;
	return e;
}

/* If the hub lacks the site's first change of a combinable field, the site concludes that the
 * twin's clients have seen no later one either (spec_merge.h). */
static enum err check_spec(const struct engine *engine, const struct entry *entry,
			   const struct apply_row *row, struct arena *scratch, bool *ret_is_changed)
{
	struct key_policy policy;
	struct object old, new;
	enum err e;

	*ret_is_changed = false;
	scope_policy(engine->stamper->scope, entry->key, &policy);
	if (!entry->live || !row->live || !spec_base_is_of_kind(&policy.subject))
		return ERR_OK;
	e = object_split(entry->value, scratch, &new);
	if (!e)
		e = object_split(row->kv.value, scratch, &old);
	*ret_is_changed = !e && combinable_is_changed(&old, &new);
	return e;
}

static enum err classify(struct asking *asking, const struct entry *entry, struct arena *scratch,
			 struct surveyed_key *key)
{
	struct growth_change change = {0};
	bool is_deletion = !entry->meta.size, changes_spec = false;
	struct apply_row row;
	enum err e = snapshot_key(asking->mine, entry->key, scratch, &row);

	if (!e)
		e = check_spec(asking->engine, entry, &row, scratch, &changes_spec);
	if (e)
		return e;
	reserve_count_entry(&change, entry);
	change.replaced_bytes = (int64_t)row_bytes(entry->key, &row);
	key->rank = reveal_rank_of(asking->engine, entry->key, is_deletion);
	key->grows = change.written_bytes > change.replaced_bytes;
	key->is_selected = early_survey_is_plain(entry) && key->rank != RANK_RECEIPT &&
			   (is_deletion || asking->early.survey.has_all_keys) && !changes_spec &&
			   reserve_step_fits(asking->engine, change);
	return ERR_OK;
}

static enum err add_entry(struct asking *asking, const struct entry *entry, size_t index,
			  struct arena *scratch)
{
	struct surveyed_key *key = &asking->early.survey.keys[index];
	struct vector dots = {0};
	enum err e;

	key->key = asking->keys[index];
	e = early_survey_add_new_dots(asking, entry, scratch, &dots);
	if (!e)
		e = classify(asking, entry, scratch, key);
	if (!e)
		e = add_dots(asking, &dots, index);
	vector_fini(&dots);
	return e;
}

/* One of the missing writes stays out of the vector.  If the hub had all of the site's dots, it
 * would report the keys that still differ as damaged (mismatch.h). */
static enum err begin(struct asking *asking)
{
	struct early_survey *survey = &asking->early.survey;
	struct vector gain = {0};
	enum err e = engine_gain(asking->engine, asking->group, &asking->theirs, &gain);

	if (!e && gain.count)
		survey->withheld =
			(struct dot){gain.entries->actor, revset_last(&gain.entries->revisions)};
	vector_fini(&gain);
	survey->keys = calloc(asking->count, sizeof(*survey->keys));
	return survey->keys ? e : fault(ERR_NOMEM, "%zu keys of a full resync", asking->count);
}

enum err early_survey_add_page(struct asking *asking, const struct session_page *page)
{
	struct arena scratch;
	enum err e = asking->early.survey.keys ? ERR_OK : begin(asking);

	assert(asking->done + page->entry_count == asking->came);
	arena_init(&scratch, 4 * KEY_ARENA_BYTES);
	for (size_t i = 0; !e && i < page->entry_count; i++) {
		arena_reset(&scratch);
		e = add_entry(asking, &page->entries[i], asking->done + i, &scratch);
	}
	arena_fini(&scratch);
	return e;
}

/* --- the selection ---------------------------------------------------------------------------- */

static int compare_dots(const void *a, const void *b)
{
	return dot_compare(&((const struct surveyed_dot *)a)->dot,
			   &((const struct surveyed_dot *)b)->dot);
}

static int compare_keys(const void *a, const void *b)
{
	const struct surveyed_key *x = a, *y = b;

	if (x->grows != y->grows)
		return x->grows - y->grows;
	return x->rank != y->rank ? (int)x->rank - (int)y->rank : bytes_compare(x->key, y->key);
}

static void exclude_transactions(struct early_survey *survey)
{
	struct surveyed_dot *dots = survey->dots;

	if (survey->dot_count)
		qsort(dots, survey->dot_count, sizeof(*dots), compare_dots);
	for (size_t i = 1; i < survey->dot_count; i++) {
		if (!dot_equal(&dots[i - 1].dot, &dots[i].dot))
			continue;
		survey->keys[dots[i - 1].key_index].is_selected = false;
		survey->keys[dots[i].key_index].is_selected = false;
	}
}

void early_survey_select(struct asking *asking)
{
	struct early_survey *survey = &asking->early.survey;
	size_t count = asking->count;

	assert(asking->done == count);
	exclude_transactions(survey);
	if (count)
		qsort(survey->keys, count, sizeof(*survey->keys), compare_keys);
	asking->count = 0;
	for (size_t i = 0; i < count; i++)
		if (survey->keys[i].is_selected)
			asking->keys[asking->count++] = survey->keys[i].key;
}

void early_survey_fini(struct early_survey *survey)
{
	free(survey->keys);
	free(survey->dots);
}
