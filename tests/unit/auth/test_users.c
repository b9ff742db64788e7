/* SPDX-License-Identifier: Apache-2.0 */
/* Users and roles against a naive model: tables of yes and no, with etcd's rules written out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shim/auth/users.h"
#include "shim/base/limits.h"
#include "tests/lib/store_rig.h"

#define SEEDS 40
#define STEPS 400
#define ARENA_BYTES MIB

static const char *const names[] = {"", "amy", "bob", "root"}; /* of users and of roles, sorted */
#define NAMES 4
#define ROOT 3

static const struct {
	const char *key;
	struct bytes end;
	bool is_sound;
} ranges[] = {
	{"a", {NULL, 0}, true},
	{"a", {(const uint8_t *)"b", 1}, true},
	{"a", {(const uint8_t *)"", 1}, true},
	{"b", {(const uint8_t *)"b", 1}, false},
	{"b", {(const uint8_t *)"c", 1}, true},
	{"c", {(const uint8_t *)"b", 1}, false},
	{"", {(const uint8_t *)"b", 1}, false},
	{"c", {NULL, 0}, true},
};
#define RANGES (sizeof(ranges) / sizeof(*ranges))

/* --- the model -------------------------------------------------------------------------------- */

struct model {
	bool enabled;
	uint64_t revision;
	struct {
		bool is_there, no_password, has[NAMES];
		char hash;
	} users[NAMES];
	struct {
		bool is_there;
		int type[RANGES]; /* -1: not granted */
	} roles[NAMES];
};

enum verb {
	ENABLE,
	DISABLE,
	ADD,
	DELETE,
	SET_HASH,
	GRANT_ROLE,
	REVOKE_ROLE,
	ADD_ROLE,
	DELETE_ROLE,
	GRANT,
	REVOKE,
	VERBS
};

struct step {
	int verb; /* enum verb */
	size_t user, role, range;
	int type;
	char hash;
	bool no_password;
};

static enum err model_of_users(struct model *m, const struct step *s)
{
	bool is_there = m->users[s->user].is_there, is_root = m->enabled && s->user == ROOT;

	switch (s->verb) {
	case ADD:
		if (!s->user || is_there)
			return s->user ? ERR_AUTH_USER_EXISTS : ERR_AUTH_USER_EMPTY;
		memset(&m->users[s->user], 0, sizeof(m->users[s->user]));
		m->users[s->user].is_there = true;
		m->users[s->user].no_password = s->no_password;
		m->users[s->user].hash = s->no_password ? 0 : s->hash;
		break;
	case DELETE:
		if (is_root || !is_there)
			return is_root ? ERR_AUTH_BAD_CHANGE : ERR_AUTH_NO_USER;
		m->users[s->user].is_there = false;
		break;
	case SET_HASH:
		if (!is_there)
			return ERR_AUTH_NO_USER;
		m->users[s->user].hash = m->users[s->user].no_password ? 0 : s->hash;
		break;
	case GRANT_ROLE:
		if (!is_there || (s->role != ROOT && !m->roles[s->role].is_there))
			return is_there ? ERR_AUTH_NO_ROLE : ERR_AUTH_NO_USER;
		if (m->users[s->user].has[s->role])
			return ERR_OK;
		m->users[s->user].has[s->role] = true;
		break;
	default:
		if (is_root && s->role == ROOT)
			return ERR_AUTH_BAD_CHANGE;
		if (!is_there || !m->users[s->user].has[s->role])
			return is_there ? ERR_AUTH_ROLE_NOT_HELD : ERR_AUTH_NO_USER;
		m->users[s->user].has[s->role] = false;
	}
	m->revision++;
	return ERR_OK;
}

static enum err model_of_roles(struct model *m, const struct step *s)
{
	bool is_there = m->roles[s->role].is_there;
	int *type = &m->roles[s->role].type[s->range];

