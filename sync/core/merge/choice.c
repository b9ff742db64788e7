/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/merge/choice.h"

#include "sync/core/merge/removal.h"
#include "sync/core/merge/view.h"

bool column_hides(const struct column_id *whole, const struct column_id *id)
{
	return whole->part == PART_WHOLE && bytes_equal(whole->field, id->field) &&
	       (bytes_equal(whole->sub, id->sub) ? id->part > PART_WHOLE : !whole->sub.size);
}

/* Whether an object of this type cannot have the column. */
static bool is_foreign(const struct object_type *type, const struct column_id *id)
{
	return id->part != PART_TYPE && !removal_is_marker(id) &&
	       id->layout !=
		       (is(id->field, "metadata") ? type->metadata_layout : type->field_layout);
}

bool state_is_settled(const struct state *state)
{
	const struct birth *birth = state->births;
	struct object_type type;
	bool has_type = false;

	for (size_t i = 0; state->count == 1 && i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];

		if (removal_is_marker(&cell->id)) {
			if (removal_find_cell(&cell->id, state, birth->uid))
				return false;
			continue;
		}
		if (cell->id.part == PART_TYPE)
			has_type = object_type_read(cell->siblings->value, &type);
		if (cell->count > 1 || (i && column_hides(&cell[-1].id, &cell->id)) ||
		    (has_type && is_foreign(&type, &cell->id)))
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
		return !removal_is_marker(id);
	for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
		if (is_metadata(id, fields[i]))
			return true;
	return is_metadata(id, "annotations") && is(id->entry, LAST_APPLIED_ANNOTATION);
}

bool column_is_observed(const struct column_id *id)
{
	return is(id->field, "status");
}

static bool needs_no_decision(const struct column_id *id)
{
	return column_is_account(id) || column_is_observed(id);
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

/* The columns in which two objects with the same content can differ. */
static bool is_identity(const struct column_id *id)
{
	return column_is_observed(id) || removal_is_marker(id) || is_metadata(id, "uid") ||
	       is_metadata(id, "creationTimestamp") || is_metadata(id, "resourceVersion") ||
	       is_metadata(id, "generation") || is_metadata(id, "managedFields") ||
	       (is_metadata(id, "") && id->part == PART_ORDER);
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
	add_rival(choice,
		  (struct rival){absent, has_won ? CHOICE_SHOWN : CHOICE_TYPE, true, choice->id});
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
	size_t count = 2 + view->type.hidden_count;

	for (size_t i = from; i < to; i++)
		count += view->pool[i]->count;
	choice->rivals = arena_calloc(view->arena, count, sizeof(*choice->rivals));
	if (!choice->rivals)
		return false;
	for (size_t i = from; i < to; i++)
		for (size_t j = 0; j < view->pool[i]->count; j++) {
			struct rival rival = {&view->pool[i]->siblings[j], .id = choice->id};

			if (rival.sibling != shown)
				rival.reason = reason_of(view, choice->id, rival.sibling, shown);
			add_rival(choice, rival);
		}
	if (choice->is_atomic && is_of_a_version(view, choice) && !add_absences(view, choice))
		return false;
	choice->quiet = needs_no_decision(choice->id) || say_the_same(choice);
	return true;
}

static void hide_rivals(struct choice *choice, enum choice_reason reason)
{
	for (size_t i = 0; i < choice->count; i++) {
		choice->rivals[i].reason = reason;
		choice->rivals[i].is_absent = reason == CHOICE_REMOVED;
	}
	choice->quiet = needs_no_decision(choice->id);
}

/* Adds the effective value of the field to a choice whose cell has a foreign layout or a marker. */
static void add_effective(const struct view *view, const struct object_type *type,
			  struct column_id wanted, struct choice *choice)
{
	const struct column *column;

	wanted.layout = is(wanted.field, "metadata") ? type->metadata_layout : type->field_layout;
	column = column_id_find(view->columns, view->count, sizeof(*column), &wanted);
	if (!column)
		return;
	add_rival(choice, (struct rival){view->shown[column - view->columns], .id = &column->id});
	choice->quiet |= say_the_same(choice);
}

struct choice_search {
	const struct view *view;
	const struct state *state;
	struct bytes uid;
	struct object_type type;
	bool has_type;
	const struct column_id *whole; /* the last undivided field that is effective */
};

/* Why no sibling of the column can be effective.  CHOICE_SHOWN: one of them can. */
static enum choice_reason find_obstacle(struct choice_search *search, const struct column_id *id)
{
	if (removal_is_marker(id))
		return CHOICE_REMOVED;
	if (view_lead(search->view, id) == &search->view->type)
		return CHOICE_SHOWN;
	if (search->has_type && is_foreign(&search->type, id))
		return CHOICE_LAYOUT;
	if (search->whole && column_hides(search->whole, id))
		return CHOICE_WHOLE;
	if (id->part == PART_WHOLE && shown_of(search->view, id))
		search->whole = id;
	return CHOICE_SHOWN;
}

/* The cells [from, to) of the pool are one column. */
static enum err add_choice(struct choice_search *search, size_t from, size_t to,
			   struct choices *choices)
{
	const struct view *view = search->view;
	const struct column_id *id = &view->pool[from]->id;
	enum choice_reason obstacle = find_obstacle(search, id);
	bool is_atomic = view_lead(view, id) == &view->type;
	const struct cell *opposed = obstacle == CHOICE_REMOVED
					     ? removal_find_cell(id, search->state, search->uid)
					     : NULL;
	struct choice *choice = &choices->list[choices->count];

	if (obstacle == CHOICE_REMOVED && (!opposed || !shown_of(view, &opposed->id)))
		return ERR_OK;
	if (!obstacle && !is_atomic && to == from + 1 && view->pool[from]->count < 2)
		return ERR_OK;
	*choice = (struct choice){.id = id, .is_atomic = is_atomic && !obstacle};
	choices->count++;
	if (!fill(view, from, to, choice))
		return fault(ERR_NOMEM, "the siblings of a column");
	if (obstacle)
		hide_rivals(choice, obstacle);
	if (search->has_type && (opposed || obstacle == CHOICE_LAYOUT))
		add_effective(view, &search->type, opposed ? opposed->id : *id, choice);
	return ERR_OK;
}

static enum err list_choices(const struct view *view, const struct state *state,
			     struct choices *choices)
{
	struct choice_search search = {view, state, .uid = choices->shown->uid};
	enum err e = ERR_OK;

	search.has_type =
		view->type.shown && object_type_read(view->type.shown->value, &search.type);
	choices->list = arena_calloc(view->arena, view->pool_count + 1, sizeof(*choices->list));
	if (!choices->list)
		return fault(ERR_NOMEM, "choices of %zu columns", view->pool_count);
	for (size_t from = 0, to; !e && from < view->pool_count; from = to) {
		for (to = from + 1; to < view->pool_count &&
				    column_id_equal(&view->pool[to]->id, &view->pool[from]->id);)
			to++;
		e = add_choice(&search, from, to, choices);
	}
	return e;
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
	e = list_choices(&view, state, &choices);
	if (!e)
		*ret_choices = choices;
	return e;
}
