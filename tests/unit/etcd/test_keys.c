/* SPDX-License-Identifier: Apache-2.0 */
/* test_keys.c - reads all keys from an etcd that is too slow for large pages. */
#define etcd_range slow_range
#include "sync/etcd/keys.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define KEYS 500

static int64_t keys_in_time;
static unsigned timeouts, sent, taken;
static char names[KEYS][8];

enum status slow_range(struct etcd_client *client, const struct range_op *op,
		       struct etcd_page *page, char problem[STORE_PROBLEM_BYTES])
{
	static struct kv kvs[KEYS];
	size_t count = 0;

	(void)client;
	if (op->limit > keys_in_time) {
		timeouts++;
		snprintf(problem, STORE_PROBLEM_BYTES, "timed out");
		return STATUS_DEADLINE_EXCEEDED;
	}
	for (; sent < KEYS && (int64_t)count < op->limit; sent++) {
		snprintf(names[sent], sizeof(names[sent]), "k%03u", sent % 1000);
		kvs[count++] = (struct kv){.key = bytes_of_string(names[sent])};
	}
	assert_true(bytes_compare(op->key, kvs[0].key) <= 0);
	page->result = (struct range_result){.kvs = kvs, .kv_count = count, .more = sent < KEYS};
	return STATUS_OK;
}

static enum err take(void *context, const struct kv *kv, char *problem)
{
	(void)context;
	(void)problem;
	assert_true(bytes_equal(kv->key, bytes_of_string(names[taken++])));
	return ERR_OK;
}

static enum err read_with(int64_t limit)
{
	struct range_op op = {.key = BYTES_LITERAL("k"), .limit = FIRST_KEYS};
	char problem[STORE_PROBLEM_BYTES] = "";
	struct etcd_page page = {0};

	keys_in_time = limit;
	timeouts = sent = taken = 0;
	return pages_read(NULL, &op, &(struct keys_taker){take, NULL}, &page, problem);
}

static void test_a_page_that_times_out_is_repeated_with_fewer_keys(void **state)
{
	(void)state;
	assert_int_equal(read_with(100), ERR_OK);
	assert_int_equal(taken, KEYS);
	assert_int_equal(timeouts, 1);
}

static void test_an_etcd_that_answers_nothing_is_an_error(void **state)
{
	(void)state;
	assert_int_not_equal(read_with(0), ERR_OK);
	assert_int_equal(timeouts, 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_page_that_times_out_is_repeated_with_fewer_keys),
		cmocka_unit_test(test_an_etcd_that_answers_nothing_is_an_error),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
