/* SPDX-License-Identifier: Apache-2.0 */
/* set_back.h - a database that is older than what clients have seen of it, or is not there at all.
 *
 * Its WAL was removed, a copy was put in its place, its disk was not mounted.  A client that saw a
 * newer revision would wait for that one and take what it remembers for the present.  So the store
 * goes on like a restored one: a new cluster and member, a revision that nobody has seen, and all
 * before it compacted, so that clients list anew. */
#ifndef SHIM_STORE_FILES_SET_BACK_H
#define SHIM_STORE_FILES_SET_BACK_H

#include "shim/store/db/schema.h"
#include "shim/store/files/seen.h"

/* Whether set_back_mend() would find that data is missing. */
bool set_back_has_loss(const struct seen *seen, int64_t newest,
		       const struct schema_numbers *numbers);
/* Compares the database with what is remembered, and moves it and the numbers on where it must be.
 * What is remembered fits the database afterwards.  After the log was loaded, whose newest row is
 * of revision `newest`: below a compaction nobody looks for rows that are missing. */
enum err set_back_mend(struct conn *conn, struct seen *seen, int64_t newest,
		       struct schema_numbers *numbers, char problem[STORE_PROBLEM_BYTES]);

#endif
