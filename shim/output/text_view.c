/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/output/text_view.h"

#include "shim/output/print.h"

#include <string.h>

/* The functions here return a new reference, or NULL if memory runs out. */
static json_t *view_of(const struct text_view *view, const char *member, json_t *value);

const char *text_label_of(const struct text_label *labels, const char *member)
{
	for (; labels && labels->member; labels++)
		if (!strcmp(labels->member, member))
			return labels->label;
	return member;
}

static json_t *view_of_string(const struct text_view *view, const char *member, json_t *value)
{
	for (const struct text_value *at = view->values; at && at->member; at++)
		if (!strcmp(at->member, member) && !strcmp(at->json, json_string_value(value)))
			return json_string(at->text);
	return json_incref(value);
}

static json_t *view_of_cell(const struct text_view *view, const struct text_column *column,
			    const json_t *row)
{
	for (size_t i = 0; i < TEXT_COLUMN_MEMBERS && column->members[i]; i++) {
		json_t *value = json_object_get(row, column->members[i]);

		if (value && (!json_is_array(value) || json_array_size(value)))
			return view_of(view, column->members[i], value);
	}
	return json_string("-");
}

static json_t *kept_if(bool ok, json_t *value)
{
	if (ok)
		return value;
	json_decref(value);
	return NULL;
}

static json_t *view_of_row(const struct text_view *view, const struct text_column *columns,
			   const json_t *row)
{
	json_t *cells = json_object();
	bool ok = cells;

	for (; ok && columns->label; columns++)
		ok = !json_object_set_new(cells, columns->label, view_of_cell(view, columns, row));
	return kept_if(ok, cells);
}

static json_t *view_of_list(const struct text_view *view, const char *member, const json_t *list)
{
	const struct text_column *columns = NULL;
	json_t *elements = json_array(), *element;
	bool ok = elements;
	size_t i;

	for (const struct text_view_table *at = view->tables; at && at->list; at++)
		if (!strcmp(at->list, member))
			columns = at->columns;
	json_array_foreach(list, i, element)
	{
		ok = ok &&
		     !json_array_append_new(elements, columns ? view_of_row(view, columns, element)
							      : view_of(view, member, element));
	}
	return kept_if(ok, elements);
}

static json_t *view_of_object(const struct text_view *view, json_t *object)
{
	json_t *members = json_object(), *value;
	bool ok = members;
	const char *name;

	json_object_foreach(object, name, value)
	{
		const char *label = text_label_of(view->labels, name);

		if (ok && label)
			ok = !json_object_set_new(members, label, view_of(view, name, value));
	}
	return kept_if(ok, members);
}

static json_t *view_of(const struct text_view *view, const char *member, json_t *value)
{
	if (print_is_data(member))
		return json_incref(value);
	if (json_is_string(value))
		return view_of_string(view, member, value);
	if (json_is_array(value))
		return view_of_list(view, member, value);
	return json_is_object(value) ? view_of_object(view, value) : json_incref(value);
}

/* An empty list alone would print as "no conflicts", which a partial answer cannot know. */
static bool qualify(json_t *answer)
{
	void *first = json_object_iter(answer);
	const json_t *list = json_object_iter_value(first);
	bool is_partial = json_is_false(json_object_get(answer, "complete"));
	json_t *text;

	if (is_partial && json_is_array(list) && !json_array_size(list)) {
		text = json_string("none found, but not all sites were searched");
		if (json_object_iter_set_new(answer, first, text))
			return false;
	}
	json_object_del(answer, "complete");
	return true;
}

void text_view_apply(const struct text_view *view, struct out *out)
{
	json_t *rewritten;

	if (out->err)
		return;
	rewritten = qualify(out->open[0]) ? view_of_object(view, out->open[0]) : NULL;
	if (!rewritten) {
		out->err = fault(ERR_NOMEM, "the text form of an answer");
		return;
	}
	json_decref(out->open[0]);
	out->open[0] = rewritten;
}
