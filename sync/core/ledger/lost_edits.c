/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/lost_edits.h"

#include "shim/base/slice.h"
#include "sync/core/ledger/siblings.h"
#include "sync/core/ledger/unseen.h"
#include "sync/core/merge/removal.h"
#include "sync/core/merge/view.h"

#include <sys/param.h>

#define HELM_RECORD "/sh.helm.release.v1."

/* --- Helm's records --------------------------------------------------------------------------- */

static size_t find_release(struct bytes key)
{
	const uint8_t *found =
		key.size ? memmem(key.data, key.size, HELM_RECORD, strlen(HELM_RECORD)) : NULL;

	return found ? (size_t)(found - key.data) + strlen(HELM_RECORD) : 0;
}

/* A record is named sh.helm.release.v1.NAME.vREVISION. */
struct bytes lost_edits_key(struct bytes key)
{
	size_t begin = find_release(key), end = key.size;

	while (begin && end > begin && key.data[end - 1] >= '0' && key.data[end - 1] <= '9')
		end--;
	if (!begin || end == key.size || end < begin + 3 ||
	    memcmp(key.data + end - 2, ".v", 2) != 0)
		return key;
	return bytes_of(key.data, end - 2);
}

struct bytes lost_edits_release(struct bytes key)
{
	size_t begin = find_release(key);

	return begin ? bytes_of(key.data + begin, lost_edits_key(key).size - begin)
		     : bytes_of(NULL, 0);
}

/* --- which values are edits ------------------------------------------------------------------- */

enum lost_side lost_edits_side(const struct scope *scope, const struct dot *dot)
{
	for (size_t i = 0; i < scope->site_count; i++)
		if (!memcmp(&scope->sites[i].site, &dot->actor.site, SITE_BYTES))
			return LOST_AT_HUB;
	return LOST_AT_SITE;
}

/* An entry of managedFields is named by its manager first, and by its subresource last. */
static bool is_autoscaler(const struct column_id *id)
{
	struct bytes entry = id->entry;

	return is_metadata(id, "managedFields") && entry.size > strlen("scale") &&
	       is(bytes_of(entry.data + entry.size - strlen("scale"), strlen("scale")), "scale") &&
	       !slice_skip(&entry, "kubectl");
}

static bool is_of_controller(const struct rules_subject *subject, const struct field_value *value)
{
	const struct column_id *id = value->id;
	bool is_replicas = is(id->field, "spec") && is(id->sub, "replicas");
	struct bytes entry = id->entry;

	if (!rules_may_own(subject, id) || is(subject->key.resource, "services/endpoints") ||
	    slice_skip(&entry, "deployment.kubernetes.io/") ||
	    slice_skip(&entry, "deprecated.daemonset.") ||
	    slice_skip(&entry, "node.kubernetes.io/"))
		return true;
	for (size_t i = 0; i < value->birth->count; i++) {
		id = &value->birth->cells[i].id;
		if (is_metadata(id, "ownerReferences") || (is_replicas && is_autoscaler(id)))
			return true;
	}
	return false;
}

/* Each API server writes its own version of these roles and bindings when it starts. */
static bool is_bootstrapped(const struct birth *birth, const struct sibling *sibling)
{
	for (size_t i = 0; dot_equal(&birth->dot, &sibling->dot) && i < birth->count; i++)
		if (is(birth->cells[i].id.entry, "kubernetes.io/bootstrapping"))
			return true;
	return false;
}

/* Controllers run only at the site. */
static void add_if_edit(const struct scope *scope, struct bytes key,
			const struct field_value *value, struct loss *loss)
{
	enum lost_side side = lost_edits_side(scope, &value->sibling->dot);
	struct rules_subject subject;

	if (!journal_is_edit(value->id) || column_is_account(value->id) ||
	    value->id->part == PART_TYPE || value->sibling->stamp <= loss->stamps[side])
		return;
	rules_subject_of(&scope->view, key, &subject);
	if (subject.rule->group == GROUP_CORE && !is_bootstrapped(value->birth, value->sibling) &&
	    (side == LOST_AT_HUB || !is_of_controller(&subject, value)))
		loss->stamps[side] = value->sibling->stamp;
}

