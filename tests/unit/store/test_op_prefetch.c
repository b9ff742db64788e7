/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/op_prefetch.h"

#include "api/op.h"
#include "shim/store/internal.h"
#include "shim/store/write/cut.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define OPS (3 * INDEX_FIND_MAX + 2)

static uint8_t names[OPS];

static struct bytes name_of(size_t number)
{
	names[number] = (uint8_t)number;
	return bytes_of(&names[number], 1);
}

/* A put, a transaction with a compare and one without, in turns; the ops leave their list. */
static void check_ops(struct store *store, size_t count)
{
	struct compare compares[OPS];
	struct inbox_chain chain = {0};
	struct op_prefetch sight;
	struct cut cut = {0};
	struct op ops[OPS] = {0};

	for (size_t i = 0; i < count; i++) {
		compares[i] = (struct compare){.key = name_of(i)};
		ops[i].kind = i % 3 ? OP_TXN : OP_PUT;
		if (i % 3 == 0)
			ops[i].in.put.key = name_of(i);
		else if (i % 3 == 1)
			ops[i].in.txn =
				(struct txn_op){.compares = &compares[i], .compare_count = 1};
		inbox_chain_add(&chain, &ops[i].node);
	}
	op_prefetch_init(&sight, store, chain.first);
	for (size_t i = 0; i < count; i++) {
		assert_ptr_equal(cut_next(&cut, &chain.first), &ops[i]);
		assert_ptr_equal(op_prefetch_next(&sight),
				 i % 3 == 2 ? NULL : index_find(store->index, name_of(i)));
	}
}

static void test_each_op_gets_its_own_key(void **state)
{
	static struct store store;

	(void)state;
	assert_int_equal(index_new(&store.index), ERR_OK);
	for (size_t i = 0; i < OPS; i++)
		if (i % 5)
			assert_int_equal(
				index_add(store.index, name_of(i), &(struct version){.row = 1}),
				ERR_OK);
	for (size_t count = 0; count <= OPS; count++)
		check_ops(&store, count);
	index_free(store.index);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_op_gets_its_own_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
