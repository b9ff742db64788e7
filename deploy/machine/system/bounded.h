/* SPDX-License-Identifier: Apache-2.0 */
/* bounded.h - work that may hang, on a tired disk or at a dead address, done by a process
 * of its own that is given up after a while.
 *
 * Threads: the caller must be the only one. */
#ifndef DEPLOY_MACHINE_SYSTEM_BOUNDED_H
#define DEPLOY_MACHINE_SYSTEM_BOUNDED_H

#include "shim/base/buffer.h"

#include <jansson.h>

#define BOUNDED_TIMEOUT (-1)
#define BOUNDED_FAILED (-2) /* no process could be made, or it was killed */

/* Calls fn in a process of its own and appends what it writes to out_fd; what does not fit is left
 * out.  Returns fn's result (0 to 127), BOUNDED_TIMEOUT or BOUNDED_FAILED. */
int bounded_run(int seconds, int (*fn)(void *context, int out_fd), void *context,
		struct buffer *out);

/* A program with its arguments, NULL behind the last; both its outputs are taken.  127: it is not
 * there. */
int bounded_command(int seconds, const char *const *words, struct buffer *out);

/* Returns the object or array that fn returns in its process, or NULL.  The caller releases it. */
json_t *bounded_json(int seconds, json_t *(*fn)(void *context), void *context);

#endif
