/* SPDX-License-Identifier: Apache-2.0 */
/* stream.h - sequential I/O on a descriptor that may be a pipe, a device or a regular file.
 *
 * The calls wait even if the descriptor was inherited in non-blocking mode.
 * Threads: any.  Errors: false or -1, with the cause in errno.  The caller ignores SIGPIPE. */
#ifndef SHIM_BASE_STREAM_H
#define SHIM_BASE_STREAM_H

#include "shim/base/bytes.h"

#include <sys/types.h>

ssize_t stream_read(int fd, void *to, size_t to_bytes); /* 0 at the end */
bool stream_write(int fd, struct bytes data);
/* Waits until the written data has arrived: a file is synced, and a pipe is empty.  It fails with
 * EPIPE if the reader of a pipe closed it before the end. */
bool stream_finish(int fd);

#endif
