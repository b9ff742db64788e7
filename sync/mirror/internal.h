/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - what the mirror's files share.
 *
 * take.c: how it begins; commit.h: a group of the store on its way to the etcd; outside.c: what
 * apiservers wrote; mirror.c: the rest. */
#ifndef SYNC_MIRROR_INTERNAL_H
#define SYNC_MIRROR_INTERNAL_H

#include "shim/base/buffer.h"
#include "shim/base/list.h"
#include "shim/base/table.h"
#include "sync/etcd/txn.h"
#include "sync/limits.h"
#include "sync/mirror/mirror.h"
#include "sync/mirror/reference.h"

#include <pthread.h>
#include <stdatomic.h>

#define WATERMARK_RECORD BYTES_LITERAL("watermark")
#define OUTSIDE_OPS_MAX 32 /* in one commit; and of their values: */
#define OUTSIDE_BYTES_MAX (512 * 1024)
#define HISTORY_REVISIONS 10000 /* kept for the site, which else compares states */

/* A key's version in the etcd, as far as it was taken in. */
struct known {
	struct table_node node;
	int64_t mod_revision; /* 0: it is not there */
	int64_t as_of;	      /* all that happened to it up to this revision was taken in */
	bool is_there;	      /* take.c: at the moment at which the site was taken */
	bool is_gap;	      /* the store shows an object that a hub has deleted (place.h) */
	enum place_part copy; /* of its value, where that is long (place.h) */
	size_t size;
	uint8_t key[];
};

/* What an apiserver wrote, on its way into the store. */
struct outside {
	struct list node;
	struct op op;
	bool is_delete;
	int64_t mod_revision;
	struct bytes key, value; /* behind the struct */
};

/* Of a group in parts (flight.c), for the case that it is asked for again. */
struct progress {
	bool is_reserved;
	bool has_flown;
	size_t passed; /* parts, in the chain */
};

/* The watch broke (mirror_doubt()). */
enum doubt {
	DOUBT_NONE,
	DOUBT_CUT,	 /* and nothing waited that was heard before */
	DOUBT_FORGOTTEN, /* and what waited is to be looked for */
};

struct mirror {
	struct mirror_config config;
	char space[sizeof(PLACE_VALUES) + ENROL_NAME_BYTES_MAX]; /* "/sites/berlin" */
	char records[ENROL_NAME_BYTES_MAX + 2];			 /* "berlin/" */
	char head_name[PLACE_HEAD_NAME_BYTES];
	char *folder;
	struct store *store;
	struct store_reader *reader;
	struct table known;
	struct head head;
	char problem[STORE_PROBLEM_BYTES];
	bool is_lost;
	/* Of the group that is on its way, by the thread that turns. */
	struct etcd_client *client;
	bool is_taken; /* from here on groups go to the etcd */
	bool is_asked; /* `next` was sent, and maybe heard */
	struct head next;
	struct progress progress;
	bool is_splitting;     /* etcd refused the commit as too large (pieces.h) */
	bool is_batch_refused; /* the same for several outside ops; the next batch has one */
	struct list pieces;    /* pieces.c */
	struct list under_way; /* outside ops in it; empty: it is the engine's */
	struct op compaction;  /* of the store's own history, which nobody else reads */
	bool is_compacting;
	struct op disarming;
	bool is_disarming;
	atomic_bool has_gap; /* events were lost; from any thread */

	pthread_mutex_t lock; /* guards the rest */
	bool is_begun;
	bool has_ended; /* nobody would answer another op */
	enum doubt doubt;
	unsigned doubt_count;	  /* how often the watch broke */
	unsigned doubts_at_audit; /* doubt_count when the last audit began */
	struct list outside;
	struct inbox_chain ops; /* the engine's, and others' */
	struct buffer watermark;
	unsigned watermark_number; /* grows with each */
	unsigned watermark_stored; /* by the thread that turns */
};

struct known *known_find(const struct mirror *mirror, struct bytes key);
int64_t known_version(const struct mirror *mirror, struct bytes key);
bool known_is_gap(const struct mirror *mirror, struct bytes key);
enum err known_set(struct mirror *mirror, struct bytes key, int64_t mod_revision, int64_t as_of);

/* commit.c: before_commit() of the store, and after_commit(). */
enum err commit_ask(void *context, const struct store_group *group);
enum err commit_end(void *context, enum err committed);
/* Holds while the site has the head that the mirror knows, whose text it points to. */
struct etcd_condition commit_head_holds(const struct mirror *mirror,
					char text[PLACE_HEAD_BYTES + 1]);

/* outside.c */
/* For free(); NULL: no memory. */
struct outside *outside_new(struct bytes key, const struct bytes *value, int64_t mod_revision);
/* It is taken in before all that waits. */
void outside_put_first(struct mirror *mirror, struct outside *outside);
void outside_drop(struct list *list);
/* The store's hook: the config's, which is told what apiservers could not see. */
struct store_stamp outside_hook(struct mirror *mirror);
/* Gives those that are news to the store. */
void outside_submit(struct mirror *mirror);
/* Of the ops under way: the newest that wrote the key; NULL: none did. */
const struct outside *outside_of(const struct mirror *mirror, struct bytes key);

enum err mirror_lose(struct mirror *mirror, const char *why);

#endif
