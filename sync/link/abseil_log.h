/* SPDX-License-Identifier: Apache-2.0 */
/* abseil_log.h - receives the log of Abseil, to which gRPC 1.65 and later write.
 *
 * Abseil has no C interface, so this module is C++.  It is built only for those versions.
 *
 * Threads: the function is called on any thread, until the process has ended. */
#ifndef SYNC_LINK_ABSEIL_LOG_H
#define SYNC_LINK_ABSEIL_LOG_H

#include <stdbool.h>

typedef void abseil_log_fn(bool is_error, const char *file, int line, const char *message);

/* Call it once.  Afterwards, Abseil writes to stderr only the message with which it aborts. */
void abseil_log_redirect(abseil_log_fn *fn);

#endif
