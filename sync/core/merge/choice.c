/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/merge/choice.h"

#include "sync/core/merge/view.h"

bool column_hides(const struct column_id *whole, const struct column_id *id)
{
	return whole->part == PART_WHOLE && bytes_equal(whole->field, id->field) &&
	       (bytes_equal(whole->sub, id->sub) ? id->part > PART_WHOLE : !whole->sub.size);
}

bool state_is_settled(const struct state *state)
{
	for (size_t i = 0; i < state->count; i++) {
		const struct cell *cells = state->births[i].cells;

		for (size_t j = 0; j < state->births[i].count; j++)
			if (cells[j].count > 1 ||
			    (j && column_hides(&cells[j - 1].id, &cells[j].id)))
				return false;
	}
	return state->count <= 1;
}

/* --- what is quiet ---------------------------------------------------------------------------- */

bool column_is_account(const struct column_id *id)
{
	static const char *const fields[] = {
		"uid",
		"resourceVersion",
		"generation",
		"selfLink",
		"creationTimestamp",
		"deletionTimestamp",
		"managedFields",
		"deletionGracePeriodSeconds",
	};

	if (id->part == PART_ORDER || id->part == PART_EMPTY)
		return true;
	for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
		if (is_metadata(id, fields[i]))
			return true;
	return is_metadata(id, "annotations") && is(id->entry, LAST_APPLIED_ANNOTATION);
}

static bool say_the_same(const struct choice *choice)
{
	for (size_t i = 1; i < choice->count; i++)
		if (!bytes_equal(choice->rivals[i].sibling->value,
				 choice->rivals[0].sibling->value))
			return false;
	return true;
}

bool choices_conflict(const struct choices *choices)
{
	if (choices->uids > 1 && !choices->adopted)
		return true;
	for (size_t i = 0; i < choices->count; i++)
		if (!choices->list[i].quiet)
			return true;
	return false;
}

/* --- one name, several uids ------------------------------------------------------------------- */

/* Whether this is the first birth of its uid. */
static bool is_first(const struct state *state, size_t at)
{
	for (size_t i = 0; i < at; i++)
		if (bytes_equal(state->births[i].uid, state->births[at].uid))
			return false;
	return true;
}

/* What tells two objects apart that say the same. */
static bool is_identity(const struct column_id *id)
{
	return is_metadata(id, "uid") || is_metadata(id, "creationTimestamp") ||
	       is_metadata(id, "resourceVersion") || is_metadata(id, "generation") ||
	       is_metadata(id, "managedFields") || (is_metadata(id, "") && id->part == PART_ORDER);
}

static size_t skip_identity(const struct view *view, size_t at)
{
	while (at < view->count && is_identity(&view->columns[at].id))
		at++;
	return at;
}

static bool are_alike(const struct view *a, const struct view *b)
{
	size_t i = skip_identity(a, 0), j = skip_identity(b, 0);

	while (i < a->count && j < b->count) {
		if (!column_id_equal(&a->columns[i].id, &b->columns[j].id) ||
		    !bytes_equal(a->columns[i].bytes, b->columns[j].bytes))
			return false;
		i = skip_identity(a, i + 1);
		j = skip_identity(b, j + 1);
	}
	return i == a->count && j == b->count;
}

/* Compares what would be shown of each uid. */
static enum err find_adoption(const struct state *state, const struct policy *policy,
			      struct arena *arena, struct choices *choices)
{
	struct view first, view;
	enum err e = ERR_OK;

	for (size_t i = 0; i < state->count; i++)
		choices->uids += is_first(state, i);
	choices->adopted = choices->uids > 1;
	if (choices->adopted)
		e = view_make(state, policy, state->births[0].uid, arena, &first);
	for (size_t i = 1; !e && choices->adopted && i < state->count; i++) {
		if (!is_first(state, i))
			continue;
		e = view_make(state, policy, state->births[i].uid, arena, &view);
		if (!e)
			choices->adopted = are_alike(&first, &view);
	}
	return e;
}

/* --- one column ------------------------------------------------------------------------------- */

static const struct sibling *shown_of(const struct view *view, const struct column_id *id)
{
	for (size_t i = 0; i < view->count; i++)
		if (column_id_equal(&view->columns[i].id, id))
			return view->shown[i];
	return NULL;
}

static enum choice_reason reason_of(const struct view *view, const struct column_id *id,
				    const struct sibling *sibling, const struct sibling *shown)
{
	const struct lead *lead = view_lead(view, id);
	enum choice_reason reason = CHOICE_OWNER; /* nothing of the column is shown */

	if (lead &&
	    (lead_hides(lead, sibling) || (shown && dot_equal(&shown->dot, &lead->shown->dot))))
		return lead == &view->type ? CHOICE_TYPE : CHOICE_SPEC;
	if (shown)
		sibling_order(&view->judge, id, sibling, shown, &reason);
	return reason;
}

static bool has_write(const struct choice *choice, const struct dot *dot)
{
	for (size_t i = 0; i < choice->count; i++)
		if (dot_equal(&choice->rivals[i].sibling->dot, dot))
			return true;
	return false;
}