	switch (s->verb) {
	case ADD_ROLE:
		if (!s->role || is_there)
			return s->role ? ERR_AUTH_ROLE_EXISTS : ERR_AUTH_ROLE_EMPTY;
		m->roles[s->role].is_there = true;
		for (size_t i = 0; i < RANGES; i++)
			m->roles[s->role].type[i] = -1;
		break;
	case DELETE_ROLE:
		if (m->enabled && s->role == ROOT)
			return ERR_AUTH_BAD_CHANGE;
		if (!is_there)
			return ERR_AUTH_NO_ROLE;
		m->roles[s->role].is_there = false;
		for (size_t i = 0; i < NAMES; i++)
			m->users[i].has[s->role] = false;
		break;
	case GRANT:
		if (!ranges[s->range].is_sound || !is_there)
			return ranges[s->range].is_sound ? ERR_AUTH_NO_ROLE : ERR_AUTH_BAD_CHANGE;
		*type = s->type;
		break;
	default:
		if (!is_there || *type < 0)
			return is_there ? ERR_AUTH_NOT_GRANTED : ERR_AUTH_NO_ROLE;
		*type = -1;
	}
	m->revision++;
	return ERR_OK;
}

static enum err model_step(struct model *m, const struct step *s)
{
	if (s->verb == ENABLE) {
		if (!m->enabled && !m->users[ROOT].is_there)
			return ERR_AUTH_NO_ROOT_USER;
		if (!m->enabled && !m->users[ROOT].has[ROOT])
			return ERR_AUTH_NO_ROOT_ROLE;
		m->enabled = true;
		return ERR_OK;
	}
	if (s->verb == DISABLE) {
		m->revision += m->enabled;
		m->enabled = false;
		return ERR_OK;
	}
	return s->verb < ADD_ROLE ? model_of_users(m, s) : model_of_roles(m, s);
}

/* --- the same with the module ----------------------------------------------------------------- */

static enum err grant(struct users *users, const struct step *s)
{
	Authpb__Permission permission = AUTHPB__PERMISSION__INIT;
	const char *key = ranges[s->range].key;
	struct bytes end = ranges[s->range].end;

	permission.permtype = (Authpb__Permission__Type)s->type;
	permission.key = (ProtobufCBinaryData){strlen(key), (uint8_t *)(uintptr_t)key};
	permission.range_end = (ProtobufCBinaryData){end.size, (uint8_t *)(uintptr_t)end.data};
	return users_grant(users, names[s->role], &permission);
}

static enum err real_step(struct users *users, const struct step *s)
{
	const char *user = names[s->user], *role = names[s->role];

	switch (s->verb) {
	case ENABLE:
		return users_enable(users);
	case DISABLE:
		return users_disable(users);
	case ADD:
		return users_add(users, user, bytes_of(&s->hash, 1), s->no_password);
	case DELETE:
		return users_delete(users, user);
	case SET_HASH:
		return users_set_hash(users, user, bytes_of(&s->hash, 1));
	case GRANT_ROLE:
		return users_grant_role(users, user, role);
	case REVOKE_ROLE:
		return users_revoke_role(users, user, role);
	case ADD_ROLE:
		return users_add_role(users, role);
	case DELETE_ROLE:
		return users_delete_role(users, role);
	case GRANT:
		return grant(users, s);
	default:
		return users_revoke(users, role, bytes_of_string(ranges[s->range].key),
				    ranges[s->range].end);
	}
}

static int type_of(const Authpb__Role *role, size_t range)
{
	int type = -1;

	for (size_t i = 0; i < role->n_keypermission; i++) {
		const Authpb__Permission *it = role->keypermission[i];

		if (!bytes_equal(bytes_of(it->key.data, it->key.len),
				 bytes_of_string(ranges[range].key)) ||
		    !bytes_equal(bytes_of(it->range_end.data, it->range_end.len),
				 ranges[range].end))
			continue;
		assert_int_equal(type, -1); /* once */
		type = (int)it->permtype;
	}
	return type;
}

