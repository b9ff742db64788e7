/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/object/label_selector.h"

#include "sync/core/object/object_json.h"

#include <errno.h>
#include <stdlib.h>

#define SPACES " \t\r\n"
#define VALUE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
#define KEY_CHARACTERS VALUE_CHARACTERS "/"

enum label_operator { IN, NOT_IN, EXISTS, DOES_NOT_EXIST, GREATER, LESS, OPERATOR_COUNT };

static const char *const operator_names[] = {"In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"};

static bool skip(const char **at, const char *token)
{
	*at += strspn(*at, SPACES);
	if (strncmp(*at, token, strlen(token)) != 0)
		return false;
	*at += strlen(token);
	return true;
}

static json_t *take_word(const char **at, const char *characters)
{
	const char *start = *at + strspn(*at, SPACES);

	*at = start + strspn(start, characters);
	return json_stringn(start, (size_t)(*at - start));
}

static bool take_set(const char **at, json_t *values)
{
	if (!skip(at, "("))
		return false;
	do {
		if (json_array_append_new(values, take_word(at, VALUE_CHARACTERS)))
			return false;
	} while (skip(at, ","));
	return skip(at, ")");
}

/* Reads what follows a key.  Returns OPERATOR_COUNT for a syntax error. */
static enum label_operator take_comparison(const char **at, json_t *values)
{
	static const struct {
		const char *token;
		enum label_operator operation;
	} signs[] = {{"!=", NOT_IN}, {"==", IN}, {"=", IN}, {">", GREATER}, {"<", LESS}};

	for (size_t i = 0; i < sizeof(signs) / sizeof(*signs); i++)
		if (skip(at, signs[i].token))
			return json_array_append_new(values, take_word(at, VALUE_CHARACTERS))
				       ? OPERATOR_COUNT
				       : signs[i].operation;
	if (skip(at, "in"))
		return take_set(at, values) ? IN : OPERATOR_COUNT;
	if (skip(at, "notin"))
		return take_set(at, values) ? NOT_IN : OPERATOR_COUNT;
	return EXISTS;
}

static json_t *take_requirement(const char **at)
{
	bool is_negated = skip(at, "!");
	json_t *key = take_word(at, KEY_CHARACTERS), *values = json_array(), *requirement = NULL;
	enum label_operator operation = is_negated ? DOES_NOT_EXIST : take_comparison(at, values);

	if (json_string_length(key) && operation != OPERATOR_COUNT)
		requirement = json_pack("{sOsssO}", "key", key, "operator",
					operator_names[operation], "values", values);
	json_decref(key);
	json_decref(values);
	return requirement;
}

json_t *label_selector_parse(const char *text, const char **ret_problem)
{
	json_t *selector = json_pack("{s[]}", "matchExpressions");
	json_t *requirements = json_object_get(selector, "matchExpressions");
	bool ok = true;

	if (text[strspn(text, SPACES)])
		do
			ok = !json_array_append_new(requirements, take_requirement(&text));
		while (ok && skip(&text, ","));
	if (!ok || text[strspn(text, SPACES)])
		*ret_problem = "expected KEY=VALUE, KEY!=VALUE, KEY in (A,B), KEY notin (A,B), KEY "
			       "or !KEY, with commas between";
	else
		*ret_problem = label_selector_check(selector);
	if (!*ret_problem)
		return selector;
	json_decref(selector);
	return NULL;
}

static enum label_operator operator_of(const json_t *requirement)
{
	enum label_operator operation = IN;

	while (operation < OPERATOR_COUNT &&
	       !object_json_is(requirement, "operator", operator_names[operation]))
		operation++;
	return operation;
}

static bool read_integer(const json_t *string, long long *ret_number)
{
	const char *text = json_string_value(string);
	char *end;

	if (!text || !*text)
		return false;
	errno = 0;
	*ret_number = strtoll(text, &end, 10);
	return !errno && !*end;
}

static const char *check_requirement(const json_t *requirement)
{
	const json_t *values = json_object_get(requirement, "values");
	size_t count = json_array_size(values);
	long long number;

	if (!*object_json_text(requirement, "key"))
		return "an expression has no key";
	for (size_t i = 0; i < count; i++)
		if (!json_is_string(json_array_get(values, i)))
			return "the values of an expression must be strings";
	switch (operator_of(requirement)) {
	case IN:
	case NOT_IN:
		return count ? NULL : "In and NotIn need at least one value";
	case EXISTS:
	case DOES_NOT_EXIST:
		return count ? "Exists and DoesNotExist take no values" : NULL;
	case GREATER:
	case LESS:
		return count == 1 && read_integer(json_array_get(values, 0), &number)
			       ? NULL
			       : "a comparison with > or < needs one integer";
	case OPERATOR_COUNT:
		break;
	}
	return "the operator must be In, NotIn, Exists or DoesNotExist";
}

const char *label_selector_check(const json_t *selector)
{
	json_t *labels = json_object_get(selector, "matchLabels"), *value;
	const json_t *expressions = json_object_get(selector, "matchExpressions");
	const char *problem = NULL, *key;

	if (!json_is_object(selector) ||
	    json_object_size(selector) != 0U + !!labels + !!expressions)
		return "a selector is an object with only matchLabels and matchExpressions";
	if (labels && !json_is_null(labels) && !json_is_object(labels))
		return "matchLabels must be an object";
	if (expressions && !json_is_null(expressions) && !json_is_array(expressions))
		return "matchExpressions must be a list";
	json_object_foreach(labels, key, value)
	{
		if (!json_is_string(value))
			return "the values of matchLabels must be strings";
	}
	for (size_t i = 0; !problem && i < json_array_size(expressions); i++)
		problem = check_requirement(json_array_get(expressions, i));
	return problem;
}

static bool is_met(const json_t *requirement, const json_t *labels)
{
	const json_t *label = json_object_get(labels, object_json_text(requirement, "key"));
	const json_t *values = json_object_get(requirement, "values");
	enum label_operator operation = operator_of(requirement);
	long long number, bound;

	if (operation == EXISTS || operation == DOES_NOT_EXIST)
		return !!label == (operation == EXISTS);
	if (operation == GREATER || operation == LESS)
		return read_integer(label, &number) &&
		       read_integer(json_array_get(values, 0), &bound) &&
		       (operation == GREATER ? number > bound : number < bound);
	for (size_t i = 0; i < json_array_size(values); i++)
		if (json_equal(label, json_array_get(values, i)))
			return operation == IN;
	return operation == NOT_IN;
}

bool label_selector_matches(const json_t *selector, const json_t *labels)
{
	json_t *wanted = json_object_get(selector, "matchLabels"), *value;
	const json_t *expressions = json_object_get(selector, "matchExpressions");
	const char *key;

	if (label_selector_check(selector))
		return false;
	json_object_foreach(wanted, key, value)
	{
		if (!json_equal(value, json_object_get(labels, key)))
			return false;
	}
	for (size_t i = 0; i < json_array_size(expressions); i++)
		if (!is_met(json_array_get(expressions, i), labels))
			return false;
	return true;
}
