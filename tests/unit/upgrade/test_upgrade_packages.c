/* SPDX-License-Identifier: Apache-2.0 */
/* test_upgrade_packages.c - only packages from a signed index are stored.  apt, the other
 * programs and the files are simulated. */
#define unlink fake_unlink
#define upgrade_spawn fake_upgrade_spawn
#define upgrade_write_file fake_upgrade_write_file
#include "deploy/machine/upgrade/packages.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SIGNED_SUM "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define OTHER_SUM "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcde0"
#define PROXY "Acquire::http::Proxy \"http://proxy.invalid\";\n"

static const char *update_error, *downloaded_sum, *stored_sum;
static char settings[4096], reason[UPGRADE_TEXT_BYTES];

static bool has_word(const char *const *words, const char *word)
{
	while (*words && strcmp(*words, word) != 0)
		words++;
	return *words;
}

bool fake_upgrade_spawn(struct upgrade_child *child, const char *const *words)
{
	const bool fails = update_error && has_word(words, "update");
	const char *output = fails ? update_error : "";

	if (has_word(words, "apt-config"))
		output = "Acquire::AllowInsecureRepositories \"1\";\n" PROXY;
	else if (has_word(words, "show"))
		output = "Package: kedge\nArchitecture: amd64\nSHA256: " SIGNED_SUM "\n";
	else if (has_word(words, "--print-uris"))
		output = "'http://packages.invalid/kedge.deb' kedge.deb 1 SHA256:0\n";
	else if (has_word(words, "install"))
		stored_sum = downloaded_sum;
	else if (has_word(words, "sha256sum"))
		output = stored_sum;
	snprintf(child->output, sizeof(child->output), "%s", output);
	return !fails;
}

bool fake_upgrade_write_file(const char *path, struct bytes contents, mode_t mode,
			     char why[UPGRADE_TEXT_BYTES])
{
	(void)path, (void)mode, (void)why;
	snprintf(settings, sizeof(settings), "%.*s", (int)contents.size,
		 (const char *)contents.data);
	return true;
}

int fake_unlink(const char *path)
{
	(void)path;
	return 0;
}

static void an_invalid_signature_stops_the_download(void **state)
{
	(void)state;
	update_error = "E: The following signatures were invalid: BADSIG";
	assert_false(packages_check("0.6.1", reason));
	update_error = NULL;
	assert_true(packages_check("0.6.1", reason));
}

static void only_network_settings_of_the_machine_apply(void **state)
{
	(void)state;
	assert_true(configure(reason));
	assert_non_null(strstr(settings, PROXY));
	assert_null(strstr(settings, "AllowInsecureRepositories"));
}

static void the_stored_package_must_match_the_signed_index(void **state)
{
	struct listed_package package = {.version = "0.6.1"};

	(void)state;
	assert_true(look_up(&package, reason));
	stored_sum = downloaded_sum = OTHER_SUM;
	assert_false(fetch(&package, reason));
	downloaded_sum = SIGNED_SUM;
	assert_true(fetch(&package, reason));
	assert_string_equal(stored_sum, SIGNED_SUM);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_invalid_signature_stops_the_download),
		cmocka_unit_test(only_network_settings_of_the_machine_apply),
		cmocka_unit_test(the_stored_package_must_match_the_signed_index),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
