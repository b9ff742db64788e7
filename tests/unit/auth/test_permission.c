/* SPDX-License-Identifier: Apache-2.0 */
/* What a user may touch, against a naive model: each key by itself, each permission by itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shim/auth/permission.h"
#include "shim/base/limits.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/auth/permission_rig.h"

#define ROUNDS 2000
#define QUESTIONS 60
#define GRANTS_MAX 8
#define ARENA_BYTES MIB

/* Ranges begin and end at every other of these, and behind each stands what comes next after it: so
 * each of them stands for all keys up to the next one. */
static const struct bytes keys[] = {
	{(const uint8_t *)"", 1},     {(const uint8_t *)"\0", 2},   {(const uint8_t *)"a", 1},
	{(const uint8_t *)"a", 2},    {(const uint8_t *)"aa", 2},   {(const uint8_t *)"aa", 3},
	{(const uint8_t *)"ab", 2},   {(const uint8_t *)"ab", 3},   {(const uint8_t *)"b", 1},
	{(const uint8_t *)"b", 2},    {(const uint8_t *)"bb", 2},   {(const uint8_t *)"bb", 3},
	{(const uint8_t *)"\xff", 1}, {(const uint8_t *)"\xff", 2},
};
#define KEYS (sizeof(keys) / sizeof(*keys))

struct grant {
	struct bytes key, end;
	Authpb__Permission__Type type;
	size_t role;
};

static struct bytes random_key(struct rig_random *random)
{
	return keys[2 * rig_random(random, KEYS / 2)];
}

static struct bytes random_end(struct rig_random *random)
{
	switch (rig_random(random, 4)) {
	case 0:
		return bytes_of(NULL, 0);
	case 1:
		return bytes_of("", 1);
	default:
		return random_key(random);
	}
}

/* --- the model -------------------------------------------------------------------------------- */

static bool model_key(const struct grant *grants, size_t count, enum permission_kind what,
		      struct bytes key)
{
	for (size_t i = 0; i < count; i++)
		if ((grants[i].type == AUTHPB__PERMISSION__TYPE__READWRITE ||
		     (grants[i].type == AUTHPB__PERMISSION__TYPE__READ) == (what == MAY_READ)) &&
		    range_contains(grants[i].key, grants[i].end, key))
			return true;
	return false;
}

static bool model_range(const struct grant *grants, size_t count, enum permission_kind what,
			struct bytes key, struct bytes end)
{
	for (size_t i = 0; i < KEYS; i++)
		if (range_contains(key, end, keys[i]) && !model_key(grants, count, what, keys[i]))
			return false;
	return model_key(grants, count, what, key);
}

/* --- */

/* Two roles, as a user has the permissions of both.  Only what was granted is kept. */
static size_t grant_some(struct rig_random *random, struct users *users, struct grant *grants)
{
	size_t count = 0;

	for (size_t i = rig_random(random, GRANTS_MAX + 1); i > 0; i--) {
		Authpb__Permission permission = AUTHPB__PERMISSION__INIT;
		struct grant it = {random_key(random), random_end(random),
				   (Authpb__Permission__Type)rig_random(random, 3),
				   rig_random(random, 2)};
		size_t same = 0;

		permission.permtype = it.type;
		permission.key =
			(ProtobufCBinaryData){it.key.size, (uint8_t *)(uintptr_t)it.key.data};
		permission.range_end =
			(ProtobufCBinaryData){it.end.size, (uint8_t *)(uintptr_t)it.end.data};
		if (users_grant(users, it.role ? "one" : "two", &permission))
			continue;
		while (same < count &&
		       (grants[same].role != it.role || !bytes_equal(grants[same].key, it.key) ||
			!bytes_equal(grants[same].end, it.end)))
			same++;
		grants[same] = it;
		count += same == count;
	}
	return count;
}

static void new_users(struct users *users, struct arena *arena)
{
	arena_init(arena, ARENA_BYTES);
	assert_int_equal(users_read(users, arena, bytes_of(NULL, 0)), ERR_OK);
	assert_int_equal(users_add(users, "root", BYTES_LITERAL("x"), false), ERR_OK);
	assert_int_equal(users_grant_role(users, "root", "root"), ERR_OK);
	assert_int_equal(users_add_role(users, "one"), ERR_OK);
	assert_int_equal(users_add_role(users, "two"), ERR_OK);
	assert_int_equal(users_add(users, "amy", BYTES_LITERAL("x"), false), ERR_OK);
	assert_int_equal(users_grant_role(users, "amy", "one"), ERR_OK);
	assert_int_equal(users_grant_role(users, "amy", "two"), ERR_OK);
	assert_int_equal(users_enable(users), ERR_OK);
}

static void test_ranges_are_merged_as_in_the_model(void **state)
{
	struct rig_random random = {1};
	size_t allowed = 0;

	(void)state;
	for (size_t round = 0; round < ROUNDS; round++) {
		struct grant grants[GRANTS_MAX];
		struct users users;
		struct arena arena;
		struct permission may;
		size_t count;

		new_users(&users, &arena);
		count = grant_some(&random, &users, grants);
		assert_int_equal(permission_init(&may, &users), ERR_OK);
		for (size_t i = 0; i < QUESTIONS; i++) {
			struct asker amy = {"amy", users.record->revision};
			struct bytes key = random_key(&random);
			struct bytes end = random_end(&random);
			enum permission_kind what =
				(enum permission_kind)rig_random(&random, MAY_KINDS);
			bool is_allowed = model_range(grants, count, what, key, end);

			assert_int_equal(permission_check_range(&may, &amy, what, key, end),
					 is_allowed ? ERR_OK : ERR_AUTH_DENIED);
			allowed += is_allowed;
		}
		arena_fini(&arena);
	}
	assert_in_range(allowed, ROUNDS * QUESTIONS / 10, ROUNDS * QUESTIONS * 9 / 10);
}

static void test_who_asks_is_looked_at_first(void **state)
{
	struct bytes key = BYTES_LITERAL("k"), alone = {NULL, 0};
	struct users users;
	struct arena arena;
	struct permission may;
	uint64_t now;

	(void)state;
	new_users(&users, &arena);
	now = users.record->revision;
	assert_int_equal(permission_init(&may, &users), ERR_OK);
#define TOUCH(name, revision)                                                                      \
	permission_check_range(&may, &(struct asker){name, revision}, MAY_WRITE, key, alone)
	assert_int_equal(TOUCH("", 0), ERR_AUTH_USER_EMPTY);
	assert_int_equal(TOUCH("root", now - 1), ERR_AUTH_OLD_REVISION);
	assert_int_equal(TOUCH("root", now), ERR_OK);
	assert_int_equal(TOUCH("amy", now), ERR_AUTH_DENIED);
	assert_int_equal(TOUCH("nobody", now), ERR_AUTH_DENIED);
#define MANAGE(name) permission_check_root(&may, &(struct asker){name, 0})
	assert_int_equal(MANAGE(""), ERR_AUTH_USER_EMPTY);
	assert_int_equal(MANAGE("nobody"), ERR_AUTH_NO_USER);
	assert_int_equal(MANAGE("amy"), ERR_AUTH_DENIED);
	assert_int_equal(MANAGE("root"), ERR_OK);
	assert_int_equal(users_disable(&users), ERR_OK);
	assert_int_equal(permission_init(&may, &users), ERR_OK);
	assert_int_equal(TOUCH("", 0), ERR_OK);
	assert_int_equal(MANAGE(""), ERR_OK);
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_ranges_are_merged_as_in_the_model),
		cmocka_unit_test(test_who_asks_is_looked_at_first),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
