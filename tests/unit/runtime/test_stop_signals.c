/* SPDX-License-Identifier: Apache-2.0 */
/* test_stop_signals.c - an operator stops the server while the server restarts itself. */
#include "shim/app/runtime/stop_signals.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

static void test_the_operator_comes_first(void **state)
{
	(void)state;
	stop_signals_end_run();
	kill(getpid(), SIGTERM);
	assert_int_equal(stop_signals_wait(), SIGTERM);
	assert_int_equal(stop_signals_wait(), 0);
}

static void test_a_restart_keeps_only_the_signal_of_the_operator(void **state)
{
	sigset_t pending = {0};

	(void)state;
	stop_signals_end_run();
	stop_signals_end_run();
	kill(getpid(), SIGTERM);
	stop_signals_drop_own();
	sigpending(&pending);
	assert_true(sigismember(&pending, SIGTERM));
	assert_false(sigismember(&pending, SIGRTMIN));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_operator_comes_first),
		cmocka_unit_test(test_a_restart_keeps_only_the_signal_of_the_operator),
	};

	stop_signals_block();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
