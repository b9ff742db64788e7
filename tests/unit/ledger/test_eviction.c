/* SPDX-License-Identifier: Apache-2.0 */
/* test_eviction.c - which records a full store drops. */
#include "sync/core/ledger/eviction.h"
#include "tests/unit/sync/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define ITEMS_MAX 40
#define GROUP_COUNT 5

/* Each letter is an item of one byte in that group.  A dash is an item that is dropped. */
static void expect(const char *before, size_t bytes_max, const char *after)
{
	struct eviction_item items[ITEMS_MAX] = {{0}};
	char left[ITEMS_MAX + 1] = {0};
	size_t count = strlen(before);

	for (size_t i = 0; i < count; i++)
		items[i] = (struct eviction_item){(uint64_t)before[i], 1, before[i] == '-'};
	assert_int_equal(eviction_choose(items, count, bytes_max), ERR_OK);
	for (size_t i = 0; i < count; i++)
		left[i] = (char)(items[i].is_dropped ? '-' : before[i]);
	assert_string_equal(left, after);
}

static void test_a_busy_group_loses_its_oldest_items_first(void **state)
{
	(void)state;
	expect("abbbbc", 6, "abbbbc");
	expect("abbbbc", 4, "a--bbc");
	expect("abbbbc", 3, "a---bc");
	expect("abbbbc", 0, "------");
	expect("", 0, "");
}

static void test_among_equal_groups_the_older_item_is_dropped_first(void **state)
{
	(void)state;
	expect("cba", 2, "-ba");
	expect("baab", 3, "-aab");
	expect("baab", 1, "---b");
}

static void test_dropped_items_take_no_space(void **state)
{
	(void)state;
	expect("a---bb", 3, "a---bb");
	expect("a---bb", 2, "a----b");
}

/* Follows the description in eviction.h step by step. */
static void choose_slowly(struct eviction_item *items, size_t count, size_t bytes_max)
{
	for (;;) {
		size_t bytes[GROUP_COUNT] = {0}, total = 0;
		struct eviction_item *next = NULL;

		for (size_t i = 0; i < count; i++) {
			size_t size = items[i].is_dropped ? 0 : items[i].bytes;

			bytes[items[i].group] += size;
			total += size;
		}
		for (size_t i = 0; i < count; i++)
			if (!items[i].is_dropped &&
			    (!next || bytes[items[i].group] > bytes[next->group]))
				next = &items[i];
		if (!next || total <= bytes_max)
			return;
		next->is_dropped = true;
	}
}

static void test_random_items_are_dropped_as_described(void **state)
{
	(void)state;
	random_start("eviction");
	for (unsigned run = 0; run < random_runs(5000); run++) {
		struct eviction_item items[ITEMS_MAX], wanted[ITEMS_MAX];
		size_t count = random_below(ITEMS_MAX), bytes_max = random_below(100);

		for (size_t i = 0; i < count; i++)
			items[i] = wanted[i] = (struct eviction_item){
				random_below(GROUP_COUNT), random_below(8), !random_below(6)};
		choose_slowly(wanted, count, bytes_max);
		assert_int_equal(eviction_choose(items, count, bytes_max), ERR_OK);
		for (size_t i = 0; i < count; i++)
			assert_int_equal(items[i].is_dropped, wanted[i].is_dropped);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_busy_group_loses_its_oldest_items_first),
		cmocka_unit_test(test_among_equal_groups_the_older_item_is_dropped_first),
		cmocka_unit_test(test_dropped_items_take_no_space),
		cmocka_unit_test(test_random_items_are_dropped_as_described),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
