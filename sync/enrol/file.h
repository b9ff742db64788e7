/* SPDX-License-Identifier: Apache-2.0 */
/* file.h - the small files of DATA_DIR/sync/: read whole, replaced whole.  Internal to sync.
 *
 * A file is replaced by writing NAME.new, syncing it, renaming it, and syncing the folder: whoever
 * reads sees the old one or the new one, also after a power cut.  Changes are made under the
 * folder's lock, so a NAME.new that is there belongs to nobody.
 *
 * Root (a person with sudo, beside a daemon that is not root) gives what it makes to the owner of
 * the data folder.
 * Threads: any.  Errors: in problem[]. */
#ifndef SYNC_ENROL_FILE_H
#define SYNC_ENROL_FILE_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "sync/enrol/name.h"

#include <limits.h>
#include <sys/stat.h>

#define PATH_BYTES (PATH_MAX + 1) /* so the system refuses one that was cut off */

/* FOLDER/NAME, and DATA_DIR/sync; each gives its text. */
char *path_join(const char *folder, const char *name, char ret_path[PATH_BYTES]);
char *folder_of(const char *data_dir, char ret_folder[PATH_BYTES]);
/* Makes that folder in DATA_DIR; which is there, unless it is to be made as well. */
enum err folder_make(const char *data_dir, bool with_data_dir, char ret_folder[PATH_BYTES],
		     char problem[ENROL_PROBLEM_BYTES]);
/* Waits ENROL_LOCK_WAIT_MS for other processes, and threads. */
enum err folder_lock(const char *folder, int *ret_lock, char problem[ENROL_PROBLEM_BYTES]);
void folder_unlock(int lock);

/* Appends; a file that is not there is no error. */
enum err file_read(const char *folder, const char *name, struct buffer *contents, bool *ret_found,
		   char problem[ENROL_PROBLEM_BYTES]);
enum err file_replace(const char *folder, const char *name, struct bytes contents,
		      char problem[ENROL_PROBLEM_BYTES]);
enum err file_remove(const char *folder, const char *name, char problem[ENROL_PROBLEM_BYTES]);

bool file_exists(const char *folder, const char *name);

/* What a file looked like; zeroed: never seen, like no other. */
struct file_look {
	struct timespec modified;
	struct timespec changed;
	off_t size;
	ino_t inode;
	/* It had not changed for a second when it was looked at.  Else another change may look the
	 * same: time stamps are coarse, and inodes are used again. */
	bool is_settled;
};

void file_look(const char *folder, const char *name, struct file_look *ret_report);
/* Whether the file is for sure the one that was seen before. */
bool file_is_same(const struct file_look *before, const struct file_look *now);

/* Overwrites what held a private key, then buffer_fini(). */
void secret_fini(struct buffer *buffer);

#endif
