/* SPDX-License-Identifier: Apache-2.0 */
/* self_test.h - checks that the linked SQLite library behaves as the store requires.
 *
 * A package upgrade can replace the library under an installed kedge.  Without this test, an
 * incompatible library would look like corrupt data, or would corrupt it.  The test commits
 * with and without a sync, recovers, checkpoints and reads a small database through kedge's VFS,
 * entirely in memory.
 *
 * Threads: conn.c runs it once, before the process opens any database.
 * Errors: nothing is logged. */
#ifndef SHIM_STORE_DB_SELF_TEST_H
#define SHIM_STORE_DB_SELF_TEST_H

#include <stddef.h>

/* If the library fails, writes a message for the operator to `problem`. */
void self_test_run(char *problem, size_t problem_bytes);

#endif
