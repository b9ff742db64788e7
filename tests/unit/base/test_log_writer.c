/* SPDX-License-Identifier: Apache-2.0 */
/* What logs never waits for who reads the log, and the reader learns what it missed. */
#include "shim/base/log_writer.h"

#include "shim/base/limits.h"
#include "shim/base/log.h"
#include "tests/unit/base/patient_writer.h"

#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define PIPE_BYTES 4096

struct reader {
	int end;    /* of the pipe that stderr is */
	int stderr; /* the real one */
};

static void redirect(struct reader *reader)
{
	int ends[2];

	assert_int_equal(pipe(ends), 0);
	assert_true(fcntl(ends[1], F_SETPIPE_SZ, PIPE_BYTES) > 0);
	reader->end = ends[0];
	reader->stderr = dup(STDERR_FILENO);
	dup2(ends[1], STDERR_FILENO);
	close(ends[1]);
}

static void restore(struct reader *reader)
{
	dup2(reader->stderr, STDERR_FILENO);
	close(reader->stderr);
}

static void log_numbers(int from, int to)
{
	for (int i = from; i < to; i++)
		log_warn("a line", LOG_INT("number", i));
}

static int number_behind(const char *line, const char *name)
{
	const char *at = strstr(line, name);

	return at ? (int)strtol(at + strlen(name), NULL, 10) : -1;
}

/* Reads to the end: the numbers must follow each other, but for as many as a notice says. */
static void check_numbers(int end, int *ret_next, int *ret_missing)
{
	FILE *file = fdopen(end, "r");
	char line[LOG_LINE_BYTES_MAX + 1];

	*ret_next = *ret_missing = 0;
	while (fgets(line, sizeof(line), file)) {
		int missing = number_behind(line, "\"lines\":");

		if (missing < 0) {
			assert_int_equal(number_behind(line, "\"number\":"), *ret_next);
			missing = 0;
			(*ret_next)++;
		}
		*ret_next += missing;
		*ret_missing += missing;
	}
	fclose(file);
}

static void test_a_reader_that_hangs_holds_up_nobody_and_learns_what_it_missed(void **state)
{
	const int count = 4 * LOG_QUEUE_BYTES / 100; /* a line has more than 100 bytes */
	uint64_t lost = log_writer_lost();
	struct reader reader;
	int next, missing;
	pid_t child;

	(void)state;
	redirect(&reader);
	log_writer_start();
	log_numbers(0, count); /* with a reader that nobody waits for it ends */
	lost = log_writer_lost() - lost;
	assert_true(lost > 0);
	/* It reads again, and the last lines get out before the writer has ended. */
	child = fork();
	if (!child) {
		dup2(reader.stderr, STDERR_FILENO);
		check_numbers(reader.end, &next, &missing);
		_exit(next == count && missing == (int)lost ? 0 : 1);
	}
	log_writer_stop();
	restore(&reader);
	close(reader.end);
	assert_int_equal(waitpid(child, &next, 0), child);
	assert_int_equal(next, 0);
}

static void test_a_slow_reader_misses_nothing(void **state)
{
	const int count = LOG_QUEUE_BYTES / 2 / 200; /* far more than the pipe holds */
	uint64_t lost = log_writer_lost();
	struct reader reader;
	int next, missing;
	pid_t child;

	(void)state;
	redirect(&reader);
	log_writer_start();
	log_numbers(0, count);
	child = fork();
	if (!child) {
		dup2(reader.stderr, STDERR_FILENO);
		check_numbers(reader.end, &next, &missing);
		_exit(next == count && !missing ? 0 : 1);
	}
	log_writer_stop();
	restore(&reader);
	close(reader.end);
	assert_int_equal(waitpid(child, &next, 0), child);
	assert_int_equal(next, 0);
	assert_int_equal(log_writer_lost(), lost);
}

static void test_what_is_logged_before_an_abort_gets_out(void **state)
{
	const int count = 200; /* more than the pipe holds */
	struct reader reader;
	int next, missing, status;
	pid_t child;

	(void)state;
	redirect(&reader);
	child = fork();
	if (!child) {
		signal(SIGABRT, SIG_DFL); /* cmocka's would report a failure */
		log_writer_start();
		log_numbers(0, count);
		abort();
	}
	restore(&reader);
	check_numbers(reader.end, &next, &missing);
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
	assert_int_equal(next, count);
	assert_int_equal(missing, 0);
}

static void test_a_reader_that_has_gone_costs_its_lines_alone(void **state)
{
	uint64_t lost = log_writer_lost();
	struct reader reader;

	(void)state;
	signal(SIGPIPE, SIG_IGN);
	redirect(&reader);
	close(reader.end);
	log_writer_start();
	log_numbers(0, 3);
	log_writer_stop();
	restore(&reader);
	assert_int_equal(log_writer_lost() - lost, 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(
			test_a_reader_that_hangs_holds_up_nobody_and_learns_what_it_missed),
		cmocka_unit_test(test_a_slow_reader_misses_nothing),
		cmocka_unit_test(test_what_is_logged_before_an_abort_gets_out),
		cmocka_unit_test(test_a_reader_that_has_gone_costs_its_lines_alone),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
