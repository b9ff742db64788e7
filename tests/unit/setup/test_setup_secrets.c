/* SPDX-License-Identifier: Apache-2.0 */
/* test_setup_secrets.c - a set-up keeps secrets from other users.  The machine is simulated, and
 * has no files. */
#define kedge_step_output fake_kedge_step_output
#define setup_write_file fake_setup_write_file
#define small_file_read fake_small_file_read
#define unit_note_change fake_unit_note_change
#define user_path_exists fake_user_path_exists
#include "deploy/machine/setup/k3s_token.c"	  /* NOLINT(bugprone-suspicious-include) */
#include "deploy/machine/setup/pair_steps.c"	  /* NOLINT(bugprone-suspicious-include) */
#include "deploy/machine/setup/upgrade_consent.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SECRET "open-sesame"
/* OpenPGP packets with a body of one byte. */
#define PUBLIC_KEY "\xc6\x01\x04"
#define PRIVATE_KEY "\xc5\x01\x04"
#define PRIVATE_SUBKEY "\xc7\x01\x04"

static const struct invocation command = {.format = OUTPUT_JSON};
static struct setup run = {.call = &command};

bool fake_setup_write_file(const char *path, struct bytes contents, mode_t mode)
{
	(void)path;
	if (memmem(contents.data, contents.size, SECRET, strlen(SECRET)))
		check_expected(mode);
	return true;
}

ssize_t fake_small_file_read(const char *path, void *to, size_t to_bytes)
{
	(void)path, (void)to, (void)to_bytes;
	return -1;
}

bool fake_user_path_exists(const char *path)
{
	(void)path;
	return false;
}

bool fake_unit_note_change(struct setup *setup, const char *unit)
{
	(void)setup, (void)unit;
	return true;
}

json_t *fake_kedge_step_output(const struct setup *setup, const struct kedge_step *step)
{
	(void)setup, (void)step;
	return json_pack("{ss}", "token", SECRET);
}

static void only_root_can_read_the_token_of_the_pair(void **state)
{
	const struct machine_plan plan = {.options.virtual_ip = "192.0.2.1"};

	(void)state;
	expect_value(fake_setup_write_file, mode, 0600);
	assert_true(pair_steps_create(&run, &plan));
}

static void only_root_can_read_the_token_of_k3s(void **state)
{
	const struct machine_plan plan = {.k3s_token = SECRET, .uses_token_file = true};

	(void)state;
	expect_value(fake_setup_write_file, mode, 0600);
	assert_true(k3s_token_write(&run, &plan));
}

static void only_root_can_read_the_password_of_the_repository(void **state)
{
	struct upgrade_consent consent = {.keyring.size = 1, .is_given = true};

	(void)state;
	assert_true(take_url("https://shop:" SECRET "@packages.invalid/kedge", &consent));
	assert_string_equal(consent.url, "https://packages.invalid/kedge");
	expect_value(fake_setup_write_file, mode, 0600);
	assert_true(upgrade_consent_prepare(&run, &consent));
}

static void a_private_key_is_refused(void **state)
{
	struct keyring keyring;

	(void)state;
	assert_null(keyring_parse(BYTES_LITERAL(PUBLIC_KEY PUBLIC_KEY), &keyring));
	assert_non_null(keyring_parse(BYTES_LITERAL(PUBLIC_KEY PRIVATE_KEY), &keyring));
	assert_non_null(keyring_parse(BYTES_LITERAL(PUBLIC_KEY PRIVATE_SUBKEY), &keyring));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_root_can_read_the_token_of_the_pair),
		cmocka_unit_test(only_root_can_read_the_token_of_k3s),
		cmocka_unit_test(only_root_can_read_the_password_of_the_repository),
		cmocka_unit_test(a_private_key_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
