/* SPDX-License-Identifier: Apache-2.0 */
/* The configuration as a file: YAML as etcd reads it, and variables as systemd does. */
#include "tests/unit/config/config_rig.h"

static char *no_environment[] = {NULL};

static void test_a_file_alone_counts_when_given(void **state)
{
	struct fixture *f = *state;
	char flag[96];

	write_file(f, "name: site-a\n"
		      "data-dir: /from/file\n"
		      "listen-client-urls: [http://127.0.0.1:1, 'unix:///run/k.sock']\n"
		      "advertise-client-urls: http://127.0.0.1:1\n"
		      "watch-progress-notify-interval: 5000000000\n"
		      "wal-dir:\n"
		      "client-transport-security:\n"
		      "  cert-file: /c\n"
		      "  key-file: /k\n"
		      "  client-cert-auth: true\n"
		      "  allowed-hostname: [a.example, b.example]\n"
		      "peer-transport-security:\n"
		      "  cert-file: /p\n"
		      "snapshot-count: 10000\n");
	snprintf(flag, sizeof flag, "--config-file=%s", f->path);
	assert_true(load(f, (char **)(const char *[]){flag, "--name=flag", NULL}, no_environment));
	assert_string_equal(f->config.name, "site-a");
	assert_string_equal(f->config.listen_client_urls, "http://127.0.0.1:1,unix:///run/k.sock");
	assert_string_equal(f->config.cert_file, "/c");
	assert_true(f->config.client_cert_auth);
	assert_string_equal(f->config.client_cert_allowed_hostname, "a.example,b.example");
	assert_int_equal(f->config.watch_progress_interval_ns, INT64_C(5000000000));
	assert_string_equal(f->config.ignored, "peer-transport-security,snapshot-count");
}

/* What `option` says where the file holds `text`, and how many warnings there are. */
static void expect_from_file(struct fixture *f, const char *text, enum config_option option,
			     const char *expected, size_t warnings)
{
	char flag[96], value[256];

	write_file(f, text);
	snprintf(flag, sizeof flag, "--config-file=%s", f->path);
	config_fini(&f->config);
	assert_true(config_init(&f->config));
	if (!load(f, (char **)(const char *[]){flag, NULL}, no_environment))
		expect_finding(f, "none");
	config_text(&f->config, option, value, sizeof value);
	assert_string_equal(value, expected);
	assert_int_equal(f->findings.warning_count, warnings);
	unlink(f->path);
}

static void test_a_file_is_read_as_etcd_reads_it(void **state)
{
	struct fixture *f = *state;

	expect_from_file(f, "sync-events: yes\n", CONFIG_sync_events, "true", 0);
	expect_from_file(f, "auto-tls: Off\n", CONFIG_auto_tls, "false", 0);
	expect_from_file(f, "quota-backend-bytes: 8_589_934_592\n", CONFIG_quota_backend_bytes,
			 "8589934592", 0);
	expect_from_file(f, "quota-backend-bytes: 8e9\n", CONFIG_quota_backend_bytes, "8000000000",
			 0);
	expect_from_file(f, "max-txn-ops: '200'\n", CONFIG_max_txn_ops, "200", 0);
	expect_from_file(f, "max-txn-ops: 0b11\n", CONFIG_max_txn_ops, "3", 0);
	expect_from_file(f, "grpc-keepalive-timeout: 30000000000\n", CONFIG_keepalive_timeout_ns,
			 "30s", 0);
	expect_from_file(f, "grpc-keepalive-timeout: 20\n", CONFIG_keepalive_timeout_ns, "20ns", 1);
	expect_from_file(f, "Name: a\nname: b\n", CONFIG_name, "b", 1);
	expect_from_file(f, "name: a\nname: null\n", CONFIG_name, "default", 1);
	expect_from_file(f, "name: a\nlog-level: ''\nmax-txn-ops: ~\n", CONFIG_log_level, "info",
			 0);
	expect_from_file(f, "\xef\xbb\xbfname: a\r\nlog-level: warn\r\n", CONFIG_log_level, "warn",
			 0);
	expect_from_file(f, "name: a\n---\nname: b\n", CONFIG_name, "a", 1);
	expect_from_file(f,
			 "x-files: &x {cert-file: c, key-file: k, client-cert-auth: true}\n"
			 "client-transport-security:\n  <<: *x\n  client-cert-auth: false\n",
			 CONFIG_client_cert_auth, "false", 0);
	expect_from_file(f,
			 "experimental-watch-progress-notify-interval: 5000000000\n"
			 "watch-progress-notify-interval: 6000000000\n",
			 CONFIG_watch_progress_interval_ns, "6s", 1);
	expect_from_file(f, "debug: true\nproxy: 'off'\nenable-v2: true\n", CONFIG_log_level,
			 "debug", 0);
}

