/* SPDX-License-Identifier: Apache-2.0 */
/* watermark.h - the small file beside the database that outlives a restore of it, and what tells
 * one database file from its copy.  What stands in it is sync/core/ledger/identity.h's.
 *
 *   DATA_DIR/sync/witness            of a site
 *   DATA_DIR/sync/witness.NAME       on a hub: of the engine that keeps site NAME's twin
 *
 * Ownership: values.  Threads: any; watermark_write() of one file is called by two of them (the
 * writer and the loop) and takes turns.  Errors: faults, logged. */
#ifndef SYNC_HOST_WATERMARK_H
#define SYNC_HOST_WATERMARK_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"

#define WATERMARK_DISK_BYTES 32

struct watermark_file {
	char *path;
	char *folder;
};

/* name: NULL for a site's own.  Makes DATA_DIR/sync (mode 0700). */
enum err watermark_file_init(struct watermark_file *file, const char *data_dir, const char *name);
void watermark_file_fini(struct watermark_file *file);

/* Empty where there is no file. */
enum err watermark_read(struct watermark_file *file, struct buffer *buffer);
/* Durable when it returns OK. */
enum err watermark_write(struct watermark_file *file, struct bytes watermark);
/* While blocked, every watermark_write() of this process fails with NOT_LEADER.  Waits for a write
 * that is in progress. */
void watermark_block_writes(bool blocks);
bool watermark_is_blocked(void);

/* Another server has the site's identity and its history from now on, and this store follows it:
 * should it go on in its place, the file says nothing against it (engine_config.is_handed_over). */
enum err watermark_yield(struct watermark_file *file);
bool watermark_is_yielded(struct bytes watermark);
/* The identity may be somebody else's as well: without the file the next start takes a new one. */
enum err watermark_forget(struct watermark_file *file);

/* Calls fn with the watermark file of `name`, for a caller that has no engine for that site. */
enum err watermark_change(const char *data_dir, const char *name,
			  enum err (*fn)(struct watermark_file *file));

/* The bytes that differ when the database is copied (shim/store/files/file_identity.h). */
enum err watermark_disk(const char *database, uint8_t ret_disk[WATERMARK_DISK_BYTES],
			size_t *ret_size);

#endif
