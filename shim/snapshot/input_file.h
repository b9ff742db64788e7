/* SPDX-License-Identifier: Apache-2.0 */
/* input_file.h - turns the FILE argument of a command into a plain database file.
 *
 * A plain file is used where it is.  A pipe, standard input ("-") and a gzip, zip or zstd file are
 * copied to a scratch file (scratch.h).  The format is detected from the content, not the name.
 * A plain file of an unknown format is passed on, because each reader knows best what it expects.
 * Ownership: input_file_open() .. input_file_close(), which is also called after a failure.
 * Threads: the main thread of a command.  Errors: described in `problem`. */
#ifndef SHIM_SNAPSHOT_INPUT_FILE_H
#define SHIM_SNAPSHOT_INPUT_FILE_H

#include "shim/snapshot/file_format.h"
#include "shim/snapshot/part.h"
#include "shim/store/store.h"

struct input_file {
	const char *name; /* for messages */
	const char *path; /* for readers */
	bool lacks_wal;	  /* it is a copy of an SQLite database that uses a write-ahead log */
	char target[PATH_MAX];
	struct part_file scratch;
};

enum err input_file_open(struct input_file *input, const char *argument,
			 char problem[STORE_PROBLEM_BYTES]);
void input_file_close(struct input_file *input);

/* Replaces the path of the scratch file in a reader's message with the name that the user gave. */
void input_file_reword(const struct input_file *input, char message[STORE_PROBLEM_BYTES]);

#endif
