/* SPDX-License-Identifier: Apache-2.0 */
/* site_filter.h - the filter of the status page's list of sites.
 *
 * A site matches if it matches every word, ignoring the case of ASCII letters:
 *	TEXT		part of its name, state, or one of its versions, labels or problems
 *	FIELD:TEXT	the same in one field: name, state, version, label or problem
 *	KEY=VALUE	exactly this label
 * Pure; any thread. */
#ifndef SHIM_APP_STATUS_SITE_FILTER_H
#define SHIM_APP_STATUS_SITE_FILTER_H

#include <jansson.h>
#include <stdbool.h>

/* The JSON values have the form that /status.json shows, and may be NULL. */
struct site_summary {
	const char *name;
	const char *state;
	json_t *versions;
	json_t *labels;
	json_t *problems;
};

bool site_filter_matches(const char *filter, const struct site_summary *site);

#endif
