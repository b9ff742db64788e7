/* SPDX-License-Identifier: Apache-2.0 */
/* file_check.h - checks that the files on which a running server depends are still valid.
 *
 * A server keeps its identity in memory and its database open, so it would otherwise notice the
 * loss of a file only at its next start.  The check writes nothing.
 *
 * Ownership: zeroed memory, with the directories set.
 * Threads: one at a time; it may block on the disk. */
#ifndef SHIM_APP_RUNTIME_FILE_CHECK_H
#define SHIM_APP_RUNTIME_FILE_CHECK_H

#include "shim/store/files/file_identity.h"

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#define CHECKED_FILES 24 /* at most: the watched files of data_files.h, and those of --cert-dir */

enum checked_directory { IN_DATA_DIR, IN_CERT_DIR, IN_AUTO_TLS_DIR, CHECKED_DIRECTORIES };

struct file_fault {
	const char *name;  /* relative to the directory; all three texts are static */
	const char *state; /* such as "is missing" */
	const char *remedy;
	enum checked_directory directory;
};

struct file_faults {
	struct file_fault list[CHECKED_FILES];
	size_t count;
	bool is_database_in_place; /* so that a new connection would open the server's own files */
};

struct file_check {
	const char *directories[CHECKED_DIRECTORIES]; /* NULL: the server does not use it */
	struct checked_file {
		bool was_seen;
		bool was_faulty; /* a fault is reported at the second check that finds it */
		dev_t device;
		ino_t inode;
		struct file_identity identity; /* only of the database */
	} files[CHECKED_FILES];
	size_t next; /* the entry for the next file of the current run */
};

struct file_faults file_check_run(struct file_check *check);

#endif
