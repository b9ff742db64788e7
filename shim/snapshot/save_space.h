/* SPDX-License-Identifier: Apache-2.0 */
/* save_space.h - how much of a disk a snapshot may use.
 *
 * Threads: any.  A file system that does not report its size has unlimited space. */
#ifndef SHIM_SNAPSHOT_SAVE_SPACE_H
#define SHIM_SNAPSHOT_SAVE_SPACE_H

#include <stdint.h>

/* The last two fields are 0 unless the directory is on the disk of the database. */
struct save_space {
	int64_t free_bytes;
	int64_t required_bytes; /* must stay free for the server */
	int64_t desired_bytes;	/* should stay free, so that the disk is not almost full */
};

/* The server needs the reserve of room.h, half as much again for new writes, and `repair_bytes` for
 * the copy of the database that a repair makes. */
struct save_space save_space_of(const char *directory, const char *data_dir, int64_t repair_bytes);
/* Raises the limits for a snapshot that nobody has asked for.  It must not fill any disk, and must
 * leave `snapshot_bytes` for the user's own next snapshot. */
void save_space_spare(struct save_space *space, const char *directory, int64_t snapshot_bytes);

#endif