/* Keeps the effective rival first. */
static void add_rival(struct choice *choice, struct rival rival)
{
	size_t at = rival.reason == CHOICE_SHOWN ? 0 : choice->count;

	memmove(&choice->rivals[at + 1], &choice->rivals[at],
		(choice->count++ - at) * sizeof(rival));
	choice->rivals[at] = rival;
}

/* `version` is the type that one write of an atomic object wrote. */
static bool add_if_absent(const struct view *view, const struct sibling *version,
			  struct choice *choice)
{
	bool has_won = dot_equal(&version->dot, &view->type.shown->dot);
	struct sibling *absent;

	/* A column that was written before the object became atomic can be effective anyway. */
	if (has_write(choice, &version->dot) ||
	    (has_won && choice->rivals[0].reason == CHOICE_SHOWN))
		return true;
	absent = arena_alloc(view->arena, sizeof(*absent));
	if (!absent)
		return false;
	*absent = (struct sibling){.dot = version->dot, .stamp = version->stamp};
	add_rival(choice, (struct rival){absent, has_won ? CHOICE_SHOWN : CHOICE_TYPE, true});
	return true;
}

static bool add_absences(const struct view *view, struct choice *choice)
{
	for (size_t i = 0; i < view->pool_count; i++) {
		const struct cell *cell = view->pool[i];

		if (cell->id.part != PART_TYPE || cell->id.field.size)
			continue;
		for (size_t j = 0; j < cell->count; j++)
			if (!add_if_absent(view, &cell->siblings[j], choice))
				return false;
	}
	return true;
}

/* A column that none of the whole versions wrote has not won or lost with them. */
static bool is_of_a_version(const struct view *view, const struct choice *choice)
{
	for (size_t i = 0; i < view->type.hidden_count; i++)
		if (has_write(choice, view->type.hidden[i]))
			return true;
	return has_write(choice, &view->type.shown->dot);
}

/* The siblings of cells [from, to), which are one column. */
static bool fill(const struct view *view, size_t from, size_t to, struct choice *choice)
{
	const struct sibling *shown = shown_of(view, choice->id);
	size_t count = 1 + view->type.hidden_count;

	for (size_t i = from; i < to; i++)
		count += view->pool[i]->count;
	choice->rivals = arena_calloc(view->arena, count, sizeof(*choice->rivals));
	if (!choice->rivals)
		return false;
	for (size_t i = from; i < to; i++)
		for (size_t j = 0; j < view->pool[i]->count; j++) {
			struct rival rival = {.sibling = &view->pool[i]->siblings[j]};

			if (rival.sibling != shown)
				rival.reason = reason_of(view, choice->id, rival.sibling, shown);
			add_rival(choice, rival);
		}
	if (choice->is_atomic && is_of_a_version(view, choice) && !add_absences(view, choice))
		return false;
	choice->quiet = column_is_account(choice->id) || say_the_same(choice);
	return true;
}

static void hide_rivals(struct choice *choice)
{
	for (size_t i = 0; i < choice->count; i++)
		choice->rivals[i].reason = CHOICE_WHOLE;
	choice->quiet = column_is_account(choice->id);
}

static enum err list_choices(const struct view *view, struct choices *choices)
{
	const struct column_id *whole = NULL; /* the last undivided field that is shown */

	choices->list = arena_calloc(view->arena, view->pool_count + 1, sizeof(*choices->list));
	if (!choices->list)
		return fault(ERR_NOMEM, "choices of %zu columns", view->pool_count);
	for (size_t from = 0, to; from < view->pool_count; from = to) {
		const struct column_id *id = &view->pool[from]->id;
		bool is_atomic = view_lead(view, id) == &view->type;
		bool is_hidden = !is_atomic && whole && column_hides(whole, id);

		if (!is_hidden && id->part == PART_WHOLE && shown_of(view, id))
			whole = id;
		for (to = from + 1;
		     to < view->pool_count && column_id_equal(&view->pool[to]->id, id);)
			to++;
		if (to == from + 1 && view->pool[from]->count < 2 && !is_atomic && !is_hidden)
			continue;
		choices->list[choices->count] = (struct choice){.id = id, .is_atomic = is_atomic};
		if (!fill(view, from, to, &choices->list[choices->count++]))
			return fault(ERR_NOMEM, "the siblings of a column");
		if (is_hidden)
			hide_rivals(&choices->list[choices->count - 1]);
	}
	return ERR_OK;
}

enum err state_choices(const struct state *state, const struct policy *policy, struct arena *arena,
		       struct choices *ret_choices)
{
	struct choices choices = {.uids = 0};
	struct view view;
	enum err e;

	*ret_choices = choices;
	if (!state->count)
		return ERR_OK;
	choices.shown = state_shown_birth(state, policy);
	e = find_adoption(state, policy, arena, &choices);
	if (!e)
		e = view_make(state, policy, choices.shown->uid, arena, &view);
	if (e)
		return e;
	choices.facts = view.judge.facts;
	e = list_choices(&view, &choices);
	if (!e)
		*ret_choices = choices;
	return e;
}
