/* SPDX-License-Identifier: Apache-2.0 */
/* amend.h - changes some values of a database that is being restored, in one new revision.
 *
 * Threads: the connection's.  Errors: as in conn.h. */
#ifndef SHIM_SNAPSHOT_AMEND_H
#define SHIM_SNAPSHOT_AMEND_H

#include "shim/base/buffer.h"
#include "shim/store/db/conn.h"

#define AMENDMENT_BYTES_MAX (64 * 1024 * 1024) /* of one value */

/* Changes the keys below a prefix, which must not replicate, as part of a restore. */
struct restore_amendment {
	const char *prefix;
	/* Appends the new value, or nothing if the key stays as it is. */
	enum err (*change)(struct bytes value, struct buffer *ret_value);
	int64_t count; /* of the changed keys; the restore sets it */
};

/* Raises `*head` by one if it changes a value. */
enum err amend_rows(struct conn *conn, struct restore_amendment *amendment, int64_t *head);

#endif
