/* SPDX-License-Identifier: Apache-2.0 */
/* test_restart_backoff.c - which starts are delayed, and how the count survives a restart. */
#include "shim/app/runtime/restart_backoff.h"
#include "shim/base/clock.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define VARIABLE "_KEDGE_FAILED_RUNS"

static char directory[64], count_path[96];
static struct restart_backoff backoff;
static struct systemd service = {.fd = 0}, no_service = {.fd = -1};
static char notification[SYSTEMD_MESSAGE_BYTES_MAX];

/* Replaces the library's function, so that nothing is sent. */
void systemd_notify(struct systemd *systemd, const char *format, ...)
{
	va_list arguments;

	(void)systemd;
	va_start(arguments, format);
	vsnprintf(notification, sizeof(notification), format, arguments);
	va_end(arguments);
}

static int set_up(void **state)
{
	char directories[96];

	(void)state;
	snprintf(directory, sizeof(directory), "/tmp/kedge-backoff-XXXXXX");
	assert_non_null(mkdtemp(directory));
	snprintf(count_path, sizeof(count_path), "%s/failed-runs", directory);
	snprintf(directories, sizeof(directories), "%s:/unused", directory);
	return setenv("RUNTIME_DIRECTORY", directories, 1) || unsetenv(VARIABLE);
}

static int tear_down(void **state)
{
	(void)state;
	unlink(count_path);
	return rmdir(directory);
}

/* Starts like a new process.  A pending SIGTERM ends any delay at once, so no test sleeps. */
static bool is_start_delayed(struct systemd *systemd)
{
	sigset_t stop;
	bool is_delayed;

	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	sigprocmask(SIG_BLOCK, &stop, NULL);
	raise(SIGTERM);
	backoff = (struct restart_backoff){0};
	is_delayed = !restart_backoff_wait(&backoff, systemd);
	sigtimedwait(&stop, NULL, &(struct timespec){0});
	sigprocmask(SIG_UNBLOCK, &stop, NULL);
	return is_delayed;
}

static void fail_runs(struct systemd *systemd, int count)
{
	for (int i = 0; i < count; i++) {
		assert_false(is_start_delayed(systemd));
		restart_backoff_record(&backoff, true);
	}
}

static void five_failures_delay_the_start_until_an_operator_restarts(void **state)
{
	(void)state;
	fail_runs(&service, 5);
	assert_true(is_start_delayed(&service));
	assert_string_equal(notification, "STATUS=failed 5 times in a row; starting in 1 s");
	assert_false(is_start_delayed(&service));
}

static void the_delay_is_limited_and_notifies_the_watchdog(void **state)
{
	(void)state;
	setenv(VARIABLE, "99", 1);
	assert_true(is_start_delayed(&(struct systemd){.watchdog_ns = NS_PER_SECOND}));
	assert_string_equal(notification,
			    "WATCHDOG=1\nSTATUS=failed 99 times in a row; starting in 120 s");
}

static void a_successful_or_long_run_resets_the_count(void **state)
{
	(void)state;
	fail_runs(&service, 4);
	assert_false(is_start_delayed(&service));
	restart_backoff_record(&backoff, false);
	assert_int_equal(backoff.failures, 0);

	fail_runs(&service, 4);
	assert_false(is_start_delayed(&service));
	backoff.started_ns -= 300 * NS_PER_SECOND;
	restart_backoff_record(&backoff, true);
	assert_int_equal(backoff.failures, 1);
}

static void only_a_service_uses_the_runtime_directory(void **state)
{
	(void)state;
	fail_runs(&no_service, 6);
	assert_int_equal(access(count_path, F_OK), -1);
}

static void the_exported_count_is_appended_or_replaced(void **state)
{
	char similar[] = VARIABLE "_OTHER=1", old[] = VARIABLE "=2";
	char *without[] = {similar, NULL, similar}, *with[] = {old, similar, NULL, NULL};

	(void)state;
	backoff = (struct restart_backoff){.failures = 7};
	restart_backoff_export(&backoff, without);
	assert_ptr_equal(without[0], similar);
	assert_string_equal(without[1], VARIABLE "=7");
	assert_null(without[2]);
	restart_backoff_export(&backoff, with);
	assert_string_equal(with[0], VARIABLE "=7");
	assert_ptr_equal(with[1], similar);
	assert_null(with[2]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(five_failures_delay_the_start_until_an_operator_restarts),
		TEST(the_delay_is_limited_and_notifies_the_watchdog),
		TEST(a_successful_or_long_run_resets_the_count),
		TEST(only_a_service_uses_the_runtime_directory),
		TEST(the_exported_count_is_appended_or_replaced),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
