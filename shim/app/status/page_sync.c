/* SPDX-License-Identifier: Apache-2.0 */
/* page_sync.c - conflicts. */
#include "shim/app/status/page_parts.h"

#include <inttypes.h>
#include <stdio.h>

void page_put_words(struct html *html, const json_t *words)
{
	const json_t *word;
	size_t i;

	json_array_foreach(words, i, word)
	{
		html_raw(html, i ? ", " : "");
		html_text(html, json_string_value(word));
	}
}

static void put_column(struct html *html, const json_t *column)
{
	const char *field = text_of(column, "column");
	const json_t *because;
	size_t i;

	html_within(html, "<li><code>", strcmp(field, "the object") ? field : "(whole object)",
		    "</code>: ");
	html_prose(html, text_of(column, "rule"));
	json_array_foreach(json_object_get(column, "because"), i, because)
	{
		html_raw(html, "<br>");
		html_prose(html, json_string_value(because));
	}
	html_raw(html, "</li>");
}

/* The text is an introduction, a colon and a command, which may itself contain backticks. */
static void put_change(struct html *html, const char *text)
{
	const char *command = text ? strstr(text, "kedge conflicts ") : NULL;

	if (command)
		html_within(html, "<li>To choose the other version, run <code>", command,
			    "</code></li>");
}

static const char *conflict_state(const json_t *conflict)
{
	const char *state = text_of(conflict, "state");

	if (!strcmp(state, "held there"))
		return "pending approval at the peer";
	return strcmp(state, "held") ? state : "pending approval";
}

static void put_conflict(struct html *html, const json_t *conflict, size_t number)
{
	const json_t *explained = json_object_get(conflict, "explained");
	const json_t *column;
	size_t i;

	html_format(html, "<details id=c%zu><summary><code>", number);
	html_text(html, text_of(conflict, "key"));
	html_format(html, "</code><small>%s", conflict_state(conflict));
	if (json_array_size(json_object_get(conflict, "sites"))) {
		html_raw(html, ": written by ");
		page_put_words(html, json_object_get(conflict, "sites"));
		html_raw(html, "; effective: ");
		page_put_words(html, json_object_get(conflict, "shown"));
	}
	html_raw(html, "</small></summary><ul>");
	json_array_foreach(json_object_get(explained, "columns"), i, column)
	{
		put_column(html, column);
	}
	if (json_object_get(explained, "text"))
		html_within(html, "<li>", text_of(explained, "text"), "</li>");
	put_change(html,
		   json_string_value(json_array_get(json_object_get(explained, "changes"), 0)));
	if (json_object_get(conflict, "why"))
		html_within(html, "<li>", text_of(conflict, "why"), "</li>");
	html_raw(html, "</ul></details>");
}

void page_put_conflicts(struct html *html, const json_t *status)
{
	const json_t *conflicts = json_object_get(status, "conflicts");
	int64_t open = number_of(status, "conflicts-open");
	int64_t held = number_of(status, "conflicts-held");
	const json_t *conflict;
	size_t i;

	if (!conflicts)
		return;
	html_format(html,
		    "<h2>Conflicts <small>%" PRId64 " open, %" PRId64
		    " pending approval</small></h2>"
		    "<div class=table>",
		    open, held);
	if (!json_array_size(conflicts) && !open && !held)
		html_raw(
			html,
			"<p class=none>No conflict or change needs a decision on this server.</p>");
	json_array_foreach(conflicts, i, conflict)
	{
		put_conflict(html, conflict, i);
	}
	if ((int64_t)json_array_size(conflicts) < open + held)
		html_raw(html,
			 "<p class=none>To see all, run <code>kedge conflicts list</code>.</p>");
	html_raw(html, "</div>");
}
