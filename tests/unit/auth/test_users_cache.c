/* SPDX-License-Identifier: Apache-2.0 */
/* The cached record of users, against decoding and encoding the whole record each time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shim/auth/users_cache.h"
#include "shim/base/limits.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/auth/permission_rig.h"

#include <stdio.h>
#include <stdlib.h>

#define STEPS 20000
#define RECORD_BYTES MIB
#define NAMES 12
#define TENANTS 2000

struct fixture {
	struct users_cache cache;
	struct permission may;
	struct arena arena; /* of the draft */
	struct users draft;
	struct buffer stored;
};

static void load(struct fixture *f)
{
	assert_int_equal(users_cache_update(&f->cache, buffer_bytes(&f->stored), &f->may), ERR_OK);
	arena_fini(&f->arena);
	assert_int_equal(users_draft(&f->may.users, &f->arena, &f->draft), ERR_OK);
}

/* Stores the draft if it fits, and begins the next one. */
static enum err commit(struct fixture *f)
{
	struct buffer out = BUFFER_INIT(RECORD_BYTES);
	enum err e = users_cache_write(&f->cache, &f->draft, &out);

	buffer_fini(e ? &out : &f->stored);
	if (!e)
		f->stored = out;
	load(f);
	return e;
}

static int set_up(void **state)
{
	struct fixture *f = calloc(1, sizeof(*f));

	assert_non_null(f);
	users_cache_init(&f->cache);
	arena_init(&f->arena, SIZE_MAX);
	f->stored = BUFFER_INIT(RECORD_BYTES);
	load(f);
	*state = f;
	return 0;
}

static int tear_down(void **state)
{
	struct fixture *f = *state;

	users_cache_fini(&f->cache);
	arena_fini(&f->arena);
	buffer_fini(&f->stored);
	free(f);
	return 0;
}

static const char *name_of(struct fixture *f, size_t number)
{
	char name[32];

	snprintf(name, sizeof(name), "n%zu", number);
	return number ? arena_text(&f->arena, bytes_of_string(name)) : USERS_ROOT;
}

static enum err grant(struct users *users, const char *role, struct bytes key, unsigned type)
{
	Authpb__Permission permission = AUTHPB__PERMISSION__INIT;

	permission.permtype = (Authpb__Permission__Type)type;
	permission.key = (ProtobufCBinaryData){key.size, (uint8_t *)(uintptr_t)key.data};
	return users_grant(users, role, &permission);
}

static enum err change_at_random(struct fixture *f, struct rig_random *random)
{
	const char *a = name_of(f, rig_random(random, NAMES));
	const char *b = name_of(f, rig_random(random, NAMES));
	struct users *users = &f->draft;

	switch (rig_random(random, 20)) {
	case 0:
		return users_delete(users, a);
	case 1:
		return users_delete_role(users, a);
	case 2:
		return users_set_hash(users, a, bytes_of_string(b));
	case 3:
		return users_revoke_role(users, a, b);
	case 4:
		return users_revoke(users, a, bytes_of_string(b), bytes_of(NULL, 0));
	case 5:
		return users->record->enabled ? users_disable(users) : users_enable(users);
	case 6:
	case 7:
		return users_add(users, a, bytes_of_string(b), rig_random(random, 2));
	case 8:
	case 9:
		return users_add_role(users, a);
	default:
		return rig_random(random, 2) ? users_grant_role(users, a, b)
					     : grant(users, a, bytes_of_string(b),
						     (unsigned)rig_random(random, 3));
	}
}

static void assert_encodes_as(const struct users *users, const struct buffer *expected)
{
	struct buffer whole = BUFFER_INIT(RECORD_BYTES);

	assert_int_equal(users_write(users, &whole), ERR_OK);
	assert_true(bytes_equal(buffer_bytes(&whole), buffer_bytes(expected)));
	buffer_fini(&whole);
}

static void assert_same_permissions(struct fixture *f, struct rig_random *random)
{
	struct asker asker = {name_of(f, rig_random(random, NAMES)), UINT64_MAX};
	struct bytes none = {0};
	struct users users;
	struct permission may;

	assert_int_equal(users_read(&users, &f->arena, buffer_bytes(&f->stored)), ERR_OK);
	assert_int_equal(permission_init(&may, &users), ERR_OK);
	for (size_t i = 0; i < NAMES; i++) {
		struct bytes key = bytes_of_string(name_of(f, i));

		assert_int_equal(permission_check_range(&f->may, &asker, MAY_WRITE, key, none),
				 permission_check_range(&may, &asker, MAY_WRITE, key, none));
	}
}

