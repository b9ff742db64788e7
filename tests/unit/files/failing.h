/* SPDX-License-Identifier: Apache-2.0 */
/* failing.h - repeats an operation, and makes another of its library calls fail in each round.
 *
 *	for (failing_start(FAIL_FILES); failing_next();) {
 *		prepare();
 *		check(FAILING(operation()));
 *	}
 *
 * Each round has a new, empty working directory.  Nothing fails in the last round.  The linker
 * redirects the calls (tests/programs.mk), so calls inside shared libraries do not fail.
 * Threads: only the calls of the test's own thread fail. */
#ifndef TESTS_UNIT_FILES_FAILING_H
#define TESTS_UNIT_FILES_FAILING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum failing_calls {
	FAIL_FILES = 1 << 0,
	FAIL_MEMORY = 1 << 1,
	FAIL_SQL = 1 << 2,
	FAIL_ANY = FAIL_FILES | FAIL_MEMORY | FAIL_SQL,
	FAIL_FOREVER = 1 << 3, /* all later calls fail too, which leaves the files of a crash */
};

void failing_start(unsigned calls);
bool failing_next(void);
void failing_new_directory(void); /* for a test without rounds */

/* The operation returns 0 for success.  It must succeed if no call fails. */
#define FAILING(operation) (failing_arm(), failing_disarm(operation))
void failing_arm(void);
int failing_disarm(int result);
/* The number of successful calls of fsync() and fdatasync() in the latest FAILING(). */
int failing_syncs(void);

/* A test whose teardown names the call that failed, if the test has not finished. */
#define failing_test(test) cmocka_unit_test_teardown(test, failing_teardown)
int failing_teardown(void **state);

/* Replaces a function in calls from other files.  tests/programs.mk takes the names from the lines
 * of failing.c and of the test that begin with WRAP. */
#define WRAP(name, type, parameters) \
	type real_##name parameters __asm__("__real_" #name); \
	type wrap_##name parameters __asm__("__wrap_" #name); \
	type wrap_##name parameters

void text_write(const char *path, const char *text);
/* With NULL, whether the file is missing. */
bool text_is(const char *path, const char *text);

#endif