static void compare(const struct users *users, const struct model *m)
{
	size_t user_count = 0, role_count = 0;

	assert_int_equal(users->record->enabled, m->enabled);
	assert_int_equal(users->record->revision, m->revision);
	for (size_t i = 0; i < NAMES; i++) {
		const Authpb__User *user = users_find(users, names[i]);
		const Authpb__Role *role = users_find_role(users, names[i]);

		assert_int_equal(user != NULL, m->users[i].is_there);
		assert_int_equal(role != NULL, m->roles[i].is_there);
		user_count += m->users[i].is_there;
		role_count += m->roles[i].is_there;
		for (size_t j = 0; user && j < NAMES; j++)
			assert_int_equal(users_has_role(user, names[j]), m->users[i].has[j]);
		if (user)
			assert_int_equal(user->password.len ? user->password.data[0] : 0,
					 m->users[i].hash);
		for (size_t j = 0; role && j < RANGES; j++)
			assert_int_equal(type_of(role, j), m->roles[i].type[j]);
	}
	assert_int_equal(users->record->n_users, user_count);
	assert_int_equal(users->record->n_roles, role_count);
}

/* Each step reads the record that the one before has written. */
static void run(uint64_t seed)
{
	struct rig_random random = {seed};
	struct buffer record = BUFFER_INIT(MIB);
	struct model model = {.revision = 1};

	for (size_t i = 0; i < STEPS; i++) {
		struct step step = {
			.verb = (int)rig_random(&random, VERBS),
			.user = rig_random(&random, NAMES),
			.role = rig_random(&random, NAMES),
			.range = rig_random(&random, RANGES),
			.type = (int)rig_random(&random, 3),
			.hash = (char)('0' + rig_random(&random, 10)),
			.no_password = !rig_random(&random, 4),
		};
		struct users users;
		struct arena arena;

		arena_init(&arena, ARENA_BYTES);
		assert_int_equal(users_read(&users, &arena, buffer_bytes(&record)), ERR_OK);
		compare(&users, &model);
		assert_int_equal(real_step(&users, &step), model_step(&model, &step));
		compare(&users, &model);
		record.size = 0;
		assert_int_equal(users_write(&users, &record), ERR_OK);
		arena_fini(&arena);
	}
	buffer_fini(&record);
}

static void test_users_and_roles_change_as_in_the_model(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		run(seed);
}

static void test_a_permission_that_is_not_given(void **state)
{
	struct users users;
	struct arena arena;

	(void)state;
	arena_init(&arena, ARENA_BYTES);
	assert_int_equal(users_read(&users, &arena, bytes_of(NULL, 0)), ERR_OK);
	assert_int_equal(users_grant(&users, "nobody", NULL), ERR_AUTH_NOT_GIVEN);
	assert_int_equal(users.record->revision, 1);
	arena_fini(&arena);
}

static void test_a_damaged_record_is_none(void **state)
{
	struct users users;
	struct arena arena;

	(void)state;
	arena_init(&arena, ARENA_BYTES);
	assert_int_equal(users_read(&users, &arena, BYTES_LITERAL("\x1a\x7f")), ERR_DAMAGED);
	arena_fini(&arena);
}

static void test_memory_that_ends_leaves_all_as_it_was(void **state)
{
	struct users users;
	struct arena arena;

	(void)state;
	arena_init(&arena, ARENA_BYTES);
	assert_int_equal(users_read(&users, &arena, bytes_of(NULL, 0)), ERR_OK);
	assert_int_equal(users_add_role(&users, "r"), ERR_OK);
	arena.bytes_max = arena.used_bytes;
	assert_int_equal(users_add(&users, "u", BYTES_LITERAL("x"), false), ERR_NOMEM);
	assert_int_equal(users_add_role(&users, "s"), ERR_NOMEM);
	assert_int_equal(users.record->revision, 2);
	assert_int_equal(users.record->n_users, 0);
	assert_int_equal(users.record->n_roles, 1);
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_users_and_roles_change_as_in_the_model),
		cmocka_unit_test(test_a_permission_that_is_not_given),
		cmocka_unit_test(test_a_damaged_record_is_none),
		cmocka_unit_test(test_memory_that_ends_leaves_all_as_it_was),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
