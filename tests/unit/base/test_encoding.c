/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/encoding.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define ROOM_BYTES 4096

static void expect(struct bytes file, size_t bytes_max, bool is_valid, struct bytes wanted)
{
	struct buffer text = BUFFER_INIT(bytes_max);

	assert_true(buffer_append(&text, file));
	assert_int_equal(encoding_decode(&text), is_valid);
	assert_int_equal(text.size, wanted.size);
	assert_true(bytes_equal(buffer_bytes(&text), wanted));
	buffer_fini(&text);
}

#define EXPECT_TEXT(file, text) expect(BYTES_LITERAL(file), ROOM_BYTES, true, BYTES_LITERAL(text))
#define EXPECT_REFUSAL(file) expect(BYTES_LITERAL(file), ROOM_BYTES, false, BYTES_LITERAL(file))

static void utf8_loses_only_its_byte_order_mark(void **state)
{
	(void)state;
	EXPECT_TEXT("", "");
	EXPECT_TEXT("\xef\xbb\xbf", "");
	EXPECT_TEXT("\xef\xbb\xbfx\r\n\xef\xbb\xbfy", "x\r\n\xef\xbb\xbfy");
	EXPECT_TEXT("K\xf6ln\0x\0", "K\xf6ln\0x\0");
}

static void utf16_becomes_utf8_in_both_byte_orders(void **state)
{
	(void)state;
	EXPECT_TEXT("\xff\xfe", "");
	EXPECT_TEXT("\xff\xfex\0\xf6\0\x3c\xd8\xea\xdf\x71\x67", "xö\U0001f3ea東");
	EXPECT_TEXT("\xfe\xff\0x\0\xf6\x67\x71\xd8\x3c\xdf\xea", "xö東\U0001f3ea");
}

static void malformed_utf16_is_refused_and_stays_unchanged(void **state)
{
	(void)state;
	EXPECT_REFUSAL("\xff\xfex\0y");		    /* half a unit */
	EXPECT_REFUSAL("\xff\xfex\0\x3c\xd8");	    /* half a surrogate pair */
	EXPECT_REFUSAL("\xff\xfe\x41\xd8x\0");	    /* the same, before another character */
	EXPECT_REFUSAL("\xfe\xff\xdc\x41\xdc\x41"); /* two low surrogates */
	EXPECT_REFUSAL("\xff\xfex\0\0\0y\0");	    /* a NUL character */
	EXPECT_REFUSAL("\xff\xfe\0\0x\0\0\0");	    /* UTF-32 */
}

static void a_text_grows_up_to_the_maximum_of_its_buffer(void **state)
{
	uint8_t file[2 + 2 * 1000] = {0xfe, 0xff}, text[3 * 1000];

	(void)state;
	memset(file + 2, 0x4e, sizeof(file) - 2);
	for (size_t i = 0; i < sizeof(text); i++)
		text[i] = (uint8_t)"\xe4\xb9\x8e"[i % 3];
	expect(bytes_of(file, sizeof(file)), sizeof(text), true, bytes_of(text, sizeof(text)));
	expect(bytes_of(file, sizeof(file)), sizeof(text) - 1, false, bytes_of(file, sizeof(file)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(utf8_loses_only_its_byte_order_mark),
		cmocka_unit_test(utf16_becomes_utf8_in_both_byte_orders),
		cmocka_unit_test(malformed_utf16_is_refused_and_stays_unchanged),
		cmocka_unit_test(a_text_grows_up_to_the_maximum_of_its_buffer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
