/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/base64.h"

#include <openssl/evp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define DATA_BYTES 300

static void fill(uint8_t data[DATA_BYTES])
{
	for (size_t i = 0; i < DATA_BYTES; i++)
		data[i] = (uint8_t)(255 - i * 7);
}

static void the_standard_encoding_equals_that_of_openssl(void **state)
{
	char text[BASE64_BYTES(DATA_BYTES)], wanted[BASE64_BYTES(DATA_BYTES)];
	uint8_t data[DATA_BYTES];

	(void)state;
	fill(data);
	for (int size = 0; size <= DATA_BYTES; size++) {
		size_t length = base64_encode(text, bytes_of(data, (size_t)size), BASE64_STANDARD);

		assert_int_equal(length, EVP_EncodeBlock((uint8_t *)wanted, data, size));
		assert_int_equal(length + 1, BASE64_BYTES(size));
		assert_string_equal(text, wanted);
	}
}

static void the_url_encoding_has_no_padding_and_decodes_in_place(void **state)
{
	char text[BASE64_BYTES(DATA_BYTES)];
	uint8_t data[DATA_BYTES];

	(void)state;
	base64_encode(text, BYTES_LITERAL("\xfb\xff"), BASE64_URL);
	assert_string_equal(text, "-_8");
	fill(data);
	for (size_t size = 0; size <= DATA_BYTES; size++) {
		size_t length = base64_encode(text, bytes_of(data, size), BASE64_URL), decoded;

		assert_true(base64_decode((uint8_t *)text, bytes_of(text, length), BASE64_URL,
					  &decoded));
		assert_int_equal(decoded, size);
		assert_memory_equal(text, data, size);
	}
}

static void invalid_texts_are_refused(void **state)
{
	static const char *const texts[] = {"A", "AAAAA", "AA==", "AA A", "-_8"};
	uint8_t data[8];
	size_t size;

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		assert_false(
			base64_decode(data, bytes_of_string(texts[i]), BASE64_STANDARD, &size));
	assert_true(base64_decode(data, BYTES_LITERAL("+/8"), BASE64_STANDARD, &size));
	assert_false(base64_decode(data, BYTES_LITERAL("+/8"), BASE64_URL, &size));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_standard_encoding_equals_that_of_openssl),
		cmocka_unit_test(the_url_encoding_has_no_padding_and_decodes_in_place),
		cmocka_unit_test(invalid_texts_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
