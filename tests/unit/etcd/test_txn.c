/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/txn.h"

#include "shim/base/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* A TxnResponse at revision 7.  Its first range has two of three keys, and its second has none. */
#define HEADER "\x0a\x02\x18\x07\x10\x01"
#define TWO_KEYS "\x1a\x10\x0a\x0e\x12\x03\x0a\x01x\x12\x03\x0a\x01y\x18\x01\x20\x03"
#define NO_KEYS "\x1a\x02\x0a\x00"
#define PUT_RESPONSE "\x1a\x02\x12\x00"
#define TRUNCATED_KEY "\x1a\x07\x0a\x05\x12\x03\x0a\x05x"

static void test_only_a_complete_answer_gives_results(void **state)
{
	const struct bytes answer = BYTES_LITERAL(HEADER TWO_KEYS NO_KEYS);
	struct range_result results[2];
	struct arena arena;

	(void)state;
	arena_init(&arena, MIB);
	assert_true(etcd_txn_results(answer, 2, &arena, results));
	assert_int_equal(results[0].kv_count, 2);
	assert_true(bytes_equal(results[0].kvs[1].key, BYTES_LITERAL("y")));
	assert_int_equal(results[0].count, 3);
	assert_true(results[0].more);
	assert_int_equal(results[1].kv_count, 0);
	assert_int_equal(results[1].revision, 7);

	for (size_t size = 0; size < answer.size; size++)
		assert_false(etcd_txn_results(bytes_of(answer.data, size), 2, &arena, results));
	assert_false(etcd_txn_results(BYTES_LITERAL(NO_KEYS), 1, &arena, results));
	assert_false(etcd_txn_results(BYTES_LITERAL(HEADER PUT_RESPONSE), 1, &arena, results));
	assert_false(etcd_txn_results(BYTES_LITERAL(HEADER TRUNCATED_KEY), 1, &arena, results));
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_a_complete_answer_gives_results),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
