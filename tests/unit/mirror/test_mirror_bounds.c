/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/internal.h"

#include <stdlib.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void ignore_work(void *context)
{
	(void)context;
}

static struct value_sizes sizes;

static struct mirror *open_mirror(void)
{
	const struct mirror_config config = {
		.site = "shop", .on_work = ignore_work, .sizes = &sizes};
	struct mirror *mirror = NULL;

	assert_int_equal(mirror_new(&config, &mirror), ERR_OK);
	return mirror;
}

static void receive_put(struct mirror *mirror, const char *key, int64_t revision)
{
	const struct etcd_event event = {
		.kv = {.key = bytes_of_string(key), .mod_revision = revision}};

	assert_int_equal(mirror_event(mirror, &event), ERR_OK);
}

static void test_a_deleted_key_is_forgotten_when_the_watch_has_passed_it(void **state)
{
	const struct bytes deleted = BYTES_LITERAL("deleted"), live = BYTES_LITERAL("live");
	struct mirror *mirror = open_mirror();

	(void)state;
	assert_int_equal(known_set(mirror, live, 5, 5, 1), ERR_OK);
	assert_int_equal(known_set(mirror, deleted, 0, 10, 0), ERR_OK);
	known_forget_deleted(mirror);
	assert_non_null(known_find(mirror, deleted));
	receive_put(mirror, "deleted", 9); /* the hub's own earlier put, still in the queue */
	receive_put(mirror, "other", 11);
	known_forget_deleted(mirror);
	assert_non_null(known_find(mirror, deleted));
	external_drop(&mirror->external);
	known_forget_deleted(mirror);
	assert_null(known_find(mirror, deleted));
	assert_non_null(known_find(mirror, live));
	receive_put(mirror, "deleted", 9);
	assert_true(list_is_empty(&mirror->external));
	mirror_close(mirror);
}

static void test_closing_a_mirror_removes_its_directory(void **state)
{
	char directory[] = "/tmp/kedge-mirror-XXXXXX";
	struct mirror *mirror = open_mirror();

	(void)state;
	assert_non_null(mkdtemp(directory));
	mirror->folder = strdup(directory);
	mirror_close(mirror);
	assert_int_not_equal(access(directory, F_OK), 0);
}

static void test_a_mirror_counts_its_live_values_until_it_is_closed(void **state)
{
	struct mirror *mirror = open_mirror();

	(void)state;
	assert_int_equal(known_set(mirror, BYTES_LITERAL("a"), 1, 1, 5000), ERR_OK);
	assert_int_equal(known_set(mirror, BYTES_LITERAL("b"), 2, 2, 300), ERR_OK);
	assert_int_equal(known_set(mirror, BYTES_LITERAL("c"), 3, 3, 9000), ERR_OK);
	assert_int_equal(value_sizes_of_largest(&sizes, 2), 14000);
	assert_int_equal(known_set(mirror, BYTES_LITERAL("a"), 4, 4, 20), ERR_OK);
	assert_int_equal(known_set(mirror, BYTES_LITERAL("c"), 0, 5, 0), ERR_OK);
	assert_int_equal(value_sizes_of_largest(&sizes, 10), 320);
	mirror_close(mirror);
	assert_int_equal(value_sizes_of_largest(&sizes, 10), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_deleted_key_is_forgotten_when_the_watch_has_passed_it),
		cmocka_unit_test(test_a_mirror_counts_its_live_values_until_it_is_closed),
		cmocka_unit_test(test_closing_a_mirror_removes_its_directory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
