/* SPDX-License-Identifier: Apache-2.0 */
/* keyrow.h - what the log knows of one key, read from the rows that the index names.
 *
 * Ownership: everything is copied into the arena.  Threads: the connection's.
 * The caller sees to it that the rows stay: it is the writer, or holds a pin. */
#ifndef SHIM_STORE_READ_KEYROW_H
#define SHIM_STORE_READ_KEYROW_H

#include "shim/store/internal.h"
#include "shim/store/sync.h"

/* kv.key is left to the caller.  Without with_value kv.value has its size only. */
enum err keyrow_read(struct conn *conn, const struct index_pair *pair, bool with_value,
		     struct arena *arena, struct apply_row *ret_row);
/* Reads the value too.  A placeholder sets is_lost instead of causing an error. */
enum err keyrow_read_or_lost(struct conn *conn, const struct index_pair *pair, struct arena *arena,
			     struct apply_row *ret_row);

#endif
