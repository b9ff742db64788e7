/* SPDX-License-Identifier: Apache-2.0 */
/* files.h - the files of a member's repair.  The simulator replaces this module.
 *
 * Threads: any; all functions may block on the disk.  Errors: logged, or in problem[]. */
#ifndef SHIM_PAIR_REPAIR_FILES_H
#define SHIM_PAIR_REPAIR_FILES_H

#include "shim/base/buffer.h"
#include "shim/base/problem.h"
#include "shim/repair/repair_log.h"

#include <stdatomic.h>

#define REPAIRS_MAX REPAIRS_PER_DAY_MAX
#define REPAIR_KIND "corrupt" /* see set_aside.h */
#define REPAIR_STAND_IN "kedge.stand-in" /* the directory of a suspended member's empty store */
#define REPAIR_DONOR "kedge.donor"	 /* the peer's database, until the member is repaired */

/* Whether a second database fits, and `more_bytes` besides. */
bool repair_files_have_room(const char *data_dir, int64_t more_bytes);
int repair_files_count(const char *data_dir); /* of the repairs and copies within a day */
/* Moves the database into a directory that any command accepts as its --data-dir, and deletes
 * the oldest such directories (install.h). */
enum err repair_files_set_aside(const char *data_dir, char problem[PROBLEM_BYTES]);
/* Removes the stand-in, and the copy that was made for the peer. */
void repair_files_clean(const char *data_dir);

enum donor_source {
	DONOR_OPEN,	 /* the database is in use, so a consistent copy is sent */
	DONOR_CLOSED,	 /* the files are sent as they are */
	DONOR_SET_ASIDE, /* the same, from the newest directory that was set aside */
};

/* A database followed by its WAL, as one sequence of bytes.  Zeroed, it is closed. */
struct donor_file {
	bool is_open;
	int fds[2];
	int64_t database_bytes, total_bytes;
};

enum err donor_file_open(struct donor_file *file, const char *data_dir, enum donor_source source,
			 atomic_bool *is_cancelled);
/* Creates REPAIR_DONOR for the sizes in `file`. */
enum err donor_file_create(struct donor_file *file, const char *data_dir);
/* Appends at most out->bytes_max bytes.  Unreadable sectors become zeros. */
enum err donor_file_read(const struct donor_file *file, int64_t offset, struct buffer *out);
enum err donor_file_write(const struct donor_file *file, int64_t offset, struct bytes data);
void donor_file_close(struct donor_file *file);
void donor_file_remove(const char *data_dir);

#endif
