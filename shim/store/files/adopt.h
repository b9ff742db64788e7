/* SPDX-License-Identifier: Apache-2.0 */
/* adopt.h - a database that another SQLite program wrote to becomes kedge's again.
 *
 * The sqlite3 shell folds the WAL that a killed server left, as soon as it closes; people VACUUM,
 * ANALYZE, change pragmas, add a table, put a copy in place.  All of that is sound SQLite and has
 * no checksums of ours (page_sum.h).  Where the file's seal (seal.h) is broken, each page is
 * looked at; where some have no right sum, the contents are proven: the structure by SQLite's own
 * check, the small tables by the checksums of their rows and by what can be true.  Rows of the log
 * have checksums that are compared whenever they are read.  Then pages get new sums, in place.  A
 * file of another shape (size of pages, room for the sum, auto_vacuum) is written anew and takes
 * the place of the old one in one step.  Whenever that is broken off, the next start does it
 * again.
 *
 * A page that fits but for one bit is damage and stays as it is, and so does all of a database that
 * cannot be proven: what reads it tells, as ever.
 *
 * Threads: before there are any others; the caller has the lock of the folder.
 * Errors: in words, in `problem`; damage is none here. */
#ifndef SHIM_STORE_FILES_ADOPT_H
#define SHIM_STORE_FILES_ADOPT_H

#include "shim/store/store.h"

enum err adopt(const char *db_path, char problem[STORE_PROBLEM_BYTES]);

enum adoption_need {
	ADOPT_NOTHING,
	ADOPT_CHECKSUMS, /* some pages need new checksums */
	ADOPT_LAYOUT,	 /* the file must be rewritten */
};

/* What adopt() would do.  Unless that is nothing, a reader may use the pages whose checksums are
 * wrong.  Changes nothing. */
enum adoption_need adopt_would(const char *db_path);
/* Like adopt_would(), but for ADOPT_LAYOUT it also writes a copy with kedge's page layout, whose
 * header may lack kedge's marks.  The caller removes the copy, also after an error. */
enum err adopt_into_copy(const char *db_path, enum adoption_need *ret_need, const char *copy_path,
			 char problem[STORE_PROBLEM_BYTES]);

#endif
