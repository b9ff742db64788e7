/* SPDX-License-Identifier: Apache-2.0 */
/* last_failure.h - the cause for which the service last failed, for `kedge doctor`.
 *
 * systemd forgets a status text at each restart, and the journal may be on the disk that has
 * failed.  The cause is therefore kept in the unit's runtime directory, which is in memory.
 * Threads: the main thread.  Errors: a cause that cannot be saved is only in the log. */
#ifndef SHIM_APP_RUNTIME_LAST_FAILURE_H
#define SHIM_APP_RUNTIME_LAST_FAILURE_H

#include "shim/base/problem.h"

/* NULL removes the cause.  Does nothing unless systemd has provided a runtime directory. */
void last_failure_save(const char *cause);
/* Reads the cause, or "", from a server's runtime directory, which may be NULL. */
void last_failure_load(const char *directory, char ret_cause[PROBLEM_BYTES]);

#endif
