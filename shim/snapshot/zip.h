/* SPDX-License-Identifier: Apache-2.0 */
/* zip.h - finds the single file in a zip archive, such as k3s writes with --etcd-snapshot-compress.
 *
 * It reads the central directory, including the Zip64 extensions of PKWARE's APPNOTE.TXT.  It
 * ignores directories and the metadata files that macOS adds, and never uses a name as a path.
 * Threads: any.  Errors: described in `problem`. */
#ifndef SHIM_SNAPSHOT_ZIP_H
#define SHIM_SNAPSHOT_ZIP_H

#include "shim/store/store.h"

struct zip_archive {
	int fd;
	uint64_t bytes;
	const char *name; /* for messages */
};

struct zip_entry {
	uint64_t offset; /* of the compressed data, which lies within the archive */
	uint64_t compressed_bytes;
	uint64_t bytes;
	uint32_t crc;
	bool is_deflated; /* otherwise it is stored without compression */
};

enum err zip_find_only_file(const struct zip_archive *archive, struct zip_entry *ret_entry,
			    char problem[STORE_PROBLEM_BYTES]);

#endif
