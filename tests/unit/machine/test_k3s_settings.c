/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/managed_files.h"
#include "deploy/machine/system/k3s_settings.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof(*(array)))
#define MAIN "/etc/rancher/k3s/config.yaml"
#define UNIT "/etc/systemd/system/k3s.service"
#define PACKAGED_UNIT "/usr/lib/systemd/system/k3s.service"
#define START "ExecStart=/usr/local/bin/k3s server "

static int remove_entry(const char *path, const struct stat *file, int type, struct FTW *walk)
{
	(void)file;
	(void)type;
	(void)walk;
	return remove(path);
}

/* `files` has paths and their contents in turns, and ends with NULL. */
static struct k3s_settings load(const char *const *files, const struct bytes *drop_in)
{
	char root[] = "/tmp/kedge-k3s-XXXXXX", path[PATH_MAX];
	struct k3s_settings settings;

	assert_non_null(mkdtemp(root));
	for (; *files; files += 2) {
		snprintf(path, sizeof(path), "%s%s", root, files[0]);
		assert_true(setup_write_file(path, bytes_of_string(files[1]), 0644));
	}
	k3s_settings_load(&settings, root, "k3s", drop_in);
	assert_int_equal(nftw(root, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
	return settings;
}

static void assert_setting(struct k3s_settings settings, const char *name, const char *expected)
{
	char value[HOST_VALUE_BYTES] = "unset";

	(void)k3s_settings_get(&settings, name, value);
	assert_string_equal(settings.error, "");
	assert_string_equal(value, expected);
	k3s_settings_fini(&settings);
}

static const struct {
	const char *name;
	const char *value;
	const char *files[7];
} cases[] = {
	{"data-dir", "/a", {MAIN, "data-dir: /a  # keep the data-dir on the SSD\n"}},
	{"token", "b#c", {MAIN, "\xef\xbb\xbftoken:\r\n  \"b#c\"\r\n"}},
	{"token", "d", {MAIN, "agent-token: &same |\n  d\ntoken: *same\n---\ntoken: e\n"}},
	{"token", "unset", {MAIN, "node-label: [token=f]\nother:\n  token: g\n"}},
	{"token", "unset", {MAIN, "token: h\n", MAIN ".d/1.yaml", "token: ~\n"}},
	{"token", "unset", {MAIN, "---\n# nothing\n", MAIN ".d/1.yaml.bak", "token: i\n"}},
	{"token", "k", {MAIN ".d/1.yml", "token: j\n", MAIN ".d/2.YAML", "token: k\n"}},
	{"disable-agent", "false", {MAIN, "disable-agent: no\n"}},
	{"tls-san", "l,m", {MAIN, "tls-san: l\n", MAIN ".d/1.yaml", "tls-san+: [m]\n"}},
	{"tls-san", "o,p", {MAIN, "tls-san: l\ntls-san: o\n", UNIT, START "--tls-san p"}},
	{"token", "file", {MAIN, "token: file\n", UNIT ".env", "K3S_TOKEN=variable\n"}},
	{"token", "q 'r", {UNIT ".env", "K3S_TOKEN='q '\\'r\nexport K3S_TOKEN=s\n"}},
	{"node-ip", "unset", {UNIT ".env", "K3S_NODE_IP=10.0.0.1\n"}},
	{"token",
	 "t u",
	 {MAIN, "token: file\n", UNIT, START "\\\n# x\n\t'-t' \\\n\t't u' \\\n\nA=b"}},
	{"disable-agent", "true", {UNIT, START "--disable-agent --debug"}},
	{"node-ip", "unset", {UNIT, START "--kubelet-arg --node-ip=10.0.0.1"}},
	{"token", "unset", {UNIT, START "--token=v", UNIT ".d/a.conf", "ExecStart=\n" START}},
	{"token", "w", {PACKAGED_UNIT, START "--token=v", UNIT, START "--token=w"}},
	{"token", "x", {UNIT ".d/a.conf", START "-t w", PACKAGED_UNIT ".d/b.conf", START "-t x"}},
	{"data-dir", "/y", {UNIT, "EnvironmentFile=-/e\n" START "$MORE", "/e", "MORE=-d /y\n"}},
	{"data-dir",
	 "/z/1",
	 {UNIT, "Environment=\"D=/z\"\nExecStart=/bin/sh -c 'k3s server -d ${D}/1'"}},
	{"token", "c", {UNIT, START "--config /c", "/c.d/1.yaml", "token: c", MAIN, "token: a"}},
	{"token", "v", {UNIT, "Environment=K3S_CONFIG_FILE=/v\n" START "-c /c", "/v", "token: v"}},
};

static void settings_are_merged_as_k3s_does(void **state)
{
	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++)
		assert_setting(load(cases[i].files, NULL), cases[i].name, cases[i].value);
}

static void a_planned_file_takes_its_place(void **state)
{
	const char *const files[] = {K3S_CONFIG_DROP_IN,
				     "tls-san+: old",
				     MAIN ".d/6.yaml",
				     "tls-san+: c",
				     MAIN ".d/4.yaml",
				     "tls-san: a",
				     NULL};
	const struct bytes planned = BYTES_LITERAL("tls-san+: b");

	(void)state;
	assert_setting(load(files, &planned), "tls-san", "a,b,c");
	assert_setting(load(files + 2, &planned), "tls-san", "a,b,c");
	assert_setting(load(files + 4, &planned), "tls-san", "a,b");
	assert_setting(load(files, &(struct bytes){0}), "tls-san", "a,c");
}

static void the_last_argument_counts(void **state)
{
	const char *const files[] = {MAIN, "kubelet-arg: [a=1, --a=2]\nnode-label: b=1", NULL};
	struct k3s_settings settings = load(files, NULL);

	(void)state;
	assert_true(k3s_settings_has_argument(&settings, "a=2"));
	assert_false(k3s_settings_has_argument(&settings, "a=1"));
	assert_false(k3s_settings_has_argument(&settings, "b=1"));
	k3s_settings_fini(&settings);
}

static void an_invalid_file_is_named(void **state)
{
	static const char *const texts[] = {"a:\n\t- b\n", "\ntoken=secret\n", "\n- a\n"};

	(void)state;
	for (size_t i = 0; i < COUNT(texts); i++) {
		struct k3s_settings settings = load((const char *[]){MAIN, texts[i], NULL}, NULL);

		assert_true(settings.is_invalid);
		assert_string_equal(strstr(settings.error, MAIN), MAIN ", line 2");
		k3s_settings_fini(&settings);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(settings_are_merged_as_k3s_does),
		cmocka_unit_test(a_planned_file_takes_its_place),
		cmocka_unit_test(the_last_argument_counts),
		cmocka_unit_test(an_invalid_file_is_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
