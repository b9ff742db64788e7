/* SPDX-License-Identifier: Apache-2.0 */
/* unfinished_merge.h - explains a client wait (client_wait.h) that this server cannot end alone.
 * Threads: any. */
#ifndef SHIM_APP_RUNTIME_UNFINISHED_MERGE_H
#define SHIM_APP_RUNTIME_UNFINISHED_MERGE_H

#include "shim/app/runtime/program.h"

/* Returns NULL if clients do not wait, or if the server is configured to finish the merge. */
const char *unfinished_merge_remedy(const struct program *program);
/* Logs the remedy, if there is one. */
void unfinished_merge_log(const struct program *program);

#endif
