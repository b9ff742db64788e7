/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_image.h - streams a running store as an etcd database, for `etcdctl snapshot save`.
 *
 * The image has etcd's buckets with all history since the compaction, and kedge's own buckets
 * (extra.h).  It is generated on demand, without a copy on disk.  The file begins with its page
 * count, so the rows are read twice, the first time without their values.
 *
 * Leases and state records have no history, so they are copied when the image is opened.  The copy
 * is in memory up to ETCD_IMAGE_SMALL_BYTES, and beyond that in an unnamed file in spool_dir.
 *
 * Ownership: etcd_image_open() .. etcd_image_close().  An open image keeps its rows from being
 * swept.
 * Threads: one at a time.  Memory: a few MiB plus the largest value.
 * Errors: faults, which are logged; COPY_SPACE if the disk has no space for the file. */
#ifndef SHIM_SNAPSHOT_ETCD_IMAGE_H
#define SHIM_SNAPSHOT_ETCD_IMAGE_H

#include "shim/store/store.h"

#define ETCD_IMAGE_PIECE_BYTES (512 * KIB)
#define ETCD_IMAGE_SMALL_BYTES (1 * MIB)

struct etcd_image;

enum err etcd_image_open(struct store *store, const char *spool_dir, struct etcd_image **ret_image);
void etcd_image_close(struct etcd_image *image);

int64_t etcd_image_bytes(const struct etcd_image *image);

/* Returns the next piece, which is valid until the next call.  Every piece but the last has at
 * least ETCD_IMAGE_PIECE_BYTES.  At the end, the piece is empty. */
enum err etcd_image_next(struct etcd_image *image, struct bytes *ret_piece);

#endif
