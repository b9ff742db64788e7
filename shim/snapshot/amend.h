/* SPDX-License-Identifier: Apache-2.0 */
/* amend.h - changes some values of a database that is being restored, in one new revision.
 *
 * Threads: the connection's.  Errors: as in conn.h. */
#ifndef SHIM_SNAPSHOT_AMEND_H
#define SHIM_SNAPSHOT_AMEND_H

#include "shim/store/db/conn.h"
#include "shim/store/store.h"

/* Raises `*head` by one if it changes a value. */
enum err amend_rows(struct conn *conn, struct restore_amendment *amendment, int64_t *head);

#endif
