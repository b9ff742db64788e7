/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/yaml_merge.h"

#include "shim/base/buffer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* The root's pairs as "key=value " each, values that are no text as "?". */
static void expect_pairs(const char *yaml, const char *expected)
{
	struct yaml_problem problem;
	yaml_document_t document;
	char text[512] = "";
	size_t next_line = 0, used = 0;
	yaml_node_t *root;

	if (yaml_text_load(bytes_of_string(yaml), &document, &next_line, &problem))
		fail_msg("%s: %s", yaml, problem.text);
	root = yaml_document_get_root_node(&document);
	for (yaml_node_pair_t *pair = root->data.mapping.pairs.start;
	     pair < root->data.mapping.pairs.top; pair++) {
		yaml_node_t *key = yaml_document_get_node(&document, pair->key);
		yaml_node_t *value = yaml_document_get_node(&document, pair->value);

		used += (size_t)snprintf(text + used, sizeof(text) - used, "%s=%s ",
					 (const char *)key->data.scalar.value,
					 value->type == YAML_SCALAR_NODE
						 ? (const char *)value->data.scalar.value
						 : "?");
	}
	yaml_document_delete(&document);
	assert_string_equal(text, expected);
	assert_int_equal(next_line, 0);
}

static void test_merged_blocks_are_in_their_place(void **state)
{
	(void)state;
	expect_pairs("x: &x {a: 1, b: 2}\n<<: *x\nb: 3\nc: 4\n", "x=? a=1 b=3 c=4 ");
	expect_pairs("x: &x {a: 1}\ny: &y {a: 2, b: 2}\n<<: [*x, *y]\n", "x=? y=? a=1 b=2 ");
	expect_pairs("x: &x {a: 1}\ny: &y {<<: *x, b: 2}\n<<: *y\n", "x=? y=? a=1 b=2 ");
	/* etcd's reader lets the merge win here; both are left for whoever reads the document. */
	expect_pairs("x: &x {a: 1}\na: 2\n<<: *x\n", "x=? a=2 a=1 ");
	expect_pairs("'<<': 1\n", "<<=1 ");
}

static void expect_refusal(const char *yaml, size_t line, const char *part)
{
	struct yaml_problem problem;
	yaml_document_t document;
	size_t next_line = 0;

	assert_int_equal(yaml_text_load(bytes_of_string(yaml), &document, &next_line, &problem),
			 ERR_MALFORMED);
	if (!strstr(problem.text, part) && !strstr(problem.mend, part))
		fail_msg("\"%s; %s\" does not say \"%s\"", problem.text, problem.mend, part);
	assert_int_equal(problem.line, line);
}

static void test_what_is_wrong_is_named_with_its_line(void **state)
{
	(void)state;
	expect_refusal("a: 1\nb:\n\tc: 2\n", 3, "not tabs");
	expect_refusal("a: 1\r\nb: caf\xe9\r\n", 2, "not UTF-8");
	expect_refusal("a:\xc2\xa0"
		       "1\nb: 1\n",
		       2, "no-break space");
	expect_refusal("a: 1\nb: *\n", 2, "quote the asterisk");
	expect_refusal("a: [1\n", 2, "missing colon, quote or bracket");
	expect_refusal("a: 1\n<<: 2\n", 2, "must be a mapping");
	expect_refusal("a: &a\n  <<: *a\n", 2, "circular");
}

/* libyaml alone takes minutes for some of these. */
static void test_what_would_take_too_long_is_refused(void **state)
{
	static const struct {
		const char *piece;
		const char *part;
	} cases[] = {{"[", "nested"},
		     {"{a: ", "nested"},
		     {"- ", "nested"},
		     {"%TAG !a! x\n", "begin with %"},
		     {"- &a x\n", "anchors"}};
	size_t size = YAML_TEXT_BYTES_MAX;
	char *text = calloc(1, size + 2);

	(void)state;
	assert_non_null(text);
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		size_t length = strlen(cases[i].piece);
		struct yaml_problem problem;
		yaml_document_t document;
		size_t next_line;

		for (size_t at = 0; at < size; at++)
			text[at] = cases[i].piece[at % length];
		assert_int_equal(
			yaml_text_load(bytes_of(text, size), &document, &next_line, &problem),
			ERR_MALFORMED);
		if (!strstr(problem.text, cases[i].part))
			fail_msg("%s: %s", cases[i].piece, problem.text);
	}
	assert_int_equal(yaml_text_load(bytes_of(text, size + 1), &(yaml_document_t){0}, &size,
					&(struct yaml_problem){0}),
			 ERR_MALFORMED);
	free(text);
}

/* A block of 300 lines in so many places. */
static enum err merge_often(int places)
{
	struct buffer text = BUFFER_INIT(YAML_TEXT_BYTES_MAX);
	struct yaml_problem problem;
	yaml_document_t document;
	size_t next_line;
	enum err e;

	assert_true(buffer_append(&text, BYTES_LITERAL("x: &x\n")));
	for (int i = 0; i < 300; i++)
		assert_true(buffer_append_format(&text, "  line%d: 1\n", i));
	for (int i = 0; i < places; i++)
		assert_true(buffer_append_format(&text, "place%d:\n  <<: *x\n", i));
	e = yaml_text_load(buffer_bytes(&text), &document, &next_line, &problem);
	buffer_fini(&text);
	if (!e)
		yaml_document_delete(&document);
	return e;
}

static void test_blocks_do_not_multiply_without_end(void **state)
{
	(void)state;
	assert_int_equal(merge_often(30), ERR_OK);
	assert_int_equal(merge_often(40), ERR_MALFORMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_merged_blocks_are_in_their_place),
		cmocka_unit_test(test_what_is_wrong_is_named_with_its_line),
		cmocka_unit_test(test_what_would_take_too_long_is_refused),
		cmocka_unit_test(test_blocks_do_not_multiply_without_end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
