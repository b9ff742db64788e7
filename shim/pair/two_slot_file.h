/* SPDX-License-Identifier: Apache-2.0 */
/* two_slot_file.h - a small file whose updates are atomic even after a power failure, and need no
 * free disk space.  It has two slots that are overwritten in place, alternately.
 *
 *     slot: "kedgslot" | number, 8 bytes | size, 4 bytes | CRC-32C of the slot, 4 bytes | contents
 *
 * The valid slot with the higher number is current.  A wrong checksum means an interrupted write.
 *
 * Ownership: slot_file_open(), then slot_file_close().
 * Threads: one at a time.
 * Errors: a message in problem[]. After a failed write, the contents on the disk are unknown, so a
 * caller that depends on them must stop. */
#ifndef SHIM_PAIR_TWO_SLOT_FILE_H
#define SHIM_PAIR_TWO_SLOT_FILE_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "shim/base/problem.h"

#define SLOT_BYTES 8192
#define SLOT_CONTENTS_BYTES_MAX (SLOT_BYTES - 24)
#define SLOT_FILE_PROBLEM_BYTES PROBLEM_BYTES

struct slot_file {
	int fd;
	uint64_t number; /* of the newest slot; 0: the file is new */
};

/* Appends the current contents, which are empty for a new file.  With `make`, a missing file is
 * created with mode 0600 and space for both slots.  KEY_NOT_FOUND: the file does not exist.
 * DAMAGED: neither slot is valid. */
enum err slot_file_open(const char *path, bool make, struct slot_file *ret_slots,
			struct buffer *contents, char problem[SLOT_FILE_PROBLEM_BYTES]);
/* Appends the current contents, and needs no write access. */
bool slot_file_read(const char *path, struct buffer *contents);
/* The contents are durable when the function returns. */
enum err slot_file_write(struct slot_file *slots, struct bytes contents,
			 char problem[SLOT_FILE_PROBLEM_BYTES]);
/* On btrfs, replaces the file once by a copy whose updates need no free space either.  If that is
 * impossible now, the old file stays in use.  No other process may be writing the file. */
enum err slot_file_fix_blocks(struct slot_file *slots, const char *path,
			      char problem[SLOT_FILE_PROBLEM_BYTES]);
/* Whether the file could be written, or created if it is missing.  Nothing is written. */
bool slot_file_can_write(const char *path, char problem[SLOT_FILE_PROBLEM_BYTES]);
void slot_file_close(struct slot_file *slots);

#endif
