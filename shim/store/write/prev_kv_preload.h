/* SPDX-License-Identifier: Apache-2.0 */
/* prev_kv_preload.h - loads the values that are about to be replaced, while the writer syncs.
 *
 * A watcher can ask for the previous value of each event.  If the value cache no longer has it, all
 * watchers of the commit wait while it is read.  Preloading avoids that wait.  It is active only
 * while it is needed: each cache miss of a watcher enables it for PRELOAD_WRITES writes.
 *
 * Threads: the reader's.
 * Errors: none.  A value that cannot be preloaded is read again when a watcher needs it.
 * Limits: PRELOAD_VALUES values of up to PRELOAD_VALUE_BYTES_MAX at a time. */
#ifndef SHIM_STORE_WRITE_PREV_KV_PRELOAD_H
#define SHIM_STORE_WRITE_PREV_KV_PRELOAD_H

#include "shim/store/db/conn.h"
#include "shim/store/read/pin.h"

#define PRELOAD_WRITES 64
#define PRELOAD_VALUES 16
#define PRELOAD_VALUE_BYTES_MAX 16384

struct store_reader;
struct op;

struct prev_kv_preload {
	unsigned writes_left; /* until preloading stops */
	struct pin pin;	      /* keeps the rows from being swept while count > 0 */
	int64_t revision;     /* the pinned revision */
	size_t count;
	struct value_wish wishes[PRELOAD_VALUES];
};

/* Call store_preload_note() before submitting each op.  After submitting them, call store_preload()
 * to read the values that they replace. */
void store_preload_note(struct store_reader *reader, const struct op *op);
void store_preload(struct store_reader *reader);

#endif
