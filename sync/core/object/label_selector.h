/* SPDX-License-Identifier: Apache-2.0 */
/* label_selector.h - Kubernetes label selectors, as strings and as LabelSelector objects.
 *
 * A string is parsed into a LabelSelector object, so one function matches both forms.
 * Ownership: the caller releases a parsed selector with json_decref().  Pure; any thread. */
#ifndef SYNC_TWIN_QUERY_LABEL_SELECTOR_H
#define SYNC_TWIN_QUERY_LABEL_SELECTOR_H

#include <jansson.h>
#include <stdbool.h>

/* Parses the syntax of `kubectl -l`: a=b, a==b, a!=b, a in (b,c), a notin (b,c), a, !a, a>1 and
 * a<1, with commas between.  On failure, returns NULL and a static phrase in `ret_problem`. */
json_t *label_selector_parse(const char *text, const char **ret_problem);

/* Returns NULL for a valid LabelSelector object, or a static phrase that says what is wrong. */
const char *label_selector_check(const json_t *selector);

/* `labels` is the object metadata.labels, or NULL.  As in Kubernetes, an empty selector matches
 * everything, and NULL matches nothing.  An invalid selector matches nothing. */
bool label_selector_matches(const json_t *selector, const json_t *labels);

#endif