static bool has_value(const struct birth *birth, const struct field_value *value)
{
	const struct cell *cell = birth_cell(birth, value->id);

	for (size_t i = 0; cell && i < cell->count; i++)
		if (bytes_equal(cell->siblings[i].value, value->sibling->value))
			return true;
	return false;
}

/* A removal is in effect without its marker too, unless a value opposes it. */
static bool state_has_value(const struct state *state, const struct field_value *value)
{
	if (removal_is_marker(value->id) && !removal_find_cell(value->id, state, value->birth->uid))
		return true;
	for (size_t i = 0; i < state->count; i++)
		if (has_value(&state->births[i], value))
			return true;
	return false;
}

/* Visits the values of a birth.  `at` starts zeroed, except for its birth. */
struct value_cursor {
	struct field_value value;
	size_t cell, sibling;
};

static bool next_value(struct value_cursor *at)
{
	const struct cell *cell;

	if (at->cell == at->value.birth->count)
		return false;
	cell = &at->value.birth->cells[at->cell];
	at->value.id = &cell->id;
	at->value.sibling = &cell->siblings[at->sibling];
	at->sibling = (at->sibling + 1) % cell->count;
	at->cell += !at->sibling;
	return true;
}

struct loss lost_edits_newest(const struct scope *scope, const struct state *state)
{
	struct loss loss = {0};

	for (size_t i = 0; i < state->count; i++)
		for (struct value_cursor at = {.value.birth = &state->births[i]};
		     next_value(&at);) {
			enum lost_side side = lost_edits_side(scope, &at.value.sibling->dot);

			loss.stamps[side] = MAX(loss.stamps[side], at.value.sibling->stamp);
		}
	return loss;
}

static bool is_effective(const struct choice *choice, const struct rival *rival)
{
	return choice->rivals[0].reason == CHOICE_SHOWN &&
	       choice->rivals[0].is_absent == rival->is_absent &&
	       bytes_equal(choice->rivals[0].sibling->value, rival->sibling->value);
}

struct loss lost_edits_of_conflict(const struct scope *scope, struct bytes key,
				   const struct state *state, const struct choices *choices)
{
	struct loss loss = {0};

	for (size_t i = 0; i < choices->count; i++) {
		const struct choice *choice = &choices->list[i];

		for (size_t j = 0; !choice->quiet && j < choice->count; j++)
			if (!is_effective(choice, &choice->rivals[j]))
				add_if_edit(scope, key,
					    &(struct field_value){choices->shown, choice->id,
								  choice->rivals[j].sibling},
					    &loss);
	}
	for (size_t i = 0; i < state->count; i++) {
		struct value_cursor at = {.value.birth = &state->births[i]};

		while (!bytes_equal(at.value.birth->uid, choices->shown->uid) && next_value(&at))
			if (!removal_is_marker(at.value.id) &&
			    !has_value(choices->shown, &at.value))
				add_if_edit(scope, key, &at.value, &loss);
	}
	return loss;
}

/* --- the evidence ----------------------------------------------------------------------------- */

enum err lost_edits_since(const struct lost_key *key, int64_t *ret_since_ms)
{
	int64_t now_ms = ledger_wall_ms(&key->stamper->config);
	struct siblings_record open;
	struct lost_update update;
	enum err e = siblings_get(key->apply, key->key, &open);

	*ret_since_ms = MIN(MAX(now_ms, 0), HLC_WALL_MS_MAX);
	if (e || !loss_is_any(&open.loss))
		return e;
	e = lost_update_begin(&update, key->stamper, key->apply);
	if (!e && !lost_table_acknowledges(&update.table, key->key, &open.loss))
		*ret_since_ms = open.loss.since_ms;
	return lost_update_end(&update, e);
}

