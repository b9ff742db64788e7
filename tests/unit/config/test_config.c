/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/config_internal.h"
#include "tests/unit/config/config_rig.h"
#include "tests/unit/config/etcd_flags.h"

#include <ctype.h>

static char *no_environment[] = {NULL};

static void test_defaults_are_etcds(void **state)
{
	struct fixture *f = *state;

	assert_true(load(f, (char **)(const char *[]){NULL}, no_environment));
	assert_string_equal(f->config.listen_client_urls, "http://localhost:2379");
	assert_string_equal(f->config.data_dir, "default.kedge");
	assert_int_equal(f->config.max_txn_ops, 128);
	assert_int_equal(f->config.max_request_bytes, 1572864);
	assert_int_equal(f->config.watch_progress_interval_ns, INT64_C(600000000000));
}

static void test_a_progress_interval_is_adjusted_as_etcd_does(void **state)
{
	struct fixture *f = *state;
	const char *zero[] = {"--watch-progress-notify-interval=0s", NULL};
	const char *negative[] = {"--watch-progress-notify-interval=-1s", NULL};
	const char *short_one[] = {"--watch-progress-notify-interval=1ms", NULL};

	assert_true(load(f, (char **)zero, no_environment));
	assert_int_equal(f->config.watch_progress_interval_ns, INT64_C(600000000000));
	assert_true(load(f, (char **)negative, no_environment));
	assert_int_equal(f->config.watch_progress_interval_ns, INT64_C(600000000000));
	assert_false(f->config.watch_progress_raised);
	assert_true(load(f, (char **)short_one, no_environment));
	assert_int_equal(f->config.watch_progress_interval_ns, 100000000);
	assert_true(f->config.watch_progress_raised);
}

static void test_flags_follow_gos_rules(void **state)
{
	struct fixture *f = *state;
	char **args = (char **)(const char *[]){"-data-dir",
						"/d",
						"--client-cert-auth",
						"--max-txn-ops=7",
						"--unsafe-no-fsync=false",
						"-quota-backend-bytes",
						"-1",
						NULL};

	assert_true(load(f, args, no_environment));
	assert_string_equal(f->config.data_dir, "/d");
	assert_true(f->config.client_cert_auth);
	assert_false(f->config.unsafe_no_fsync);
	assert_int_equal(f->config.max_txn_ops, 7);
	assert_int_equal(f->config.quota_backend_bytes, -1);
}

/* What kubeadm's static pod passes. */
static void test_flags_of_raft_and_peers_are_accepted_and_named(void **state)
{
	struct fixture *f = *state;
	char **args = (char **)(const char *[]){"--heartbeat-interval=100",
						"--peer-client-cert-auth=true",
						"--snapshot-count=10000",
						"--strict-reconfig-check",
						"--listen-peer-urls",
						"https://10.0.0.1:2380",
						NULL};

	assert_true(load(f, args, no_environment));
	assert_string_equal(f->config.ignored, "heartbeat-interval,peer-client-cert-auth,"
					       "snapshot-count,strict-reconfig-check,"
					       "listen-peer-urls");
}

static const struct etcd_flag {
	const char *name;
	bool is_bool;
	const char *versions;
} etcd_flags[] = {
#define ETCD_FLAG(flag, is_bool, versions) {flag, is_bool, versions},
	ETCD_FLAGS(ETCD_FLAG)
#undef ETCD_FLAG
};

#define ETCD_FLAG_COUNT (sizeof(etcd_flags) / sizeof(*etcd_flags))

/* Whether a finding complains of a name rather than of a value. */
static bool is_unknown(const struct fixture *f)
{
	for (size_t i = 0; i < f->findings.count; i++)
		if (strstr(f->findings.list[i].text, "not defined") ||
		    strstr(f->findings.list[i].text, "unknown option") ||
		    strstr(f->findings.list[i].text, "matches no option"))
			return true;
	return false;
}

static void test_every_flag_of_an_etcd_is_known(void **state)
{
	struct fixture *f = *state;

	for (size_t i = 0; i < ETCD_FLAG_COUNT; i++) {
		const struct etcd_flag *flag = &etcd_flags[i];
		char with_dashes[96], variable[96];
		char *args[] = {with_dashes, flag->is_bool ? NULL : (char *)"1", NULL};
		char *environment[] = {variable, NULL};

		if (!strcmp(flag->name, "config-file"))
			continue;
		snprintf(with_dashes, sizeof(with_dashes), "--%s", flag->name);
		load(f, args, no_environment);
		if (is_unknown(f) || (flag->is_bool && f->findings.wrong_count))
			fail_msg("--%s of etcd %s is refused", flag->name, flag->versions);
		snprintf(variable, sizeof(variable), "ETCD_%s=1", flag->name);
		for (char *c = variable; *c; c++)
			*c = *c == '-' ? '_' : (char)toupper((unsigned char)*c);
		load(f, no_environment, environment);
		if (is_unknown(f))
			fail_msg("%s of etcd %s is refused", variable, flag->versions);
		config_fini(&f->config);
		assert_true(config_init(&f->config));
	}
}

