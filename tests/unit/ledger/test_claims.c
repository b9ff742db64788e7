/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/claims.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COMMON 40 /* what the former incarnation wrote above it gets other names */

static const struct actor former = {.site.bytes = {1}, .incarnation = 1};
static const struct actor self = {.site.bytes = {1}, .incarnation = 2};
static const struct actor other = {.site.bytes = {2}, .incarnation = 1};

static void claim(struct claims *claims, uint64_t id, int64_t former_to)
{
	struct vector vector = {0};

	assert_int_equal(vector_add(&vector, &former, 1, former_to), ERR_OK);
	assert_int_equal(vector_add(&vector, &other, 1, 9), ERR_OK);
	assert_int_equal(claims_add(claims, id, &vector), ERR_OK);
	vector_fini(&vector);
}

static void test_a_row_with_other_names_has_no_claim_with_the_old_ones(void **state)
{
	const uint64_t stale = claim_number(1000, 1), sound = claim_number(2000, 0);
	struct dot renamed = {former, COMMON + 1}, common = {former, COMMON}, others = {other, 9};
	struct claims from = {0}, known = {0};
	const struct claim *found;

	(void)state;
	claim(&from, stale, COMMON + 3);
	claim(&from, sound, COMMON);
	assert_int_equal(claims_copy(&from, &known), ERR_OK);
	assert_int_equal(claims_forget(&from, &former, 1, COMMON, &self, &known), ERR_OK);
	assert_int_equal(known.count, 3);

	assert_int_equal(claims_forgotten(&known, sound, &self), sound);
	found = claims_find(&known, claims_forgotten(&known, stale, &self));
	assert_non_null(found);
	assert_int_not_equal(found->id, stale);
	assert_int_equal(found->id & 1, 1); /* the group */
	assert_false(vector_has(&found->vector, &renamed));
	assert_true(vector_has(&found->vector, &common));
	assert_true(vector_has(&found->vector, &others));
	/* Rows that keep their names keep it. */
	assert_true(vector_has(&claims_find(&known, stale)->vector, &renamed));
	claims_fini(&from);
	claims_fini(&known);
}

/* The vector covered it, and has forgotten the old names: who tells of it again tells those. */
static void test_a_row_with_other_names_has_no_claim_that_is_not_known(void **state)
{
	const struct claims none = {0};

	(void)state;
	assert_int_equal(claims_forgotten(&none, claim_number(1000, 1), &self), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_row_with_other_names_has_no_claim_with_the_old_ones),
		cmocka_unit_test(test_a_row_with_other_names_has_no_claim_that_is_not_known),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
