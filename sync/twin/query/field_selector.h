/* SPDX-License-Identifier: Apache-2.0 */
/* field_selector.h - `kubectl --field-selector`, for any path of json_path.h.
 *
 * Terms are PATH=VALUE, PATH==VALUE and PATH!=VALUE, with commas between.  With =, one of the
 * values at the path must be equal; with !=, none.  Kubernetes omits zero values, so an absent
 * field equals "", "0" and "false".  In VALUE, a backslash protects the next character.
 * Ownership: the selector refers to the parsed text; release it with field_selector_fini(). */
#ifndef SYNC_TWIN_QUERY_FIELD_SELECTOR_H
#define SYNC_TWIN_QUERY_FIELD_SELECTOR_H

#include "shim/base/bytes.h"

#include <jansson.h>

#define FIELD_SELECTOR_TERMS_MAX 32

struct field_term {
	struct bytes path_text;
	struct json_path *path;
	char *value;
	bool is_negated;
	bool was_found; /* in any object so far; if not, the path may be misspelled */
};

/* Zeroed memory is a selector that matches everything. */
struct field_selector {
	struct field_term terms[FIELD_SELECTOR_TERMS_MAX];
	size_t count;
};

/* On failure, returns false and the rest of the text from the faulty term on. */
bool field_selector_parse(struct field_selector *selector, const char *text, const char **ret_rest);
void field_selector_fini(struct field_selector *selector);
/* Returns false beyond the limit of a search, or if there is no memory. */
bool field_selector_test(struct field_selector *selector, const json_t *object, bool *ret_matches);

#endif
