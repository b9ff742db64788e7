/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shim/auth/tokens.h"
#include "shim/base/clock.h"

#include <string.h>

static int64_t now_ns = NS_PER_SECOND;

static int64_t read_clock(void *context)
{
	(void)context;
	return now_ns;
}

/* The linker takes this definition instead of the library's. */
const struct clock clock_system = {.monotonic_ns = read_clock, .wall_ms = read_clock};

struct place {
	struct arena arena;
	struct users users;
	struct tokens *tokens;
};

static void begin(struct place *place, int64_t ttl_ns)
{
	arena_init(&place->arena, SIZE_MAX);
	assert_int_equal(users_read(&place->users, &place->arena, bytes_of(NULL, 0)), ERR_OK);
	assert_int_equal(users_add(&place->users, "root", BYTES_LITERAL("$2a$r"), false), ERR_OK);
	assert_int_equal(users_add(&place->users, "amy", BYTES_LITERAL("$2a$a"), false), ERR_OK);
	assert_int_equal(users_grant_role(&place->users, "root", "root"), ERR_OK);
	assert_int_equal(users_enable(&place->users), ERR_OK);
	assert_int_equal(tokens_new(ttl_ns, NULL, &place->tokens), ERR_OK);
}

static void end(struct place *place)
{
	tokens_free(place->tokens);
	arena_fini(&place->arena);
}

static const char *give(struct place *place, const char *name)
{
	const char *token = NULL;

	assert_int_equal(tokens_issue(place->tokens, &place->users,
				      &(struct token_request){name, 12}, &place->arena, &token),
			 ERR_OK);
	return token;
}

static enum err find(struct place *place, const char *token, struct asker *ret_asker)
{
	return tokens_find(place->tokens, &place->users, token, &place->arena, ret_asker);
}

static void test_a_token_is_its_users(void **state)
{
	struct place place;
	const char *root, *amy;
	struct asker asker;

	(void)state;
	begin(&place, 0);
	root = give(&place, "root");
	amy = give(&place, "amy");
	assert_int_equal(strlen(amy), 19);
	assert_string_equal(amy + 16, ".12");
	assert_int_equal(find(&place, amy, &asker), ERR_OK);
	assert_string_equal(asker.name, "amy");
	assert_int_equal(asker.revision, place.users.record->revision);
	assert_int_equal(find(&place, root, &asker), ERR_OK);
	assert_string_equal(asker.name, "root");
	assert_int_equal(find(&place, "", &asker), ERR_AUTH_BAD_TOKEN);
	assert_int_equal(find(&place, "abcdefghijklmnop.12", &asker), ERR_AUTH_BAD_TOKEN);
	end(&place);
}

/* Also when he has another one, or the same name, a moment later. */
static void test_a_token_ends_with_the_password(void **state)
{
	struct place place;
	const char *first, *second;
	struct asker asker;

	(void)state;
	begin(&place, 0);
	first = give(&place, "amy");
	assert_int_equal(users_set_hash(&place.users, "amy", BYTES_LITERAL("$2a$b")), ERR_OK);
	second = give(&place, "amy");
	assert_int_equal(find(&place, first, &asker), ERR_AUTH_BAD_TOKEN);
	assert_int_equal(find(&place, second, &asker), ERR_OK);
	assert_int_equal(users_delete(&place.users, "amy"), ERR_OK);
	assert_int_equal(find(&place, second, &asker), ERR_AUTH_BAD_TOKEN);
	assert_int_equal(users_add(&place.users, "amy", BYTES_LITERAL("$2a$c"), false), ERR_OK);
	assert_int_equal(find(&place, second, &asker), ERR_AUTH_BAD_TOKEN);
	end(&place);
}

static void test_all_end_when_authentication_is_switched_off(void **state)
{
	struct place place;
	struct asker asker;
	const char *token;

	(void)state;
	begin(&place, 0);
	token = give(&place, "root");
	assert_int_equal(users_disable(&place.users), ERR_OK);
	assert_int_equal(users_enable(&place.users), ERR_OK);
	assert_int_equal(find(&place, token, &asker), ERR_AUTH_BAD_TOKEN);
	assert_int_equal(find(&place, give(&place, "root"), &asker), ERR_OK);
	end(&place);
}

static void test_a_token_lives_on_while_it_is_shown(void **state)
{
	struct place place;
	struct asker asker;
	const char *idle, *busy;

	(void)state;
	begin(&place, 400 * NS_PER_MS);
	idle = give(&place, "root");
	busy = give(&place, "amy");
	now_ns += 300 * NS_PER_MS;
	assert_int_equal(find(&place, busy, &asker), ERR_OK);
	now_ns += 300 * NS_PER_MS;
	assert_int_equal(find(&place, idle, &asker), ERR_AUTH_BAD_TOKEN);
	assert_int_equal(find(&place, busy, &asker), ERR_OK);
	end(&place);
}

static void test_another_box_knows_a_token_that_it_was_told(void **state)
{
	struct place here, there;
	struct simple_token told;
	struct asker asker;
	const char *token;

	(void)state;
	begin(&here, 0);
	begin(&there, 0);
	token = give(&here, "amy");
	assert_int_equal(find(&there, token, &asker), ERR_AUTH_BAD_TOKEN);
	assert_true(tokens_export(here.tokens, token, &told));
	assert_int_equal(tokens_import(there.tokens, &told), ERR_OK);
	assert_int_equal(find(&there, token, &asker), ERR_OK);
	assert_string_equal(asker.name, "amy");
	assert_false(tokens_export(here.tokens, "x", &told));
	end(&here);
	end(&there);
}

/* An imported token lasts longer, so it keeps the expired tokens behind it in the list. */
static void test_a_token_expires_behind_one_that_lasts_longer(void **state)
{
	const struct simple_token imported = {.token = "other", .name = "amy", .hash = ""};
	struct place place;
	struct asker asker;
	const char *token;

	(void)state;
	begin(&place, 400 * NS_PER_MS);
	assert_int_equal(tokens_import(place.tokens, &imported), ERR_OK);
	token = give(&place, "root");
	now_ns += 401 * NS_PER_MS;
	assert_int_equal(find(&place, token, &asker), ERR_AUTH_BAD_TOKEN);
	end(&place);
}

static void test_the_least_recently_used_token_goes_at_the_limit(void **state)
{
	struct place place;
	struct asker asker;
	const char *used, *idle;

	(void)state;
	begin(&place, 0);
	used = give(&place, "root");
	idle = give(&place, "root");
	for (int count = 2; count < TOKENS_MAX; count++)
		give(&place, "amy");
	assert_int_equal(find(&place, used, &asker), ERR_OK);
	give(&place, "amy");
	assert_int_equal(find(&place, idle, &asker), ERR_AUTH_BAD_TOKEN);
	assert_int_equal(find(&place, used, &asker), ERR_OK);
	end(&place);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_token_is_its_users),
		cmocka_unit_test(test_a_token_ends_with_the_password),
		cmocka_unit_test(test_all_end_when_authentication_is_switched_off),
		cmocka_unit_test(test_a_token_lives_on_while_it_is_shown),
		cmocka_unit_test(test_another_box_knows_a_token_that_it_was_told),
		cmocka_unit_test(test_a_token_expires_behind_one_that_lasts_longer),
		cmocka_unit_test(test_the_least_recently_used_token_goes_at_the_limit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