enum err lost_edits_note(const struct lost_key *key, struct loss loss)
{
	struct lost_update update;
	enum err e;

	if (!loss_is_any(&loss))
		return ERR_OK;
	e = lost_edits_since(key, &loss.since_ms);
	if (e)
		return e;
	e = lost_update_begin(&update, key->stamper, key->apply);
	if (!e)
		lost_table_add_loss(&update.table, lost_edits_key(key->key), &loss, LOST_WARNS);
	return lost_update_end(&update, e);
}

enum err lost_edits_note_value(const struct lost_key *key, const struct field_value *value,
			       const struct state *after)
{
	struct loss loss = {0};

	if (!state_has_value(after, value))
		add_if_edit(key->stamper->scope, key->key, value, &loss);
	return lost_edits_note(key, loss);
}

static bool is_terminating(const struct birth *birth)
{
	for (size_t i = 0; i < birth->count; i++)
		if (is_metadata(&birth->cells[i].id, "deletionTimestamp"))
			return true;
	return false;
}

static bool is_listed(struct bytes unseen, const struct field_value *value)
{
	struct sibling saved = *value->sibling;

	if (removal_is_marker(value->id))
		saved.value = REMOVAL_LOST;
	return unseen_has(unseen, value->id, &saved);
}

enum err lost_edits_note_merge(const struct ending *ending, struct bytes unseen,
			       const struct state *old, const struct state *merged)
{
	struct loss loss = {0};

	if (unseen_has_every_value(unseen)) /* The sender's own table has the edits among them. */
		unseen.size = 0;
	for (size_t i = 0; i < old->count; i++) {
		const struct birth *after = state_birth(merged, &old->births[i].dot);
		struct value_cursor at = {.value.birth = &old->births[i]};
		bool is_doomed = after && is_terminating(after) && !is_terminating(at.value.birth);

		while ((!after || is_doomed || unseen.size) && next_value(&at)) {
			bool is_unseen = !context_has(ending->seen, &at.value.sibling->dot);

			if ((is_unseen && is_doomed && !removal_is_marker(at.value.id)) ||
			    ((is_unseen || is_listed(unseen, &at.value)) &&
			     !state_has_value(merged, &at.value)))
				add_if_edit(ending->stamper->scope, ending->key, &at.value, &loss);
		}
	}
	return lost_edits_note(&(struct lost_key){ending->stamper, ending->apply, ending->key},
			       loss);
}

enum err lost_edits_note_saved(const struct lost_key *key, struct loss saved)
{
	struct lost_update update;
	enum err e;

	if (!loss_is_any(&saved))
		return ERR_OK;
	e = lost_update_begin(&update, key->stamper, key->apply);
	for (enum lost_side side = 0; !e && side < LOST_SIDES; side++) {
		const struct lost_entry *entry = lost_table_find(&update.table, key->key, side);

		if (entry && entry->phase == LOST_WARNS && entry->stamp != saved.stamps[side])
			saved.stamps[side] = 0;
	}
	if (!e)
		lost_table_add_loss(&update.table, key->key, &saved, LOST_ENDED);
	return lost_update_end(&update, e);
}

static enum err advance(const struct lost_key *key, enum lost_phase phase)
{
	struct lost_update update;
	enum err e = lost_update_begin(&update, key->stamper, key->apply);

	if (!e)
		lost_table_advance(&update.table, lost_edits_key(key->key), phase);
	return lost_update_end(&update, e);
}

enum err lost_edits_note_client(struct stamper *stamper, struct space_apply *apply,
				const struct stamp_row *row)
{
	if (row->old_present != row->tombstone || !find_release(row->key))
		return ERR_OK;
	return advance(&(struct lost_key){stamper, apply, row->key}, LOST_ENDED);
}

enum err lost_edits_note_decision(const struct lost_key *key)
{
	struct siblings_record open;
	enum err e = siblings_get(key->apply, key->key, &open);

	return e || loss_is_any(&open.loss) ? e : advance(key, lost_edits_acknowledged(key->key));
}
