/* SPDX-License-Identifier: Apache-2.0 */
/* What stands in an etcd of a site: texts and records are read as they were written, and nothing
 * else is taken for one. */
#include "sync/mirror/key_layout.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct arena arena;

static int setup(void **state)
{
	(void)state;
	arena_init(&arena, 1 << 22);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	arena_fini(&arena);
	return 0;
}

static void a_head_is_read_as_it_was_written(void **state)
{
	struct site_head head = {.number = 1234567, .chance = UINT64_C(0xfedcba9876543210)}, back;
	char text[LAYOUT_HEAD_BYTES + 1];

	(void)state;
	snprintf(head.leader, sizeof(head.leader), "hub-7f-0a1b");
	head_encode(&head, text);
	assert_string_equal(text, "1234567 fedcba9876543210 hub-7f-0a1b");
	assert_true(head_decode(bytes_of_string(text), &back));
	assert_int_equal(back.number, head.number);
	assert_int_equal(back.chance, head.chance);
	assert_string_equal(back.leader, head.leader);
}

static void a_long_value_is_not_there_twice(void **state)
{
	static uint8_t value[LAYOUT_COPY_BYTES_MAX + 1];
	struct key_record record = {.live = true,
				    .meta = BYTES_LITERAL("meta"),
				    .value = bytes_of(value, sizeof(value))};
	struct key_record back;
	struct bytes bytes;

	(void)state;
	assert_int_equal(key_record_encode(&record, &arena, &bytes), ERR_OK);
	assert_true(bytes.size < 100);
	assert_int_equal(key_record_decode(bytes, &arena, &back), ERR_OK);
	assert_true(back.live && back.is_separate && bytes_equal(back.meta, record.meta));
	assert_int_equal(back.copy, LAYOUT_HEAD); /* nowhere */
	for (record.copy = LAYOUT_COPIES; record.copy <= LAYOUT_OTHER_COPIES; record.copy++) {
		assert_int_equal(key_record_encode(&record, &arena, &bytes), ERR_OK);
		assert_int_equal(key_record_decode(bytes, &arena, &back), ERR_OK);
		assert_true(back.is_separate && back.copy == record.copy);
	}
	assert_int_equal(key_copy_encode(record.value, &arena, &bytes), ERR_OK);
	assert_int_equal(key_copy_decode(bytes, &arena, &back.value), ERR_OK);
	assert_true(bytes_equal(back.value, record.value));
	record.copy = LAYOUT_HEAD;
	record.value.size--;
	assert_int_equal(key_record_encode(&record, &arena, &bytes), ERR_OK);
	assert_int_equal(key_record_decode(bytes, &arena, &back), ERR_OK);
	assert_true(back.live && !back.is_separate && bytes_equal(back.value, record.value));
}

static void other_texts_are_no_heads(void **state)
{
	static const char *const texts[] = {"", "1", "1 2", "-1 00 hub", "x 00 hub"};
	struct site_head head;

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
		assert_false(head_decode(bytes_of_string(texts[i]), &head));
}

static void names_tell_their_part(void **state)
{
	enum layout_part part;
	struct bytes name, tail;

	(void)state;
	assert_true(layout_key("berlin", LAYOUT_KEYS, BYTES_LITERAL("/registry/a"), &arena, &name));
	assert_true(bytes_equal(name, BYTES_LITERAL("/sites.sync/berlin/k/registry/a")));
	assert_true(layout_part_of("berlin", name, &part, &tail));
	assert_int_equal(part, LAYOUT_KEYS);
	assert_true(bytes_equal(tail, BYTES_LITERAL("/registry/a")));
	assert_false(layout_part_of("berlin-2", name, &part, &tail));
}

static void what_is_known_of_a_key_comes_back(void **state)
{
	static uint8_t value[100000];
	struct key_record record = {.mod_revision = 42,
				    .live = true,
				    .meta = BYTES_LITERAL("\1\2\0\3"),
				    .value = {value, sizeof(value)}},
			  back;
	struct bytes bytes;

	(void)state;
	for (size_t i = 0; i < sizeof(value); i++)
		value[i] = (uint8_t)(i * i % 251);
	assert_int_equal(key_record_encode(&record, &arena, &bytes), ERR_OK);
	assert_int_equal(key_record_decode(bytes, &arena, &back), ERR_OK);
	assert_int_equal(back.mod_revision, 42);
	assert_true(back.live);
	assert_true(bytes_equal(back.meta, record.meta));
	assert_true(bytes_equal(back.value, record.value));
}

static void a_damaged_record_is_told(void **state)
{
	struct key_record record = {.live = true, .value = BYTES_LITERAL("a value of some length")},
			  back;
	struct bytes bytes;

	(void)state;
	assert_int_equal(key_record_encode(&record, &arena, &bytes), ERR_OK);
	for (size_t size = 0; size < bytes.size; size++)
		assert_int_equal(key_record_decode(bytes_of(bytes.data, size), &arena, &back),
				 ERR_DAMAGED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		CASE(a_head_is_read_as_it_was_written),
		CASE(other_texts_are_no_heads),
		CASE(names_tell_their_part),
		CASE(what_is_known_of_a_key_comes_back),
		CASE(a_long_value_is_not_there_twice),
		CASE(a_damaged_record_is_told),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
