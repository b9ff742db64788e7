/* SPDX-License-Identifier: Apache-2.0 */
/* audit_file.h - the audit trail in a file of its own.
 *
 * Threads: audit_file_put() from any, and it never waits; open and close from the main thread,
 * while no other one puts.
 * Errors: a file that cannot be made is one at the start alone; later lines are lost, counted, and
 * the file says where, and each line tries again.
 * Limits: LOG_QUEUE_BYTES of lines wait for the disk, twice. */
#ifndef SHIM_BASE_AUDIT_FILE_H
#define SHIM_BASE_AUDIT_FILE_H

#include "shim/base/err.h"
#include "shim/base/problem.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define AUDIT_PROBLEM_BYTES PROBLEM_BYTES

struct audit_file_config {
	const char *path;  /* "-": stdout; copied */
	int64_t bytes_max; /* then FILE becomes FILE.1, that FILE.2 and so on; 0: never */
	int64_t kept_max;  /* of those; what is older goes */
};

/* All that is put from here on goes there.  A file that is moved away, as logrotate does, is made
 * anew. */
enum err audit_file_open(const struct audit_file_config *config, char problem[AUDIT_PROBLEM_BYTES]);
/* What waits is written, for LOG_LAST_LINES_MS at most. */
void audit_file_close(void);

/* A whole line with its line feed; false: there is no such file. */
bool audit_file_put(const char *line, size_t size);
uint64_t audit_file_lost(void); /* lines since the start */

#endif
