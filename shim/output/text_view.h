/* SPDX-License-Identifier: Apache-2.0 */
/* text_view.h - gives the text form of an answer its own labels, values and table columns.
 *
 * The names and values of a JSON answer are a released interface, while the text form may use
 * clearer words.  A view rewrites a finished answer in place, just before it is printed as text.
 * The members "value", "object" and "differences" hold users' data, which a view never changes.
 * The member "complete" is left out: an incomplete answer also has a "warning".
 *
 * Each array of a view ends with a zeroed entry, and may be NULL.
 * Errors: NOMEM stays with the answer (out.h). */
#ifndef SHIM_OUTPUT_TEXT_VIEW_H
#define SHIM_OUTPUT_TEXT_VIEW_H

#include "shim/output/out.h"

#define TEXT_COLUMN_MEMBERS 3

struct text_label {
	const char *member;
	const char *label; /* NULL: the text form omits the member */
};

/* Applies to a member's string, and to the strings in its list. */
struct text_value {
	const char *member;
	const char *json;
	const char *text;
};

/* A cell shows the first of the members that its row has, or "-". */
struct text_column {
	const char *label;
	const char *members[TEXT_COLUMN_MEMBERS];
};

/* The rows of this list have exactly these columns, whatever members they have. */
struct text_view_table {
	const char *list;
	const struct text_column *columns;
};

struct text_view {
	const struct text_label *labels;
	const struct text_value *values;
	const struct text_view_table *tables;
};

void text_view_apply(const struct text_view *view, struct out *out);
/* Returns the member's own name if it has no label. */
const char *text_label_of(const struct text_label *labels, const char *member);

#endif