static void test_a_file_of_variables_is_read_as_systemd_reads_it(void **state)
{
	struct fixture *f = *state;

	expect_from_file(f, "# etcd\n; more\nETCD_NAME=\"a b\"'c' d  \n", CONFIG_name, "a bcd", 0);
	expect_from_file(f, "ETCD_NAME=a\r\nETCD_NAME = b\r\n", CONFIG_name, "b", 1);
	expect_from_file(f, "export ETCD_NAME='a\\\"'\n", CONFIG_name, "a\\\"", 1);
	expect_from_file(f, "ETCD_NAME=\"\\\"\\x\\\ny\"\nDAEMON_ARGS=\n", CONFIG_name, "\"\\xy", 0);
	expect_from_file(f, "ETCD_NAME=a\\ b\\\nc", CONFIG_name, "a bc", 0);
	expect_from_file(f,
			 "\xef\xbb\xbf"
			 "ETCD_NAME=a\n",
			 CONFIG_name, "a", 1);
	expect_from_file(f, "ETCD_NAME=a\nhello\nETCD_NAM=b\n", CONFIG_name, "a", 2);
	expect_from_file(f, "ETCD_LOG_LEVEL=warn\nETCD_NAME=\"a\nETCD_LOG_LEVEL=info\n",
			 CONFIG_log_level, "warn", 2);
}

