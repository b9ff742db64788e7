/* SPDX-License-Identifier: Apache-2.0 */
/* mirror.h - the store of one site at a hub that keeps nothing: what it commits is in an etcd
 * first.
 *
 *   engine --- ops ---> mirror ---> store ... COMMIT waits for ---> etcd <--- apiservers
 *                         ^                                           |
 *                         +----------------- events ------------------+
 *
 * Each commit is one transaction of the etcd, which compares the site's head and replaces it
 * (place.h).  So all that hubs do for a site is one chain, whoever does it: who was overtaken by
 * another hub fails its next commit, and is lost.  What apiservers write comes as events, and is
 * named here as a client's write; a value that the engine writes is compared with the version that
 * was known, and where an apiserver was faster its op ends with ERR_OVERTAKEN, and may be tried
 * again, for that write is taken in first.
 *
 * The store's file is scratch: taking a site makes it anew.
 *
 * Ownership: mirror_new() .. mirror_close(), after the engine over it.
 * Threads: ops and events come from any; mirror_turn() does the work, on one thread at a time. */
#ifndef SYNC_MIRROR_MIRROR_H
#define SYNC_MIRROR_MIRROR_H

#include "shim/base/buffer.h"
#include "shim/store/store.h"
#include "sync/etcd/watch.h"

struct mirror;

struct mirror_config {
	const char *site;   /* its name; like the next two borrowed until mirror_close() */
	const char *leader; /* this hub's, a word */
	const char *folder; /* for the scratch; what is there is removed */
	struct store_stamp stamp;
	void (*on_head)(void *context); /* the store published; like the next from mirror_turn() */
	void (*on_work)(void *context); /* there is something to do; from who gave it */
	void *context;
};

/* Events may come from then on. */
enum err mirror_new(const struct mirror_config *config, struct mirror **ret_mirror);
/* Takes the site from whoever has it, and reads all that the etcd has of it.  Once. */
enum err mirror_take(struct mirror *mirror, struct etcd_client *client,
		     char problem[STORE_PROBLEM_BYTES]);
void mirror_close(struct mirror *mirror);

struct store *mirror_store(struct mirror *mirror); /* when it is taken */
/* The engine is there: from now on what apiservers write is named. */
void mirror_begin(struct mirror *mirror);

/* In place of store_submit().  Each op is a commit of its own.  ERR_STOPPED after mirror_end(). */
enum err mirror_submit(struct mirror *mirror, struct op *op);
/* Of a key below PLACE_VALUES NAME; copied.  It is work, and on_work() is not called. */
enum err mirror_event(struct mirror *mirror, const struct etcd_event *event);
void mirror_miss(struct mirror *mirror); /* events are gone: it is lost with its next turn */
/* The watch broke.  An etcd that ended may come back from a snapshot, without the writes that were
 * heard last: those that are not taken in yet are looked for anew. */
void mirror_doubt(struct mirror *mirror);

/* The engine's watermark, which is durable with the next commit, before anybody sees what it is
 * about.  Empty: there is none yet. */
enum err mirror_set_watermark(struct mirror *mirror, struct bytes watermark);
enum err mirror_watermark(struct mirror *mirror, struct buffer *buffer);

enum mirror_rest {
	MIRROR_RESTS, /* until on_work() */
	MIRROR_WORKS, /* there is more to do */
	MIRROR_WAITS, /* for the etcd, some 100 ms */
	MIRROR_LOST,  /* for ever: mirror_failure() */
};

/* Does what waits. */
enum mirror_rest mirror_turn(struct mirror *mirror, struct etcd_client *client);
/* Between two turns: compares what was taken in with what the etcd has, whose watch may have left
 * something out, and finds out whether it was set back or another hub has the site.  Costs the
 * site's keys without values; all of it once more where there is a difference. */
enum err mirror_audit(struct mirror *mirror, struct etcd_client *client);
/* In place of further turns: all that waits is answered with ERR_STOPPED. */
void mirror_end(struct mirror *mirror);
/* Why it cannot go on; NULL while it can. */
const char *mirror_failure(const struct mirror *mirror);

#endif
