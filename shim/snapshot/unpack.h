/* SPDX-License-Identifier: Apache-2.0 */
/* unpack.h - decompresses a gzip, zip or zstd file piece by piece, and verifies its checksums.
 *
 * Threads: any.  Errors: described in `problem`; an error of the sink is returned unchanged.
 * Limits: memory does not depend on the size of the file.  It is two buffers of 64 KiB, and for
 * zstd the window that the file asks for, which libzstd limits to 128 MiB. */
#ifndef SHIM_SNAPSHOT_UNPACK_H
#define SHIM_SNAPSHOT_UNPACK_H

#include "shim/snapshot/file_format.h"
#include "shim/store/store.h"

typedef enum err unpack_sink_fn(void *context, struct bytes piece, char *problem);

struct unpack_order {
	enum file_format format; /* FILE_GZIP, FILE_ZIP or FILE_ZSTD */
	int fd;			 /* a regular file */
	const char *name;	 /* for messages */
	unpack_sink_fn *sink;
	void *context;
};

enum err unpack_run(const struct unpack_order *order, char problem[STORE_PROBLEM_BYTES]);

#endif
