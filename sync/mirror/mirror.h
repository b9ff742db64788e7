/* SPDX-License-Identifier: Apache-2.0 */
/* mirror.h - the store of one site at a stateless hub.  Every commit is written to etcd first.
 *
 *   engine --- ops ---> mirror ---> store ... COMMIT waits for ---> etcd <--- apiservers
 *                         ^                                           |
 *                         +----------------- events ------------------+
 *
 * Each commit is one etcd transaction that compares the site's head and replaces it (key_layout.h).
 * The commits of all hubs for a site therefore form one chain.  When another hub takes the site
 * over, the next commit of this mirror fails, and the mirror is lost.
 *
 * Writes of apiservers arrive as watch events, and are imported and stamped as client writes.  Each
 * value that the engine writes is conditional on the version that the mirror knows.  If an
 * apiserver wrote first, the op ends with ERR_OVERTAKEN.  The op may be retried, because the
 * apiserver's write is imported first.  invariants.c checks every transaction against these rules.
 *
 * The store's file is temporary: acquiring a site creates it again.
 *
 * Ownership: mirror_new() .. mirror_close().  Close the site's engine first.
 * Threads: ops and events may come from any thread.  mirror_run() does the work, on one thread at a
 * time. */
#ifndef SYNC_MIRROR_MIRROR_H
#define SYNC_MIRROR_MIRROR_H

#include "shim/base/buffer.h"
#include "shim/store/store.h"
#include "sync/etcd/watch.h"
#include "sync/mirror/value_sizes.h"

struct mirror;

struct mirror_config {
	/* The site's name; this string and the next two are borrowed until mirror_close(). */
	const char *site;
	const char *leader; /* the name of this hub, without spaces */
	/* The directory for the temporary store; its previous contents are removed. */
	const char *folder;
	struct store_stamp stamp;
	struct value_sizes *sizes; /* counts the mirror's values until mirror_close() */
	/* The store has published a commit; called from mirror_run(). */
	void (*on_head)(void *context);
	/* The mirror has work; called by the thread that queued the work. */
	void (*on_work)(void *context);
	void *context;
};

/* The new mirror accepts events at once. */
enum err mirror_new(const struct mirror_config *config, struct mirror **ret_mirror);
/* Takes the site over from the hub that serves it, and loads the site from etcd.  Call it once. */
enum err mirror_acquire(struct mirror *mirror, struct etcd_client *client,
			char problem[STORE_PROBLEM_BYTES]);
void mirror_close(struct mirror *mirror);

struct store *mirror_store(struct mirror *mirror); /* after mirror_acquire() */
/* Call when the engine is ready.  From then on, writes of apiservers are imported and stamped. */
void mirror_begin(struct mirror *mirror);

/* Replaces store_submit().  Each op gets its own commit.  Returns ERR_STOPPED after
 * mirror_end(). */
enum err mirror_submit(struct mirror *mirror, struct op *op);
/* Queues a copy of an event for a key below /sites/NAME.  The caller must schedule the mirror,
 * because on_work() is not called. */
enum err mirror_event(struct mirror *mirror, const struct etcd_event *event);
void mirror_events_lost(struct mirror *mirror); /* the mirror is lost in its next run */
/* Call when the watch was interrupted.  etcd may come back from a snapshot that lacks the latest
 * writes, so the mirror drops the events that it has not imported yet, and finds them by an
 * audit. */
void mirror_watch_broke(struct mirror *mirror);

/* The engine's watermark becomes durable with the next commit, before anyone can see the writes
 * that it covers.  An empty watermark means that there is none yet. */
enum err mirror_set_watermark(struct mirror *mirror, struct bytes watermark);
enum err mirror_watermark(struct mirror *mirror, struct buffer *buffer);

enum mirror_status {
	MIRROR_IDLE,  /* nothing to do until on_work() */
	MIRROR_BUSY,  /* there is more to do */
	MIRROR_RETRY, /* waiting for etcd; run again in about 100 ms */
	MIRROR_LOST,  /* permanently; mirror_failure() gives the reason */
};

/* Runs queued ops and imports queued events. */
enum mirror_status mirror_run(struct mirror *mirror, struct etcd_client *client);
/* Call between two runs.  Compares the imported state with etcd, whose watch may have omitted
 * events, and detects that etcd was restored or that another hub serves the site.  It reads the
 * site's keys without values, and reads them again with values if there is a difference. */
enum err mirror_audit(struct mirror *mirror, struct etcd_client *client);
/* Call between two runs.  Closes the store's files until a run needs them (shim/store/scratch.h).
 * They stay open if a commit is waiting for etcd or a reader is active. */
void mirror_suspend(struct mirror *mirror);
bool mirror_is_suspended(const struct mirror *mirror);
/* Replaces any further run: completes all waiting ops with ERR_STOPPED. */
void mirror_end(struct mirror *mirror);
/* Returns why the mirror is lost, or NULL while it works. */
const char *mirror_failure(const struct mirror *mirror);

#endif
