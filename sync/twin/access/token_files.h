/* SPDX-License-Identifier: Apache-2.0 */
/* token_files.h - reads the files in pod-access-token-dir, without letting a mount that hangs stop
 * sync.  Threads: one at a time. */
#ifndef SYNC_TWIN_ACCESS_TOKEN_FILES_H
#define SYNC_TWIN_ACCESS_TOKEN_FILES_H

#include "shim/base/buffer.h"

struct token_files;

/* Returns 0 or an errno.  *files is NULL before the first call.  The text is valid until the next
 * call.  While an earlier read still hangs, the result is ETIMEDOUT at once. */
int token_files_read(struct token_files **files, const char *path, struct bytes *ret_text);
void token_files_free(struct token_files *files);

#endif