/* Every tenth draft is abandoned, as after a failed commit: it must leave no trace. */
static void test_the_cache_agrees_with_the_stored_format(void **state)
{
	struct rig_random random = {1};
	struct fixture *f = *state;

	assert_int_equal(commit(f), ERR_OK);
	for (size_t i = 0; i < STEPS; i++) {
		struct buffer expected = BUFFER_INIT(RECORD_BYTES);

		if (change_at_random(f, &random) || !rig_random(&random, 10)) {
			load(f);
		} else {
			assert_int_equal(users_write(&f->draft, &expected), ERR_OK);
			assert_int_equal(commit(f), ERR_OK);
			assert_true(bytes_equal(buffer_bytes(&expected), buffer_bytes(&f->stored)));
			buffer_fini(&expected);
		}
		assert_encodes_as(&f->may.users, &f->stored);
		assert_same_permissions(f, &random);
		assert_in_range(f->cache.arena.used_bytes, 0, MIB);
	}
}

static void test_a_change_decodes_only_what_it_touches(void **state)
{
	struct fixture *f = *state;
	size_t before;

	for (size_t i = 1; i <= TENANTS; i++) {
		assert_int_equal(users_add(&f->draft, name_of(f, i), BYTES_LITERAL("x"), false), 0);
		assert_int_equal(users_add_role(&f->draft, name_of(f, i)), ERR_OK);
	}
	assert_int_equal(commit(f), ERR_OK);
	load(f);
	before = f->cache.arena.used_bytes;
	assert_int_equal(users_grant_role(&f->draft, "n15", "n15"), ERR_OK);
	assert_int_equal(users_delete_role(&f->draft, "n17"), ERR_OK);
	assert_int_equal(commit(f), ERR_OK);
	assert_in_range(f->cache.arena.used_bytes, before + 1, before + 4096);
}

static void test_a_shared_role_is_stored_once(void **state)
{
	struct fixture *f = *state;

	assert_int_equal(users_add_role(&f->draft, "all"), ERR_OK);
	for (size_t i = 1; i <= TENANTS / 4; i++) {
		assert_int_equal(grant(&f->draft, "all", bytes_of_string(name_of(f, i)), 2), 0);
		assert_int_equal(users_add(&f->draft, name_of(f, i), BYTES_LITERAL("x"), false), 0);
		assert_int_equal(users_grant_role(&f->draft, name_of(f, i), "all"), ERR_OK);
	}
	assert_int_equal(commit(f), ERR_OK);
	assert_in_range(f->cache.arena.used_bytes, 1, MIB);
}

static void test_at_the_limit_deletions_still_work(void **state)
{
	struct fixture *f = *state;
	struct bytes key = bytes_of(calloc(1, RECORD_BYTES), RECORD_BYTES - 100);

	assert_int_equal(users_add_role(&f->draft, "big"), ERR_OK);
	assert_int_equal(grant(&f->draft, "big", key, 0), ERR_OK);
	assert_int_equal(commit(f), ERR_OK);
	assert_int_equal(users_add(&f->draft, "amy", bytes_of(key.data, 100), false), ERR_OK);
	assert_int_equal(commit(f), ERR_AUTH_FULL);
	assert_null(users_find(&f->may.users, "amy"));
	assert_int_equal(users_delete_role(&f->draft, "big"), ERR_OK);
	assert_int_equal(commit(f), ERR_OK);
	free((void *)(uintptr_t)key.data);
}

static void test_a_damaged_record_is_refused(void **state)
{
	struct fixture *f = *state;

	assert_int_equal(users_cache_update(&f->cache, BYTES_LITERAL("\x1a\x7f"), &f->may),
			 ERR_DAMAGED);
	assert_int_equal(users_cache_update(&f->cache, BYTES_LITERAL("\x1a\x01\x0a"), &f->may),
			 ERR_DAMAGED);
	load(f);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_the_cache_agrees_with_the_stored_format),
		TEST(test_a_change_decodes_only_what_it_touches),
		TEST(test_a_shared_role_is_stored_once),
		TEST(test_at_the_limit_deletions_still_work),
		TEST(test_a_damaged_record_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