static void test_daemon_args_are_split_as_systemd_splits_them(void **state)
{
	static const struct {
		const char *text;
		const char *name;
	} rows[] = {
		{"DAEMON_ARGS=\"--auto-tls --name a\"\n", "a"},
		{"DAEMON_ARGS=-name=a --auto-tls\n", "a"},
		{"DAEMON_ARGS=\"--name='a b'\"\n", "a b"},
		{"DAEMON_ARGS='--name \"a 'b\\\" \n", "a b"},
		{"DAEMON_ARGS='--name=a\\ b'\n", "a b"},
		{"DAEMON_ARGS=\"--name ''\"\n", ""},
		{"DAEMON_ARGS=\"--auto-tls\n\t--name=a\n\"\n", "a"},
		{"DAEMON_ARGS=\"--auto-tls \\\r\n --name=a\"\r\n", "a"},
		{"DAEMON_ARGS=--auto-tls \\\r\n --name=a\r\n", "a"},
		{"DAEMON_ARGS=\nETCD_NAME=a#b\n", "a#b"},
		{"ETCD_NAME='$a # B=c'\n", "$a # B=c"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
		expect_from_file(*state, rows[i].text, CONFIG_name, rows[i].name, 0);
}

static void test_whatever_a_file_says_in_vain_gets_a_warning(void **state)
{
	static const struct {
		const char *text;
		const char *name;
		const char *warning;
	} rows[] = {
		{"DAEMON_ARGS=--name=a\nETCD_NAME=b\n", "a", "line 2: ETCD_NAME: this value is"},
		{"DAEMON_ARGS=--name=a\nDAEMON_ARGS=\n", "default", "line 2 sets the variable"},
		{"DAEMON_ARGS=--name=a --name=b\n", "b", "name: is set twice"},
		{"DAEMON_ARGS=--name='a --auto-tls\n", "a --auto-tls", "is not closed"},
		{"ETCD_OPTS=\"--name a\"\n", "default", "ETCD_OPTS: these flags are ignored"},
		{"DAEMON_OPTS=--name=a\n", "default", "DAEMON_OPTS: these flags are ignored"},
		{"GOMAXPROCS=2\n", "default", "GOMAXPROCS: this variable is not an option"},
		{"ETCD_SYNC_ETCD_USER=a\n", "default", "environment of the service"},
		{"ETCD_NAM=tcp://a\n", "default", "did you mean ETCD_NAME?"},
		{"ETCD_NAME=\"${HOSTNAME}\"\n", "${HOSTNAME}", "refers to a variable"},
		{"ETCD_NAME=`hostname`\n", "`hostname`", "refers to a variable"},
		{"ETCD_NAME=\"a\" # b\n", "a# b", "comment is read as part"},
		{"ETCD_NAME=a ETCD_AUTO_TLS=true\n", "a ETCD_AUTO_TLS=true", "second assignment"},
		{"ETCD_NAME=\"a", "a", "is not closed"},
		{"export ETCD_NAME=a\nexport ETCD_AUTO_TLS=1\n", "a", "systemd ignores them"},
		{"ETCD_CONFIG_FILE=/e.yaml\n", "default", "/e.yaml was not read"},
		{"DAEMON_ARGS=--config-file /e.yaml\n", "default", "/e.yaml was not read"},
		{"config-file: /e.yaml\n", "default", "/e.yaml was not read"},
		{"log-outputs: /var/log/etcd\n", "default", "logs to standard error"},
		{"log-level: warn\ndebug: true\n", "default", "because log-level is set"},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		expect_from_file(*state, rows[i].text, CONFIG_name, rows[i].name, 1);
		expect_finding(*state, rows[i].warning);
	}
}

static void test_who_is_silenced_by_a_file_is_named(void **state)
{
	struct fixture *f = *state;
	char flag[96];

	write_file(f, "name: a\n");
	snprintf(flag, sizeof flag, "--config-file=%s", f->path);
	assert_true(load(f, (char **)(const char *[]){flag, "--name=a", "--data-dir=/d", NULL},
			 (char **)(const char *[]){"ETCD_LOG_LEVEL=warn", "ETCD_X=1", NULL}));
	assert_int_equal(f->findings.warning_count, 2);
	expect_finding(f, "--data-dir: is ignored");
	expect_finding(f, "ETCD_LOG_LEVEL: is ignored");
}

static void expect_file_problem(struct fixture *f, const char *text, const char *part)
{
	char flag[96];

	write_file(f, text);
	snprintf(flag, sizeof flag, "--config-file=%s", f->path);
	expect_problem(f, (char **)(const char *[]){flag, NULL}, part);
	unlink(f->path);
}

static void test_a_wrong_file_is_named_with_its_line(void **state)
{
	struct fixture *f = *state;

	expect_file_problem(f, "name: a\nnoname: b\n",
			    "line 2: noname: unknown option; did you mean name?");
	expect_file_problem(f, "name: a\nmax-txn-ops: many\n",
			    "line 2: max-txn-ops: invalid value \"many\"");
	expect_file_problem(f, "name: [a\n", "not valid YAML");
	expect_file_problem(f, "- a\n- b\n", "write lines of the form");
	expect_file_problem(f, "extra-section:\n  a: b\n", "line 1: unknown section");
	expect_problem(f, (char **)(const char *[]){"--config-file=/nonexistent/file", NULL},
		       "cannot read");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_FIXTURE(test_a_file_alone_counts_when_given),
		WITH_FIXTURE(test_a_file_is_read_as_etcd_reads_it),
		WITH_FIXTURE(test_a_file_of_variables_is_read_as_systemd_reads_it),
		WITH_FIXTURE(test_daemon_args_are_split_as_systemd_splits_them),
		WITH_FIXTURE(test_whatever_a_file_says_in_vain_gets_a_warning),
		WITH_FIXTURE(test_who_is_silenced_by_a_file_is_named),
		WITH_FIXTURE(test_a_wrong_file_is_named_with_its_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
