/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/route.h"

#include "shim/app/runtime/join_proxy.h"
#include "shim/base/redact.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static struct route route;
static struct route_failure failure;

static int clear_settings(void **state)
{
	(void)state;
	proxy_configure(NULL, NULL);
	return unsetenv("HTTPS_PROXY") | unsetenv("https_proxy") | unsetenv("NO_PROXY") |
	       unsetenv("no_proxy");
}

static const char *proxy_for(const char *address)
{
	assert_true(route_init(&route, address, &failure));
	return route.proxy.address;
}

static void test_the_server_name_is_the_host_name(void **state)
{
	static const char *const rows[][2] = {{"hub.example.com:443", "hub.example.com"},
					      {"hub.example.com.:443", "hub.example.com"},
					      {"192.0.2.1:443", LINK_SERVER_NAME},
					      {"[2001:db8::1]:443", LINK_SERVER_NAME}};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		assert_string_equal(proxy_for(rows[i][0]), "");
		assert_string_equal(route.server_name, rows[i][1]);
	}
}

static void test_the_option_overrides_the_environment(void **state)
{
	(void)state;
	setenv("https_proxy", "lower", 1);
	assert_string_equal(proxy_for("hub:1"), "lower:80");
	setenv("HTTPS_PROXY", "HTTP://a%40b:p%3Aq@r@[::1]:3128/", 1);
	assert_string_equal(proxy_for("hub:1"), "[::1]:3128");
	assert_string_equal(route.proxy.credentials, "a@b:p:q@r");
	proxy_configure("none", NULL);
	assert_string_equal(proxy_for("hub:1"), "");
	setenv("NO_PROXY", "*", 1);
	proxy_configure("http://option:8080", NULL);
	assert_string_equal(proxy_for("hub:1"), "option:8080");
	assert_string_equal(route.proxy.credentials, "");
}

static void test_a_join_uses_the_proxy_of_the_configuration_file(void **state)
{
	char path[] = "/tmp/kedge-route-XXXXXX", problem[ENROL_PROBLEM_BYTES];
	int fd = mkstemp(path);

	(void)state;
	assert_true(dprintf(fd, "sync-proxy: http://file:1\n") > 0);
	close(fd);
	unsetenv("ETCD_SYNC_PROXY");
	assert_true(join_proxy_configure(NULL, NULL, path, problem));
	assert_string_equal(proxy_for("hub:1"), "file:1");
	assert_true(join_proxy_configure("flag:2", NULL, path, problem));
	assert_string_equal(proxy_for("hub:1"), "flag:2");
	unlink(path);
	assert_true(join_proxy_configure(NULL, NULL, path, problem));
	assert_string_equal(proxy_for("hub:1"), "");
}

static void test_no_proxy_matches_domains_subnets_and_ports(void **state)
{
	static const struct {
		const char *list, *address;
		bool is_direct;
	} rows[] = {
		{"*", "hub:1", true},
		{"a, Example.com", "hub.example.com:1", true},
		{".example.com", "example.com:1", true},
		{"*.example.com", "hub.example.com.:1", true},
		{"example.com", "badexample.com:1", false},
		{"example.com:1", "example.com:1", true},
		{"example.com:1", "example.com:11", false},
		{"10.0.0.0/8", "10.1.2.3:1", true},
		{"2.3", "10.1.2.3:1", false},
		{"::1", "[::1]:1", true},
		{"[::1]", "[::1]:1", true},
		{"[::1]:2", "[::1]:1", false},
		{",.,:", "hub:1", false},
	};

	(void)state;
	setenv("HTTPS_PROXY", "proxy:1", 1);
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		setenv("no_proxy", rows[i].list, 1);
		if (!proxy_for(rows[i].address)[0] != rows[i].is_direct)
			fail_msg("%s with %s", rows[i].address, rows[i].list);
	}
}

static void test_an_invalid_url_fails_without_showing_the_password(void **state)
{
	static const char *const urls[] = {"socks5://u:secret@h:1", "https://u:secret@h",
					   "http://u:secret@",	    "http://u:secret",
					   "u:secret@h:0",	    "u:secret@h:65536",
					   "u:secret@h/x",	    "u:secret%00@h"};

	(void)state;
	for (size_t i = 0; i < sizeof(urls) / sizeof(*urls); i++) {
		setenv("HTTPS_PROXY", urls[i], 1);
		assert_false(route_init(&route, "hub:1", &failure));
		assert_int_equal(failure.step, ROUTE_PROXY);
		assert_null(strstr(failure.text, "secret"));
	}
	assert_non_null(proxy_check_option("http://u:secret@h:1"));
}

static void test_redaction_removes_credentials_only(void **state)
{
	char text[] = "A=x@y HTTPS_PROXY=http://u:p@ss@h:1 no_proxy=h\n--sync-proxy=u:@h proxy=";

	(void)state;
	text[redact_proxy_settings(text, strlen(text))] = 0;
	assert_string_equal(
		text, "A=x@y HTTPS_PROXY=http://***@h:1 no_proxy=h\n--sync-proxy=**@h proxy=");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_the_server_name_is_the_host_name, clear_settings),
		cmocka_unit_test_setup(test_the_option_overrides_the_environment, clear_settings),
		cmocka_unit_test_setup(test_a_join_uses_the_proxy_of_the_configuration_file,
				       clear_settings),
		cmocka_unit_test_setup(test_no_proxy_matches_domains_subnets_and_ports,
				       clear_settings),
		cmocka_unit_test_setup(test_an_invalid_url_fails_without_showing_the_password,
				       clear_settings),
		cmocka_unit_test_setup(test_redaction_removes_credentials_only, clear_settings),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
