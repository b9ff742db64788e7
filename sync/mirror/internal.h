/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - the state of a mirror, shared by the files of sync/mirror.
 *
 * acquire.c takes a site over, commit.h sends the store's groups to etcd, external_writes.c imports
 * the writes of apiservers, and mirror.c schedules this work. */
#ifndef SYNC_MIRROR_INTERNAL_H
#define SYNC_MIRROR_INTERNAL_H

#include "shim/base/buffer.h"
#include "shim/base/list.h"
#include "shim/base/table.h"
#include "sync/core/limits.h"
#include "sync/etcd/txn.h"
#include "sync/mirror/mirror.h"
#include "sync/mirror/reference.h"

#include <pthread.h>
#include <stdatomic.h>

#define WATERMARK_RECORD BYTES_LITERAL("watermark")
#define EXTERNAL_OPS_MAX 32 /* external writes in one commit; the next limit is for their values */
#define EXTERNAL_BYTES_MAX (512 * 1024)
/* A site that is further behind than this history needs a full resync. */
#define HISTORY_REVISIONS 10000

/* The version of a key in etcd, as far as the store has imported it. */
struct known_key {
	struct table_node node;
	int64_t mod_revision; /* 0: the key does not exist */
	int64_t as_of;	      /* all writes to the key up to this revision were imported */
	bool is_there;	      /* audit.c: the current scan has found the key in etcd */
	/* The store still shows an object that a hub has deleted from etcd (key_layout.h). */
	bool is_gap;
	enum layout_part copy; /* the slot that holds the copy of a long value (key_layout.h) */
	uint32_t value_bytes;  /* as counted in mirror_config.sizes */
	size_t size;
	uint8_t key[];
};

/* A write of an apiserver that is waiting to be imported into the store. */
struct external_write {
	struct list node;
	struct op op;
	bool is_delete;
	int64_t mod_revision;
	struct bytes key, value; /* stored after the struct */
};

/* How far a pipelined group has got (pipeline.c), so that a retry continues from there. */
struct pipeline_progress {
	bool is_reserved;
	bool are_parts_sent;
	size_t passed; /* the parts before this index were committed in sequence */
};

/* Whether the watch was interrupted (mirror_watch_broke()). */
enum watch_break {
	WATCH_INTACT,
	WATCH_INTERRUPTED,    /* interrupted while no events were queued */
	WATCH_EVENTS_DROPPED, /* queued events were dropped; an audit must find the writes */
};

struct mirror {
	struct mirror_config config;
	char space[sizeof(LAYOUT_VALUES) + ENROL_NAME_BYTES_MAX]; /* "/sites/berlin" */
	char records[ENROL_NAME_BYTES_MAX + 2];			  /* "berlin/" */
	char head_name[LAYOUT_HEAD_KEY_BYTES];
	char *folder;
	struct store *store;
	struct store_reader *reader;
	struct table known;
	struct site_head head;
	char problem[STORE_PROBLEM_BYTES];
	bool is_lost;
	/* The group in progress.  Only the worker that runs the mirror uses these fields. */
	atomic_bool is_running; /* a thread is inside mirror_run() */
	struct etcd_client *client;
	bool is_acquired; /* the site is loaded, and groups now go to etcd */
	bool is_in_doubt; /* a transaction for `next` was sent, and etcd may have applied it */
	struct site_head next;
	struct pipeline_progress progress;
	bool is_splitting; /* etcd refused the commit as too large (pieces.h) */
	/* etcd refused a batch of external writes as too large; the next batch has only one. */
	bool is_batch_refused;
	struct list pieces; /* pieces.c */
	/* The external writes in the group; empty if the group is the engine's. */
	struct list importing;
	struct op compaction; /* compacts the store's local history, which nothing else reads */
	bool is_compacting;
	atomic_bool has_lost_events; /* watch events were lost; set from any thread */

	pthread_mutex_t lock; /* guards the following fields */
	bool is_begun;
	bool has_ended; /* mirror_end() was called, so no further op would be completed */
	enum watch_break watch_break;
	unsigned break_count;	  /* how often the watch was interrupted */
	unsigned breaks_at_audit; /* break_count when the last audit began */
	struct list external;
	int64_t watched_revision; /* of the latest watch event */
	int64_t forgotten_until;  /* events up to here were handled, and are now ignored */
	struct inbox_chain ops;	  /* from the engine and other callers */
	struct buffer watermark;
	unsigned watermark_number; /* increases with each new watermark */
	unsigned watermark_stored; /* used only by the worker that runs the mirror */
};

struct known_key *known_find(const struct mirror *mirror, struct bytes key);
int64_t known_version(const struct mirror *mirror, struct bytes key);
bool known_is_gap(const struct mirror *mirror, struct bytes key);
enum err known_set(struct mirror *mirror, struct bytes key, int64_t mod_revision, int64_t as_of,
		   size_t value_bytes);
/* Frees the entries of deleted keys for which no older event can be imported any more. */
void known_forget_deleted(struct mirror *mirror);

/* acquire.c: removes the local copy of a site, which the next acquisition would not use. */
void acquire_remove_folder(const char *path);

/* commit.c: the store's before_commit() and after_commit() hooks. */
enum err commit_before(void *context, const struct store_group *group);
enum err commit_after(void *context, enum err committed);
/* Returns the condition that etcd still has the head that this mirror knows.  The condition points
 * into `text`. */
struct etcd_condition commit_head_holds(const struct mirror *mirror,
					char text[LAYOUT_HEAD_BYTES + 1]);

/* external_writes.c */
/* The caller frees the result.  Returns NULL if memory runs out. */
struct external_write *external_write_new(struct bytes key, const struct bytes *value,
					  int64_t mod_revision);
/* Queues the write before all others that are waiting. */
void external_put_first(struct mirror *mirror, struct external_write *external);
void external_drop(struct list *list);
/* Returns the stamp hook for the store.  It wraps the hook of the configuration, and tells that
 * hook which objects apiservers could not see. */
struct store_stamp external_hook(struct mirror *mirror);
/* Submits queued writes to the store, and drops those that it has already imported. */
void external_submit(struct mirror *mirror);
/* Returns the newest external write to the key in the current group, or NULL.  A write that the
 * store has refused does not count. */
const struct external_write *external_write_of(const struct mirror *mirror, struct bytes key);

enum err mirror_lose(struct mirror *mirror, const char *why);

#endif
