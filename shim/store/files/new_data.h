/* SPDX-License-Identifier: Apache-2.0 */
/* new_data.h - a data folder that is filled once, by a restore or an import, and appears whole or
 * not at all.
 *
 * It begins at a revision that its source never reached, and all history counts as compacted: so no
 * client takes a revision of the one for one of the other, and watchers list anew.  (Who asks for
 * it gets the source's own revision and history.)
 * Root gives what it makes to the owner of the folder, or of the one that a new folder is in: a
 * server which is not root can use it.
 * Ownership: new_data_open() .. new_data_fini(), which leaves nothing behind of a folder that was
 * not finished.  Threads: one.  Errors: in words in `problem` where the folder is wrong; faults of
 * the disk are the caller's to explain. */
#ifndef SHIM_STORE_FILES_NEW_DATA_H
#define SHIM_STORE_FILES_NEW_DATA_H

#include "shim/store/files/backup.h"

#include <sys/types.h>

struct new_data {
	struct fresh_file file; /* its database, in a transaction */
	char *data_dir;
	int lock_fd; /* a server that is started here meanwhile is refused */
	uid_t owner; /* of what is made, where we are root */
	gid_t group;
	bool made;	   /* the folder, too */
	bool is_beginning; /* until it is finished */
	bool found_part;   /* of one that was cut off, which this one replaces */
};

/* The folder must be empty or not exist; the one that it is in must exist. */
enum err new_data_open(struct new_data *data, const char *data_dir,
		       char problem[STORE_PROBLEM_BYTES]);
/* The revision that it begins at: `bump` (0: a billion) above that of the source. */
enum err new_data_head(int64_t source_revision, int64_t bump, int64_t *ret_head,
		       char problem[STORE_PROBLEM_BYTES]);
/* compacted: NEVER_COMPACTED, or a revision below which nobody may read. */
enum err new_data_finish(struct new_data *data, int64_t head, int64_t compacted);
void new_data_fini(struct new_data *data);

#endif
