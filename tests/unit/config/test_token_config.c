/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/token_config.h"

#include "shim/auth/password.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static enum err read_token(const char *text)
{
	struct config config = {.auth_token = (char *)(uintptr_t)text,
				.bcrypt_cost = PASSWORD_COST_MIN};
	struct rpc_config rpc = {0};
	char problem[512] = "";
	enum err e = tokens_configure(&config, &rpc, problem, sizeof(problem));

	assert_null(rpc.jwt);
	assert_true(!e == !*problem);
	return e;
}

/* etcd starts with them, and takes no notice. */
static void test_simple_tokens_may_have_options(void **state)
{
	(void)state;
	assert_int_equal(read_token("simple"), ERR_OK);
	assert_int_equal(read_token("simple,ttl=10m,x=y"), ERR_OK);
	assert_int_not_equal(read_token("simple,ttl"), ERR_OK);
	assert_int_not_equal(read_token("simpler"), ERR_OK);
	assert_int_not_equal(read_token("jwt"), ERR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_simple_tokens_may_have_options),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
