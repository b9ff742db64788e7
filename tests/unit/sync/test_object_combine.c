/* SPDX-License-Identifier: Apache-2.0 */
/* The three-way merge of JSON objects.  In these cases, ' stands for a quote, and ` for a quote
 * inside a string. */
#include "sync/core/object/object_combine.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define MAP "{'f:a':{}}"
#define KEYED "{'k:{`n`:1}':{'f:v':{}}}"
#define TWO_KEYS "{'k:{`n`:1,`p`:`TCP`}':{'f:v':{}}}"
#define SET "{'v:1':{}}"
#define ATOMIC "{}"
#define ABSENT ""

struct merge_case {
	const char *shape;
	const char *versions[COMBINE_SIDES];
	const char *result; /* or the path of the collision, which begins with x */
};

static json_t *object_with(const char *shape, const char *value)
{
	char text[1024], escaped[2048], *at = escaped;

	snprintf(text, sizeof(text),
		 "{'apiVersion':'v1','metadata':{'managedFields':[{'apiVersion':'v1','fieldsV1':{"
		 "'f:x':%s}},{'apiVersion':'v2','fieldsV1':{'f:x':" SET "}}]}%s%s}",
		 shape, *value ? ",'x':" : "", value);
	for (const char *from = text; *from; from++) {
		if (*from == '`')
			*at++ = '\\';
		*at++ = strchr("'`", *from) ? '"' : *from;
	}
	*at = 0;
	return json_loads(escaped, 0, NULL);
}

static void expect_all(const struct merge_case *cases, size_t count, bool omits_empty)
{
	for (size_t i = 0; i < count; i++) {
		const struct merge_case *each = &cases[i];
		struct combine_input input = {.omits_empty = omits_empty};
		struct combine_collision collision;
		json_t *result, *expected = NULL;

		for (int side = 0; side < COMBINE_SIDES; side++)
			input.versions[side] = object_with(each->shape, each->versions[side]);
		if (each->result[0] != 'x')
			expected = object_with(each->shape, each->result);
		result = object_combine(&input, &collision);
		if (expected ? !json_equal(result, expected)
			     : result || strcmp(collision.path, each->result) != 0)
			fail_msg("case %zu: %s", i,
				 result ? json_dumps(result, 0) : collision.path);
		for (int side = 0; side < COMBINE_SIDES; side++)
			json_decref(input.versions[side]);
		json_decref(result);
		json_decref(expected);
	}
}

#define EXPECT(cases, omits_empty) expect_all(cases, sizeof(cases) / sizeof(*(cases)), omits_empty)

static void test_maps_merge_by_entry(void **state)
{
	static const struct merge_case cases[] = {
		{MAP, {"{'a':1,'b':1}", "{'a':2,'b':1}", "{'a':1,'c':3}"}, "{'a':2,'c':3}"},
		{MAP, {ABSENT, "{'a':2}", "{'b':3}"}, "{'a':2,'b':3}"},
		{MAP, {"{'a':1}", "{'a':2}", "{'a':3}"}, "x.a"},
		{MAP, {"{'a':1,'b':1}", "{'b':1}", "{'a':3,'b':1}"}, "x.a"},
		{MAP, {"{'a':'1'}", ABSENT, "{'a':'1','b':'2'}"}, "{'b':'2'}"},
		{MAP, {"{'a':'1','b':'1'}", ABSENT, "{'a':'1'}"}, ABSENT},
		{MAP, {"{'a':1}", ABSENT, "{'a':1,'b':2}"}, "x"},
		{ATOMIC, {"{'a':1,'b':1}", "{'a':2,'b':1}", "{'a':1,'b':2}"}, "x"},
	};

	(void)state;
	EXPECT(cases, true);
}

static void test_lists_merge_only_by_their_keys(void **state)
{
	static const struct merge_case cases[] = {
		{KEYED,
		 {"[{'n':1},{'n':2}]", "[{'n':1,'v':5},{'n':2}]", "[{'n':1,'w':6},{'n':3}]"},
		 "[{'n':1,'v':5,'w':6},{'n':3}]"},
		{KEYED, {"[{'n':1}]", ABSENT, "[{'n':1},{'n':2}]"}, "[{'n':2}]"},
		{KEYED, {"[{'n':1},{'n':2}]", "[{'n':1}]", "[{'n':2}]"}, ABSENT},
		{"{'k:{`n`:`a`}':{'f:n':{}}}",
		 {"[{'n':'a'}]", "[{'n':'b'}]", "[{'n':'a','w':'b'}]"},
		 "x[{\"n\":\"a\"}]"},
		{KEYED, {"[{'n':1}]", "[{'n':1},{'n':1,'v':1}]", "[{'n':1},{'n':2}]"}, "x"},
		{TWO_KEYS,
		 {ABSENT, "[{'n':1,'p':'TCP'}]", "[{'n':1,'p':'UDP'}]"},
		 "[{'n':1,'p':'TCP'},{'n':1,'p':'UDP'}]"},
		{SET, {"[1,2]", "[2,3]", "[1,2,4]"}, "[2,3,4]"},
		{ATOMIC, {"[{'n':1}]", "[{'n':1},{'n':2}]", "[{'n':1},{'n':3}]"}, "x"},
	};

	(void)state;
	EXPECT(cases, true);
}

static void test_the_order_of_both_sides_is_kept(void **state)
{
	static const struct merge_case cases[] = {
		{SET, {"[1,2]", "[1,2,5]", "[3,1,4,2]"}, "[3,1,4,2,5]"},
		{SET, {"[1,2,3]", "[1,2,4,3]", "[3,2,1]"}, "[4,3,2,1]"},
		{SET, {"[1,2,3]", "[3,2,1]", "[1,4,2,3]"}, "[3,4,2,1]"},
		{SET, {"[1,2,3]", "[3,2,1]", "[3,2,1,4]"}, "[3,2,1,4]"},
		{SET, {"[1,2,3]", "[3,2,1]", "[2,1,3]"}, "x"},
	};

	(void)state;
	EXPECT(cases, true);
}

static void test_a_custom_resource_tells_an_empty_value_from_a_removed_one(void **state)
{
	static const struct merge_case cases[] = {
		{SET, {"[1]", "[]", "[1,2]"}, "[2]"},
		{SET, {"[1,2]", "[1]", "[2]"}, "[]"},
		{SET, {"[1]", ABSENT, "[1,2]"}, "x"},
		{MAP, {"{'a':'1'}", ABSENT, "{'a':'1','b':'2'}"}, "x"},
	};

	(void)state;
	EXPECT(cases, false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_maps_merge_by_entry),
		cmocka_unit_test(test_lists_merge_only_by_their_keys),
		cmocka_unit_test(test_the_order_of_both_sides_is_kept),
		cmocka_unit_test(test_a_custom_resource_tells_an_empty_value_from_a_removed_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
