/* SPDX-License-Identifier: Apache-2.0 */
/* page_pair.c - the panel of an HA pair: both members and the witness. */
#include "shim/app/status/page_parts.h"

#include <inttypes.h>

static const char *class_of(const char *state)
{
	if (!strcmp(state, "leader") || !strcmp(state, "follower") || !strcmp(state, "in sync") ||
	    !strcmp(state, "available"))
		return "good";
	if (!strcmp(state, "none") || !strcmp(state, "not contacted yet"))
		return "";
	return !strcmp(state, "not serving") ? "bad" : "warn";
}

/* The caller adds a note, and ends the tile with end_tile(). */
static void begin_tile(struct html *html, const char *title, const char *detail, const char *state)
{
	html_format(html, "<div><dt>%s%s</dt><dd><span class=\"state %s\">%s</span><small>", title,
		    detail, class_of(state), state);
}

static void end_tile(struct html *html)
{
	html_raw(html, "</small></dd></div>");
}

static void put_members(struct html *html, const json_t *pair)
{
	bool is_first = !strcmp(text_of(pair, "member"), "first");

	begin_tile(html, "This member", is_first ? " (first)" : " (second)",
		   text_of(pair, "state"));
	html_raw(html, json_is_true(json_object_get(pair, "behind")) ? "behind, at revision "
								     : "at revision ");
	html_number(html, number_of(pair, "revision"));
	end_tile(html);
	begin_tile(html, "Other member", is_first ? " (second)" : " (first)",
		   text_of(pair, "peer-state"));
	if (strcmp(text_of(pair, "peer-state"), "disconnected") != 0)
		html_text(html, text_of(pair, "other-address"));
	end_tile(html);
}

static void put_replication(struct html *html, const json_t *pair)
{
	begin_tile(html, "Replication", "", text_of(pair, "replication"));
	if (json_object_get(pair, "lag-revisions")) {
		html_raw(html, "lag in revisions: ");
		html_number(html, number_of(pair, "lag-revisions"));
	} else if (!strcmp(text_of(pair, "replication"), "in sync")) {
		html_raw(html, "no lag in acknowledged writes");
	} else if (json_object_get(pair, "copied-rows")) {
		html_raw(html, "rows copied: ");
		html_number(html, number_of(pair, "copied-rows"));
	} else {
		html_raw(html, "lag unknown");
	}
	end_tile(html);
}

static void put_kept_files(struct html *html, const json_t *files)
{
	const json_t *file;
	size_t i;

	if (!json_array_size(files))
		return;
	html_raw(html, "<h2>Kept files <small>data that the pair does not serve</small></h2>"
		       "<div class=table><table><thead><tr><th scope=col>Path<th scope=col>Kind"
		       "<th scope=col class=number>Size<th scope=col>Saved</thead><tbody>");
	json_array_foreach(files, i, file)
	{
		html_within(html, "<tr><th scope=row><code>", text_of(file, "path"), "</code>");
		html_within(html, "<td data-name=Kind>", text_of(file, "kind"),
			    "<td class=number data-name=Size>");
		html_bytes(html, number_of(file, "bytes"));
		html_within(html, "<td data-name=Saved>", text_of(file, "saved"), "");
	}
	html_raw(html, "</tbody></table></div>");
}

void page_put_pair(struct html *html, const json_t *status)
{
	const json_t *pair = json_object_get(status, "pair-status");

	if (!pair)
		return;
	html_format(html,
		    "<h2>HA pair <small>epoch %" PRId64 ", policy %s</small></h2>"
		    "<dl class=\"tiles pair\" id=pair>",
		    number_of(pair, "epoch"), text_of(pair, "policy"));
	put_members(html, pair);
	put_replication(html, pair);
	begin_tile(html, "Witness", "", text_of(pair, "witness-state"));
	html_text(html, json_object_get(pair, "witness-address")
				? text_of(pair, "witness-address")
				: "only the first member takes over automatically");
	end_tile(html);
	html_raw(html, "</dl>");
	put_kept_files(html, json_object_get(pair, "kept-files"));
}
