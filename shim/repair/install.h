/* SPDX-License-Identifier: Apache-2.0 */
/* install.h - keeps a damaged database, and puts the repaired one in its place.
 *
 * The old WAL must never meet the new file, and the old file must never be opened without its WAL.
 * While the WAL is removed, kedge.db is therefore a link to a directory.  A regular file
 * would not be safe, because SQLite would write the pages of the WAL into it.
 *
 * Threads: one; the caller has locked the directory.  Errors: in `problem`. */
#ifndef SHIM_REPAIR_INSTALL_H
#define SHIM_REPAIR_INSTALL_H

#include "shim/base/bytes.h"
#include "shim/base/problem.h"

#include <limits.h>

#define INSTALL_NEW_NAME "kedge.db.new"
#define INSTALL_REPORT_NAME "repair.txt"
#define INSTALL_LOSSY_KIND "corrupt" /* see set_aside.h */
#define INSTALL_LOSSY_MAX 3
#define INSTALL_FORMER_KIND "former"

enum keeping {
	KEEP_MANUAL, /* as kedge.db.damaged; an earlier one becomes kedge.db.damaged-N */
	KEEP_LOSSY,  /* in kedge.db.corrupt-N/ */
	KEEP_LATEST, /* in kedge.db.repaired/, until the next repair; nothing was lost */
	KEEP_FORMER, /* in kedge.db.former-N/, without a report; a restore replaces it */
};

/* Creates hard links to the database and its WAL.  A directory also gets the report. */
enum err install_keep(const char *data_dir, enum keeping keeping, struct bytes report,
		      char ret_kept[PATH_MAX], char problem[PROBLEM_BYTES]);
/* Replaces the database with INSTALL_NEW_NAME. */
enum err install_replace(const char *data_dir, char problem[PROBLEM_BYTES]);
/* Whether a crash has interrupted install_replace(), which then has to be called again. */
bool install_was_interrupted(const char *data_dir);

/* The files of KEEP_LATEST and of an unfinished repair, which the next repair removes. */
int64_t install_spare_bytes(const char *data_dir);
void install_remove_spare(const char *data_dir);
/* Removes those files if clients need their space, and the repaired database passes a full check.
 * Returns whether it has removed them. */
bool install_free_reserve(const char *data_dir);
/* Deletes the databases of KEEP_LOSSY except the newest INSTALL_LOSSY_MAX, and logs that. */
void install_remove_oldest(const char *data_dir);

#endif
