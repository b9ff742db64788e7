/* SPDX-License-Identifier: Apache-2.0 */
/* test_setup_files.c - the files that the options of a set-up produce.  The test does not read
 * the machine's own files. */
#define host_file_read fake_host_file_read
#define limit_read fake_limit_read
#include "deploy/machine/setup/site_options.c" /* NOLINT(bugprone-suspicious-include) */
#include "deploy/machine/setup/upgrade_consent.h"
#include "deploy/machine/system/upgrade_source.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

#define NAMESPACES "--pod-access-namespaces"

static struct invocation command;
static struct setup run = {.call = &command, .is_dry_run = true};
static struct managed_files planned;

bool fake_host_file_read(const char *path, char text[HOST_FILE_BYTES])
{
	(void)path;
	text[0] = 0;
	return false;
}

bool fake_limit_read(const struct config *config, char list[HUB_LIMIT_BYTES])
{
	(void)config;
	list[0] = 0;
	return true;
}

static void forget_files(void)
{
	managed_files_fini(&planned);
	planned.count = 0;
}

static void expect_file(const char *path, const char *wanted)
{
	struct bytes text = managed_files_text(&planned, path);

	if (!bytes_equal(text, bytes_of_string(wanted)))
		fail_msg("%s has:\n%.*s", path, (int)text.size, (const char *)text.data);
	forget_files();
}

static bool plan(const char *flag, const char *value, const char *namespaces)
{
	struct site_options options;
	bool ok;

	command = (struct invocation){.flags = {{.name = flag, .value = value},
						{.name = NAMESPACES, .value = namespaces}},
				      .flag_count = namespaces ? 2 : 1};
	ok = site_options_load(&run, NULL, false, &options);
	if (ok)
		site_options_describe(&run, &options, "6443", &planned);
	json_decref(options.json);
	return ok;
}

static void each_option_writes_exactly_its_settings(void **state)
{
	static const struct {
		const char *flag, *value, *namespaces, *settings;
	} cases[] = {
		{"--pod-access", "logs", "a,b", "pod-access: logs\npod-access-namespaces: 'a,b'\n"},
		{"--pod-access", "all", "*", "pod-access: all\npod-access-namespaces: '*'\n"},
		{"--pod-access", "off", NULL, "pod-access: 'off'\n"},
		{"--approve-from-hub", NULL, NULL, "sync-hub-decisions: true\n"},
		{"--flash", NULL, NULL, "light-writes: true\nlight-leases: true\n"},
		{"--metered", NULL, NULL, "sync-metered: true\n"},
		{"--virtual-ip", "192.0.2.1", NULL, ""},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		assert_true(plan(cases[i].flag, cases[i].value, cases[i].namespaces));
		expect_file(SETUP_DROP_IN, cases[i].settings);
	}
}

static void a_list_of_namespaces_cannot_add_settings(void **state)
{
	(void)state;
	assert_false(plan("--pod-access", "logs", "a'"));
	assert_false(plan("--pod-access", "logs", "a\nname: b"));
}

static void the_repository_must_be_signed_with_the_given_key(void **state)
{
	const struct upgrade_consent consent = {.url = "file:/packages", .is_given = true};

	(void)state;
	upgrade_consent_describe(&run, &consent, &planned);
	expect_file(UPGRADE_SOURCE_FILE,
		    "Types: deb\nURIs: file:/packages\nSuites: /\nSigned-By: " UPGRADE_KEY_FILE
		    "\n");
}

static bool writes(const char *path, const char *text)
{
	struct setup real_run = {.call = &command};
	bool ok;

	managed_file_print(managed_files_add(&planned, path, NULL), "%s", text);
	ok = managed_files_check(&planned) && managed_files_write(&real_run, &planned);
	forget_files();
	return ok;
}

static void an_edited_file_is_not_overwritten(void **state)
{
	const char *temporary = getenv("TMPDIR");
	char directory[PATH_MAX / 2], path[PATH_MAX];
	FILE *file;

	(void)state;
	snprintf(directory, sizeof(directory), "%s/kedge-XXXXXX", temporary ? temporary : "/tmp");
	assert_non_null(mkdtemp(directory));
	snprintf(path, sizeof(path), "%s/settings.yaml", directory);
	assert_true(writes(path, "a: 1\n"));
	assert_true(writes(path, "a: 2\n"));
	file = fopen(path, "a");
	assert_true(file && fputs("b: 1\n", file) >= 0 && !fclose(file));
	assert_false(writes(path, "a: 3\n"));
	assert_false(writes(path, ""));
	assert_false(unlink(path) || rmdir(directory));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_option_writes_exactly_its_settings),
		cmocka_unit_test(a_list_of_namespaces_cannot_add_settings),
		cmocka_unit_test(the_repository_must_be_signed_with_the_given_key),
		cmocka_unit_test(an_edited_file_is_not_overwritten),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