/* One with an effect must not be listed as without, too. */
static void test_an_option_is_listed_once(void **state)
{
	(void)state;
	for (size_t i = 0; i < CONFIG_NAME_COUNT; i++)
		for (size_t j = 0; j < i; j++)
			if (!strcmp(config_names[i].flag, config_names[j].flag))
				fail_msg("%s is listed twice", config_names[i].flag);
}

static void test_what_older_etcds_called_otherwise_has_its_effect(void **state)
{
	struct fixture *f = *state;
	const char *old[] = {"--experimental-watch-progress-notify-interval=5s", "--debug", NULL};
	const char *both[] = {"--watch-progress-notify-interval=7s",
			      "--experimental-watch-progress-notify-interval=5s",
			      "--log-level=error", "--debug", NULL};
	const char *variables[] = {"ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=6s",
				   "ETCD_DEBUG=false", NULL};
	char where[256];

	assert_true(load(f, (char **)old, no_environment));
	assert_int_equal(f->config.watch_progress_interval_ns, INT64_C(5000000000));
	assert_string_equal(f->config.log_level, "debug");
	config_where(&f->config, CONFIG_log_level, where, sizeof(where));
	assert_string_equal(where, "--debug");
	assert_true(load(f, (char **)both, no_environment));
	assert_int_equal(f->config.watch_progress_interval_ns, INT64_C(7000000000));
	assert_string_equal(f->config.log_level, "error");
	config_fini(&f->config);
	assert_true(config_init(&f->config));
	assert_true(load(f, no_environment, (char **)variables));
	assert_int_equal(f->config.watch_progress_interval_ns, INT64_C(6000000000));
	assert_string_equal(f->config.log_level, "info");
}

static void test_variables_count_unless_a_flag_says_otherwise(void **state)
{
	struct fixture *f = *state;
	char **environment = (char **)(const char *[]){"ETCD_NAME=from-variable",
						       "ETCD_DATA_DIR=/variable", NULL};
	char **args = (char **)(const char *[]){"--data-dir=/flag", NULL};

	assert_true(load(f, args, environment));
	assert_string_equal(f->config.name, "from-variable");
	assert_string_equal(f->config.data_dir, "/flag");
}

/* All is taken, and one warning says `part`. */
static void expect_warning(struct fixture *f, const char *variable, const char *part)
{
	char *environment[] = {(char *)variable, NULL};

	config_fini(&f->config);
	assert_true(config_init(&f->config));
	assert_true(load(f, no_environment, environment));
	assert_int_equal(f->findings.warning_count, part != NULL);
	if (part)
		expect_finding(f, part);
}

static void test_variables_that_say_nothing_are_named(void **state)
{
	struct fixture *f = *state;

	expect_warning(f, "ETCD_DATADIR=/d",
		       "ETCD_DATADIR: this variable matches no option and is ignored; did you mean "
		       "ETCD_DATA_DIR?");
	expect_warning(f, "KEDGE_DATA_DIR=/d", "did you mean ETCD_DATA_DIR?");
	expect_warning(f, "etcd_data_dir=/d", "did you mean ETCD_DATA_DIR?");
	expect_warning(f, "ETCD_NAME=\"/d\"", "/d\" contains literal quotes");
	expect_warning(f, "ETCD_NAME=/d\r", "trailing whitespace");
	expect_warning(f, "ETCD_DATA_DIR=/d\xc2\xa0", "contains a no-break space");
	expect_warning(f, "ETCD_DATA_DIR=/d", NULL);
	expect_warning(f, "ETCD_UNSUPPORTED_ARCH=arm", NULL);
	expect_warning(f, "ETCD_SERVICE_HOST=10.0.0.1", NULL);
	expect_warning(f, "ETCD_PORT_2379_TCP_ADDR=10.0.0.1", NULL);
	expect_warning(f, "ETCD_PORT=tcp://10.0.0.1:2379", NULL);
	expect_warning(f, "ETCDCTL_API=3", NULL);
}

