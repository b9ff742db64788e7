/* SPDX-License-Identifier: Apache-2.0 */
/* file_format.h - identifies the format of a file from its first bytes.
 *
 * Threads: any. */
#ifndef SHIM_SNAPSHOT_FILE_FORMAT_H
#define SHIM_SNAPSHOT_FILE_FORMAT_H

#include "shim/base/bytes.h"

#define FILE_FORMAT_HEAD_BYTES 512

enum file_format {
	FILE_UNKNOWN,
	FILE_BOLT,	     /* a snapshot in etcd's format, or the database of an etcd */
	FILE_KEDGE_SNAPSHOT, /* SQLite with kedge's application ID and without a WAL */
	FILE_SQLITE,	     /* any other SQLite database */
	FILE_GZIP,
	FILE_ZIP,
	FILE_ZSTD,
	FILE_UNSUPPORTED, /* recognized only to name it in a message */
};

/* head: the first FILE_FORMAT_HEAD_BYTES of the file, or all of a shorter file. */
enum file_format file_format_of(struct bytes head);
/* For FILE_UNKNOWN and FILE_UNSUPPORTED: what the file is, and the remedy.  It follows "FILE ". */
const char *file_format_complaint(struct bytes head);
bool file_format_uses_wal(struct bytes head); /* of an SQLite database */

#endif
