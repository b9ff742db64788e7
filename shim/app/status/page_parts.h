/* SPDX-License-Identifier: Apache-2.0 */
/* page_parts.h - what the files of the status page share.  Internal to shim/app/status. */
#ifndef SHIM_APP_STATUS_PAGE_PARTS_H
#define SHIM_APP_STATUS_PAGE_PARTS_H

#include "shim/app/status/html.h"
#include "shim/base/problem_table.h"

#include <string.h>

/* Of a member that is missing: "" and 0. */
static inline const char *text_of(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text ? text : "";
}

static inline int64_t number_of(const json_t *object, const char *name)
{
	return json_integer_value(json_object_get(object, name));
}

/* SEVERITY_NONE for NULL. */
static inline enum severity severity_of(const json_t *problem)
{
	return severity_named(json_string_value(json_object_get(problem, "severity")));
}

/* Whether a site that has joined has no connection, for whatever reason. */
static inline bool is_away(const json_t *site)
{
	return !strcmp(text_of(site, "state"), "away");
}

static inline bool has_status(const json_t *site, const char *status)
{
	return !strcmp(text_of(site, "status"), status);
}

/* page.c.  A page is what stands between page_begin() and page_end(). */
typedef void page_title_fn(struct html *html, const json_t *status);
void page_begin(struct html *html, const json_t *status, page_title_fn *title);
void page_end(struct html *html, const json_t *status, const char *json_name);
void page_put_troubles(struct html *html, const json_t *troubles);
void page_put_tiles(struct html *html, const json_t *status, const json_t *now);

/* page_site.c.  The list shows these parts of a site too.  Labels link to the list at `root`. */
void page_put_state(struct html *html, const json_t *site, const json_t *now);
void page_put_lag(struct html *html, const json_t *site);
void page_put_labels(struct html *html, const json_t *site, const char *root, size_t count_max);
void page_put_labels_problem(struct html *html, const json_t *status);

void page_put_words(struct html *html, const json_t *words); /* with commas between them */
void page_put_pair(struct html *html, const json_t *status);
/* The query of a link to the list, with the current filter. */
void page_put_query(struct html *html, const json_t *status, int64_t offset);
void page_put_sites(struct html *html, const json_t *status);
void page_put_conflicts(struct html *html, const json_t *status);

#endif
