/* SPDX-License-Identifier: Apache-2.0 */
/* A hub refuses an unencrypted Secret only if it knows that the site has none. */
#include "sync/fleet/layout.h"
#include "sync/fleet/secret_guard.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SECRETS "/sites/berlin/registry/secrets/shop/"
#define ENCRYPTED "k8s:enc:aescbc:v1:key:data"
#define SITE(answer) \
	"{\"metadata\":{\"annotations\":{\"" UNENCRYPTED_ANNOTATION "\":\"" answer "\"}}}"

static struct rig rig;

static enum err check_put(void *context, struct apply *apply, struct bytes key, struct bytes value)
{
	(void)context;
	return secret_guard_check(apply, key, value);
}

static int start(void **state)
{
	(void)state;
	rig_open(&rig);
	rig.config.check_put = check_put;
	rig_reopen(&rig);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_close(&rig);
	return 0;
}

static enum err put_plain(const char *key)
{
	struct op op = {.kind = OP_PUT,
			.in.put = {.key = bytes_of_string(key), .value = BYTES_LITERAL("{}")}};

	return rig_do(&rig, &op);
}

static void test_a_plain_secret_is_refused_once_all_others_are_encrypted(void **state)
{
	(void)state;
	assert_int_equal(put_plain(SECRETS "b"), ERR_OK);
	rig_put(&rig, SECRETS "a", ENCRYPTED);
	assert_int_equal(put_plain(SECRETS "c"), ERR_OK);
	rig_put(&rig, SECRETS "b", ENCRYPTED);
	rig_delete(&rig, SECRETS "c", SECRETS "d");
	assert_int_equal(put_plain(SECRETS "c"), ERR_SITE_ENCRYPTS);
	assert_int_equal(put_plain(SECRETS "b"), ERR_SITE_ENCRYPTS);
	assert_int_equal(put_plain("/sites/berlin/registry/configmaps/shop/c"), ERR_OK);
	assert_int_equal(put_plain("/sites/berlin2/registry/secrets/shop/c"), ERR_OK);
}

static void test_the_annotation_of_the_site_allows_it(void **state)
{
	(void)state;
	rig_put(&rig, SECRETS "a", ENCRYPTED);
	rig_put(&rig, FLEET_OBJECTS "kedge.dev/sites/berlin", SITE("deny"));
	assert_int_equal(put_plain(SECRETS "b"), ERR_SITE_ENCRYPTS);
	rig_put(&rig, FLEET_OBJECTS "kedge.dev/sites/berlin", SITE("allow"));
	assert_int_equal(put_plain(SECRETS "b"), ERR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_a_plain_secret_is_refused_once_all_others_are_encrypted, start,
			tear_down),
		cmocka_unit_test_setup_teardown(test_the_annotation_of_the_site_allows_it, start,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