static void test_an_open_store_is_called_open(void **state)
{
	static const struct {
		const char *urls;
		const char *more;
		const char *part; /* NULL: no warning */
	} cases[] = {
		{"http://127.0.0.1:1,unix:///run/s", "--name=a", NULL},
		{"http://0.0.0.0:1", "--name=a", "anyone who can connect to 0.0.0.0:1"},
		{"https://10.0.0.1:1", "--auto-tls", "anyone who can connect to 10.0.0.1:1"},
		{"https://10.0.0.1:1,http://10.0.0.1:2", "--trusted-ca-file=ca",
		 "does not apply to http://10.0.0.1:2, so anyone"},
		{"http://127.0.0.1:1", "--client-cert-auth", "any process on this machine"},
		{"unix:///run/s", "--client-cert-auth", NULL},
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		char urls[128];

		snprintf(urls, sizeof(urls), "--listen-client-urls=%s", cases[i].urls);
		config_fini(&f->config);
		assert_true(config_init(&f->config));
		assert_true(load(f,
				 (char **)(const char *[]){urls, "--cert-file=c", "--key-file=k",
							   "--advertise-client-urls=http://a:1",
							   cases[i].more, NULL},
				 no_environment));
		assert_int_equal(f->findings.warning_count, cases[i].part != NULL);
		if (cases[i].part)
			expect_finding(f, cases[i].part);
	}
}

static void test_bad_flags_are_named_with_their_mend(void **state)
{
	struct fixture *f = *state;

	expect_problem(f, (char **)(const char *[]){"--no-such-flag=1", NULL}, "no-such-flag");
	expect_problem(f, (char **)(const char *[]){"--data-dir", NULL}, "needs an argument");
	expect_problem(f, (char **)(const char *[]){"stray", NULL},
		       "\"stray\" is not a valid flag");
	expect_problem(f, (char **)(const char *[]){"--max-txn-ops=-1", NULL}, "such as 128");
	expect_problem(f, (char **)(const char *[]){"--client-cert-auth=maybe", NULL},
		       "true or false");
	expect_problem(f, (char **)(const char *[]){"--grpc-keepalive-timeout=soon", NULL},
		       "such as 20s");
	expect_problem(f, (char **)(const char *[]){"--auto-compaction-mode=daily", NULL},
		       "periodic or revision");
	expect_problem(f, (char **)(const char *[]){"--listen-client-urls=http://[::1]:1", NULL},
		       "--advertise-client-urls is required");
	expect_problem(f,
		       (char **)(const char *[]){"--cert-file=a",
						 "--advertise-client-urls=http://a:1", NULL},
		       "requires --");
}

static void test_no_folder_is_made_with_quotes(void **state)
{
	struct fixture *f = *state;

	expect_problem(f, (char **)(const char *[]){"--data-dir=\"/var/lib/kedge\"", NULL},
		       "whose name contains literal quotes");
	expect_problem(f, (char **)(const char *[]){"--data-dir=/var/lib/kedge\r", NULL},
		       "Windows line ending");
}

static void test_durations_are_gos(void **state)
{
	int64_t ns;

	(void)state;
	assert_true(duration_parse("1h30m", &ns));
	assert_int_equal(ns, INT64_C(5400000000000));
	assert_true(duration_parse("1.5s", &ns));
	assert_int_equal(ns, 1500000000);
	assert_true(duration_parse("0", &ns));
	assert_int_equal(ns, 0);
	assert_true(duration_parse("-2ms", &ns));
	assert_int_equal(ns, -2000000);
	assert_true(duration_parse("9223372036854775807ns", &ns));
	assert_true(ns == INT64_MAX);
	assert_true(duration_parse("1.5\xce\xbcs", &ns)); /* the Greek letter */
	assert_int_equal(ns, 1500);
	assert_false(duration_parse("9223372036854775808ns", &ns));
	assert_false(duration_parse("0x10s", &ns));
	assert_false(duration_parse("1e3s", &ns));
	assert_false(duration_parse("", &ns));
	assert_false(duration_parse("5", &ns));
	assert_false(duration_parse("5 s", &ns));
	assert_false(duration_parse("1e9h", &ns));
	assert_false(duration_parse("99999999999h", &ns));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		WITH_FIXTURE(test_defaults_are_etcds),
		WITH_FIXTURE(test_a_progress_interval_is_adjusted_as_etcd_does),
		WITH_FIXTURE(test_flags_follow_gos_rules),
		WITH_FIXTURE(test_flags_of_raft_and_peers_are_accepted_and_named),
		WITH_FIXTURE(test_every_flag_of_an_etcd_is_known),
		cmocka_unit_test(test_an_option_is_listed_once),
		WITH_FIXTURE(test_what_older_etcds_called_otherwise_has_its_effect),
		WITH_FIXTURE(test_variables_that_say_nothing_are_named),
		WITH_FIXTURE(test_variables_count_unless_a_flag_says_otherwise),
		WITH_FIXTURE(test_bad_flags_are_named_with_their_mend),
		WITH_FIXTURE(test_no_folder_is_made_with_quotes),
		WITH_FIXTURE(test_durations_are_gos),
		WITH_FIXTURE(test_an_open_store_is_called_open),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
