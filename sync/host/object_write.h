/* SPDX-License-Identifier: Apache-2.0 */
/* object_write.h - writes one object as an apiserver does: reads what is under the key, makes the
 * new value of it, and writes that if nobody wrote meanwhile, else begins again.
 *
 * An ordinary write of a client: stamped where the key travels, seen by watchers.
 *
 * Ownership: the caller's, zeroed; it stays from start to done, and is ended after the loop.
 * Threads: the loop's.
 * Errors: NO_SPACE where the quota is reached; AGAIN when others were always faster; make's. */
#ifndef SYNC_HOST_OBJECT_WRITE_H
#define SYNC_HOST_OBJECT_WRITE_H

#include "shim/base/buffer.h"
#include "shim/net/loop.h"
#include "shim/store/store.h"

struct object_write {
	struct loop *loop;
	struct store *store;
	struct bytes key; /* stays until done */
	int64_t lease;
	/* old: what is there; empty: nothing.  An empty value: nothing is to be written. */
	enum err (*make)(void *context, struct bytes old, struct buffer *value);
	void (*done)(void *context, enum err e); /* on the loop; may start the next */
	void *context;

	/* Its own from here on. */
	bool is_busy;
	unsigned tries;
	struct buffer value;
	struct arena arena;
	struct compare compare;
	struct request put;
	struct request get;
	struct op op;
	struct loop_task answered;
};

/* done() may be called from within, for what fails at once. */
void object_write_start(struct object_write *write);
void object_write_fini(struct object_write *write);

#endif
