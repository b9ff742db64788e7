/* SPDX-License-Identifier: Apache-2.0 */
/* listener.h - the callbacks through which the writer reports to the store's owner
 * (store_config.listener).
 *
 * Ownership: a struct store_commit is valid during the call.  To keep an event batch, take a
 * reference.
 * Threads: the writer.  Each callback may be NULL. */
#ifndef SHIM_STORE_LISTENER_H
#define SHIM_STORE_LISTENER_H

#include "shim/store/event.h"

/* One group commit.  The listener takes its own lock, calls store_commit_publish() exactly once to
 * advance the head that readers see, distributes the batches, and unlocks.  So no watcher sees an
 * event before a read can see its revision, and a progress notification made under that lock covers
 * everything that was published.  During a client wait (client_wait.h), commits without a new
 * revision are reported too, because one of them may end the wait. */
struct store_commit {
	struct store *store;
	struct event_batch *const *batches; /* ascending revisions, one per revision */
	size_t batch_count;		    /* 0 if there were no watchers when the commit began */
	int64_t head_revision;		    /* after this commit */
};

void store_commit_publish(const struct store_commit *commit);

struct store_listener {
	void (*on_commit)(void *context, const struct store_commit *commit);
	/* Called before a replicated group is replayed.  If it returns false, the store creates no
	 * events, and a watcher that starts meanwhile reads them from history.  NULL means true. */
	bool (*is_watched)(void *context);
	/* The log was compacted at `revision`; called after it is durable.  The call is repeated
	 * while the quota refuses writes and readers keep the compacted rows from being removed. */
	void (*on_compact)(void *context, int64_t revision);
	/* The writer has called on_done() for the ops of a commit.  A listener that collects
	 * finished ops should deliver them now. */
	void (*on_answered)(void *context);
	/* A fault stopped the store; the process should end. */
	void (*on_fault)(void *context, enum err e);
	void *context;
};

#endif
