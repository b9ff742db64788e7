/* SPDX-License-Identifier: Apache-2.0 */
/* test_witness_token.c - the file with the token of a witness, as people save it. */
#include "shim/base/small_file.h"
#include "shim/pair/witness/witness_token.h"
#include "tests/unit/files/failing.h"

#include <string.h>

#define TOKEN "0123456789abcdef"
#define UTF16_FILE "\xff\xfeg\0h\0i\0j\0k\0l\0m\0n\0o\0p\0q\0r\0s\0t\0u\0v\0\r\0\n\0"

static char token[WITNESS_TOKEN_BYTES], problem[PAIR_PROBLEM_BYTES];

static bool is_accepted(const char *text)
{
	text_write("token", text);
	return witness_token_read("token", token, problem);
}

static void test_an_editor_does_not_change_the_token(void **state)
{
	static const char *const texts[] = {TOKEN, (" \t" TOKEN "\r\n\r\n"),
					    ("\xef\xbb\xbf" TOKEN "\r\n")};

	(void)state;
	failing_new_directory();
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
		assert_true(is_accepted(texts[i]));
		assert_string_equal(token, TOKEN);
	}
	assert_true(small_file_replace("token", BYTES_LITERAL(UTF16_FILE), 0600));
	assert_true(witness_token_read("token", token, problem));
	assert_string_equal(token, "ghijklmnopqrstuv");
}

static void test_a_short_or_malformed_token_is_refused(void **state)
{
	static const char *const texts[] = {"", "\n", "0123456789abcde", (TOKEN "\n" TOKEN),
					    ("token: " TOKEN)};
	char letters[WITNESS_TOKEN_BYTES + 1] = "";

	(void)state;
	failing_new_directory();
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
		assert_false(is_accepted(texts[i]));
		assert_non_null(strstr(problem, "one line of 16 to 256"));
	}
	memset(letters, 'a', WITNESS_TOKEN_BYTES);
	assert_false(is_accepted(letters));
	assert_true(is_accepted(letters + 1));
	assert_false(witness_token_read("missing", token, problem));
	assert_non_null(strstr(problem, "No such file"));
}

static void test_a_new_token_is_usable_and_never_replaces_another(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		text_write("token", TOKEN);
		FAILING(!witness_token_create("token", problem));
		assert_true(text_is("token", TOKEN));
	}
	for (failing_start(FAIL_FILES); failing_next();) {
		FAILING(!witness_token_create("token", problem));
		assert_true(text_is("token", NULL) || witness_token_read("token", token, problem));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_an_editor_does_not_change_the_token),
		failing_test(test_a_short_or_malformed_token_is_refused),
		failing_test(test_a_new_token_is_usable_and_never_replaces_another),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
