/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/cut.h"

#include "api/op.h"
#include "shim/base/list.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* Behind a write of this store it would not fit, though that may be refused in the end. */
static void test_a_group_of_another_store_goes_alone(void **state)
{
	struct op ops[] = {{.kind = OP_PUT},	{.kind = OP_PUT}, {.kind = OP_REPLAY},
			   {.kind = OP_REPLAY}, {.kind = OP_PUT}, {.kind = OP_DEFRAGMENT}};
	static const size_t sizes[] = {2, 1, 1, 1, 1};
	struct inbox_chain chain = {0};
	struct inbox_node *node;

	(void)state;
	for (size_t i = 0; i < sizeof(ops) / sizeof(*ops); i++)
		inbox_chain_add(&chain, &ops[i].node);
	for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
		size_t size = 0;

		for (node = cut_take(&chain.first); node; node = node->next)
			size++;
		assert_int_equal(size, sizes[i]);
	}
	assert_null(cut_take(&chain.first));
}

static void test_what_comes_after_a_full_group_waits(void **state)
{
	struct op ops[] = {{.kind = OP_PUT}, {.kind = OP_PUT}, {.kind = OP_PUT}};
	struct inbox_chain chain = {0};
	struct cut cut = {0};

	(void)state;
	for (size_t i = 0; i < sizeof(ops) / sizeof(*ops); i++)
		inbox_chain_add(&chain, &ops[i].node);
	assert_ptr_equal(cut_next(&cut, &chain.first), &ops[0]);
	cut.is_full = true;
	assert_null(cut_next(&cut, &chain.first));
	assert_ptr_equal(cut.ops.first, &ops[0].node);
	assert_null(ops[0].node.next);
	assert_ptr_equal(cut_take(&chain.first), &ops[1].node);
	assert_ptr_equal(ops[1].node.next, &ops[2].node);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_group_of_another_store_goes_alone),
		cmocka_unit_test(test_what_comes_after_a_full_group_waits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
