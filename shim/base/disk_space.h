/* SPDX-License-Identifier: Apache-2.0 */
/* disk_space.h - the free space of a file system, and the part of it that the store needs.
 *
 * A temporary file, such as the copy that a defragmentation makes, may use all of `free_bytes`, and
 * so may data without which the server cannot serve.  Any other file must leave `reserve_bytes`.
 *
 * Threads: any; the call may block on the disk.
 * Errors: none.  If the size of a file system is unknown, its space is unlimited. */
#ifndef SHIM_BASE_DISK_SPACE_H
#define SHIM_BASE_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>

struct disk_space {
	int64_t size_bytes;	 /* 0: unknown */
	int64_t free_bytes;	 /* for an unprivileged user */
	int64_t reserve_bytes;	 /* clients cannot write if less is free (room.h) */
	int64_t operating_bytes; /* the reserve, and half as much again for new writes */
	bool is_read_only;
	bool lacks_inodes;
};

struct disk_space disk_space_of(const char *path);

#endif
