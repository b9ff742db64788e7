/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/query/field_selector.h"

#include "shim/base/slice.h"
#include "sync/twin/query/json_path.h"
#include "sync/twin/query/json_print.h"

#include <stdlib.h>

#define SCALAR_BYTES_MAX 64 /* of a number, a boolean, or an empty list or object */

static bool take_term(const char **text, struct field_term *term)
{
	const char *start = *text + strspn(*text, " "), *at = start;
	size_t size = 0;

	term->path = json_path_take(&at);
	term->path_text = bytes_of(start, (size_t)(at - start));
	term->is_negated = *at == '!';
	at += term->is_negated;
	if (!term->path || *at++ != '=')
		return false;
	at += *at == '=' && !term->is_negated;
	term->value = calloc(strlen(at) + 1, 1);
	if (!term->value)
		return false;
	for (; *at && *at != ','; at++) {
		at += *at == '\\' && at[1];
		term->value[size++] = *at;
	}
	*text = at + (*at == ',');
	return true;
}

bool field_selector_parse(struct field_selector *selector, const char *text, const char **ret_rest)
{
	*selector = (struct field_selector){0};
	while (*text && selector->count < FIELD_SELECTOR_TERMS_MAX)
		if (!take_term(&text, &selector->terms[selector->count++]))
			break;
	*ret_rest = text;
	return !*text;
}

void field_selector_fini(struct field_selector *selector)
{
	for (size_t i = 0; i < selector->count; i++) {
		json_path_free(selector->terms[i].path);
		free(selector->terms[i].value);
	}
	selector->count = 0;
}

static bool equals(const json_t *value, const char *wanted)
{
	struct buffer text = BUFFER_INIT(SCALAR_BYTES_MAX);
	bool is_equal;

	if (json_is_string(value))
		return slice_is(bytes_of(json_string_value(value), json_string_length(value)),
				wanted);
	is_equal = json_print(&text, value) && slice_is(buffer_bytes(&text), wanted);
	buffer_fini(&text);
	return is_equal;
}

static bool any_equals(const json_t *found, const char *wanted)
{
	for (size_t i = 0; i < json_array_size(found); i++)
		if (equals(json_array_get(found, i), wanted))
			return true;
	return !json_array_size(found) &&
	       (!*wanted || !strcmp(wanted, "0") || !strcmp(wanted, "false"));
}

bool field_selector_test(struct field_selector *selector, const json_t *object, bool *ret_matches)
{
	bool matches = true;

	for (size_t i = 0; i < selector->count; i++) {
		struct field_term *term = &selector->terms[i];
		json_t *found = json_path_find(term->path, object);

		if (!found)
			return false;
		term->was_found = term->was_found || json_array_size(found);
		matches = matches && any_equals(found, term->value) != term->is_negated;
		json_decref(found);
	}
	*ret_matches = matches;
	return true;
}
