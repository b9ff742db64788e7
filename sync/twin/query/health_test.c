/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/query/health_test.h"

#include "sync/core/object/object_json.h"
#include "sync/twin/query/json_path.h"

#include <stdio.h>

#define NUMBER_BYTES 32

/* --- validation ------------------------------------------------------------------------------- */

static bool is_path(const json_t *text)
{
	struct json_path *path =
		json_is_string(text) ? json_path_parse(json_string_value(text)) : NULL;
	bool is_valid = !text || path;

	json_path_free(path);
	return is_valid;
}

static bool is_text_list(const json_t *list)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (!json_is_string(json_array_get(list, i)))
			return false;
	return !list || json_array_size(list);
}

const char *health_test_check(const json_t *test)
{
	const json_t *path = json_object_get(test, "path"),
		     *equals = json_object_get(test, "equals");
	const json_t *values = json_object_get(test, "values");
	const json_t *reasons = json_object_get(test, "reasons");
	const json_t *status = json_object_get(test, "status");
	bool has_condition = *object_json_text(test, "condition");

	if (!has_condition && !path)
		return "set condition or path";
	if (!is_path(path))
		return "path must be a JSONPath such as .status.phase, with the comparison in "
		       "values";
	if (!is_path(equals))
		return "equals must be a JSONPath such as .spec.replicas";
	if (equals && !strchr(".{$@[", *json_string_value(equals)))
		return "equals takes a JSONPath such as .spec.replicas. For a fixed value, use "
		       "values";
	if (has_condition ? values || equals : status || reasons)
		return "use status and reasons with a condition, and values or equals without one";
	if (values && equals)
		return "use either values or equals";
	if (!is_text_list(values) || !is_text_list(reasons))
		return "values and reasons must list at least one string";
	if (status && !object_json_is(test, "status", "True") &&
	    !object_json_is(test, "status", "False") && !object_json_is(test, "status", "Unknown"))
		return "status must be \"True\", \"False\" or \"Unknown\"";
	return NULL;
}

/* --- evaluation ------------------------------------------------------------------------------- */

static json_t *find(const char *text, const json_t *object, struct health_finding *finding)
{
	struct json_path *path = json_path_parse(text);
	json_t *found = path ? json_path_find(path, object) : NULL;

	json_path_free(path);
	finding->is_over_limit |= !found;
	return found;
}

static bool is_listed(const json_t *list, const char *text)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (!strcmp(json_string_value(json_array_get(list, i)), text))
			return true;
	return false;
}

static void count(struct health_finding *finding, bool matches, struct object_health description)
{
	if (matches && !finding->matches++)
		finding->match = description;
	if (!matches && !finding->mismatches++)
		finding->mismatch = description;
}

static void test_condition(const json_t *test, const json_t *object, const json_t *condition,
			   struct health_finding *finding)
{
	const char *type = object_json_text(test, "condition");
	const char *wanted = object_json_text(test, "status");
	const char *status = object_json_text(condition, "status");
	const char *reason = object_json_text(condition, "reason");
	const json_t *reasons = json_object_get(test, "reasons");
	bool matches = !strcmp(status, *wanted ? wanted : "True") &&
		       (!reasons || is_listed(reasons, reason));

	if (!object_json_is(condition, "type", type))
		return;
	if (object_health_is_stale(object, condition)) {
		finding->stale++;
		finding->has_stale_match |= matches;
		return;
	}
	finding->is_dated |= json_is_integer(json_object_get(condition, "observedGeneration"));
	count(finding, matches,
	      object_health_because(OBJECT_PROGRESSING, "%s is %s%s%s%s", type, status,
				    *reason ? " (" : "", reason, *reason ? ")" : ""));
}

/* The path may find lists of conditions, or single ones. */
static void test_conditions(const json_t *test, const json_t *object, const json_t *found,
			    struct health_finding *finding)
{
	test_condition(test, object, found, finding);
	for (size_t i = 0; i < json_array_size(found); i++)
		test_condition(test, object, json_array_get(found, i), finding);
}

static bool is_set(const json_t *value)
{
	return json_is_true(value) || json_string_length(value) || json_array_size(value) ||
	       json_object_size(value) || json_number_value(value) > 0 ||
	       json_number_value(value) < 0;
}

/* NULL for a list, a map or null. */
static const char *text_of(const json_t *value, char room[NUMBER_BYTES])
{
	if (json_is_boolean(value))
		return json_is_true(value) ? "true" : "false";
	if (json_is_integer(value))
		snprintf(room, NUMBER_BYTES, "%lld", (long long)json_integer_value(value));
	else if (json_is_real(value))
		snprintf(room, NUMBER_BYTES, "%.15g", json_real_value(value));
	else
		return json_string_value(value);
	return room;
}

/* Controllers write the + of a version as -, because labels and image tags cannot contain it. */
static bool is_same(const json_t *value, const json_t *other)
{
	char rooms[2][NUMBER_BYTES];
	const char *a = text_of(value, rooms[0]), *b = text_of(other, rooms[1]);

	if (!a || !b)
		return json_equal(value, other);
	for (; *a && (*a == *b || (*a == '-' && *b == '+')); a++)
		b++;
	return *a == *b;
}

static void test_field(const json_t *test, const json_t *value, const json_t *others,
		       struct health_finding *finding)
{
	const json_t *values = json_object_get(test, "values");
	char room[NUMBER_BYTES];
	const char *text = text_of(value, room);
	bool matches = is_set(value);

	if (values)
		matches = text && is_listed(values, text);
	else if (others)
		matches = is_same(value, json_array_get(others, 0));
	if (!text || !*text)
		text = is_set(value) ? "set" : "empty";
	count(finding, matches,
	      object_health_because(OBJECT_PROGRESSING, "%s is %s", object_json_text(test, "path"),
				    text));
}

struct health_finding health_test_run(const json_t *test, const json_t *object)
{
	const char *type = object_json_text(test, "condition");
	const char *path = object_json_text(test, "path");
	const char *equals = object_json_text(test, "equals");
	struct health_finding finding = {0};
	json_t *found = find(*path ? path : ".status.conditions", object, &finding);
	json_t *others = *equals ? find(equals, object, &finding) : NULL;

	for (size_t i = 0; i < json_array_size(found); i++)
		if (*type)
			test_conditions(test, object, json_array_get(found, i), &finding);
		else
			test_field(test, json_array_get(found, i), others, &finding);
	if (json_is_true(json_object_get(test, "optional")))
		finding.is_skipped =
			*equals ? !is_set(json_array_get(others, 0))
				: !finding.matches && !finding.mismatches && !finding.stale;
	if (!finding.mismatches && finding.stale)
		finding.mismatch = object_health_because(OBJECT_PROGRESSING, OBJECT_NOT_OBSERVED);
	else if (!finding.mismatches)
		finding.mismatch =
			object_health_because(OBJECT_PROGRESSING, "%s%s is absent",
					      *type ? "the condition " : "", *type ? type : path);
	json_decref(found);
	json_decref(others);
	return finding;
}
