/* SPDX-License-Identifier: Apache-2.0 */
/* listener.h - what the writer tells whoever opened the store (store_config.listener).
 *
 * Ownership: a commit lives for the call; who keeps a batch takes a reference.
 * Threads: the writer's.  Each function may be NULL. */
#ifndef SHIM_STORE_LISTENER_H
#define SHIM_STORE_LISTENER_H

#include "shim/store/event.h"

/* One group commit, handed to the listener on the writer's thread.  The listener takes its own
 * lock, calls store_commit_publish() exactly once (which moves the head that readers see), hands
 * the batches out, and lets the lock go: so nobody can see an event before a read would see its
 * revision, and a progress answer made under that lock covers all that was published. */
struct store_commit {
	struct store *store;
	struct event_batch *const *batches; /* ascending revisions, one per revision */
	size_t batch_count;		    /* 0: nobody watched when it began */
	int64_t head_revision;		    /* after this commit */
};

void store_commit_publish(const struct store_commit *commit);

struct store_listener {
	void (*on_commit)(void *context, const struct store_commit *commit);
	/* Asked before a group of another store is repeated.  If nobody does, no events are made,
	 * and who begins to watch meanwhile reads them from history.  NULL: somebody does. */
	bool (*is_watched)(void *context);
	/* The log was compacted at `revision`; called after it is durable. */
	void (*on_compact)(void *context, int64_t revision);
	/* on_done was called for the ops of a commit: whoever gathered them hands them on now. */
	void (*on_answered)(void *context);
	/* A fault stopped the store; the process should end. */
	void (*on_fault)(void *context, enum err e);
	void *context;
};

#endif
