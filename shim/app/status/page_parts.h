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

static inline int trouble_rank(const json_t *trouble)
{
	enum severity severity = severity_named(text_of(trouble, "severity"));

	return severity_needs_operator(severity) ? (int)severity : 2;
}

/* The trouble_rank() of the worst problem in a sorted list; 2 if the list is empty. */
static inline int worst_rank(const json_t *troubles)
{
	return trouble_rank(json_array_get(troubles, 0));
}

/* 0 or 1 for a site that needs attention, as in worst_rank(); otherwise 2. */
int page_site_rank(const json_t *site);
void page_put_pair(struct html *html, const json_t *status);
void page_put_sites(struct html *html, const json_t *status);
void page_put_conflicts(struct html *html, const json_t *status);

#endif
