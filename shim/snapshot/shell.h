/* SPDX-License-Identifier: Apache-2.0 */
/* shell.h - a data folder read without its server's help, while that may be running.
 *
 * Everything is read in one read transaction of SQLite, which keeps the WAL from being reused until
 * it ends; that is the price of needing neither a port nor a certificate.
 * Ownership: shell_open() .. shell_close(), which accepts zeroed memory; the store has an index and
 * leases, and nothing else.  Threads: one.  Errors: in words where they are known. */
#ifndef SHIM_SNAPSHOT_SHELL_H
#define SHIM_SNAPSHOT_SHELL_H

#include "shim/store/internal.h"

struct examined;

struct shell {
	struct store store;
	struct conn conn;
	struct examined *foreign; /* reads pages without checksums; else NULL */
	bool is_open;
};

/* Fails during a client wait (client_wait.h), if the WAL of a stopped server is damaged, and if
 * the database of a running server has been replaced.
 * A process that has the database open must use shell_open_unfinished(), to keep its locks. */
enum err shell_open(struct shell *shell, const char *data_dir, char problem[STORE_PROBLEM_BYTES]);
enum err shell_open_unfinished(struct shell *shell, const char *data_dir,
			       char problem[STORE_PROBLEM_BYTES]);
void shell_close(struct shell *shell);

#endif
