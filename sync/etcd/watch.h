/* SPDX-License-Identifier: Apache-2.0 */
/* watch.h - watches a key range in etcd, and delivers each event once and in order.
 *
 * The watch has its own thread.  After a failure it tries the next endpoint, and resumes after the
 * last delivered event.  It retries until it is stopped.  An etcd that was restored from a snapshot
 * would send nothing until it reaches its former revision, and would omit all earlier events.
 * Before each stream, the watch therefore checks etcd's revision and the last delivered value.
 *
 * Ownership: etcd_watch_start() .. etcd_watch_stop().  The strings of the configuration and the
 * context must outlive the watch.
 * Threads: on_events() and on_trouble() run on the watch's thread, and their arguments are valid
 * until they return.  Nothing is read during a callback, so a slow receiver slows etcd's stream. */
#ifndef SYNC_ETCD_WATCH_H
#define SYNC_ETCD_WATCH_H

#include "sync/etcd/client.h"

struct etcd_event {
	bool is_delete;
	struct kv kv; /* a delete has only key and mod_revision */
};

struct etcd_events {
	const struct etcd_event *events; /* whole revisions */
	size_t count;			 /* 0 in a progress notification */
	int64_t revision;		 /* all events up to this revision were delivered */
	int64_t head;			 /* etcd's current revision */
	uint64_t cluster;		 /* etcd's cluster ID */
	int64_t compacted; /* unread history up to this revision was compacted; 0: none */
	bool is_first;	   /* the first response of a new stream */
	/* etcd was restored or replaced, so delivered events may no longer exist. */
	bool is_set_back;
};

struct etcd_watch_config {
	const struct etcd_access *access;
	struct bytes key; /* the range, as etcd defines key and range_end */
	struct bytes end;
	int64_t from; /* the first revision to deliver; 0: start now */
	void (*on_events)(void *context, const struct etcd_events *events);
	/* Reports that no endpoint answers, or that one refuses.  The watch retries anyway.  May be
	 * NULL. */
	void (*on_trouble)(void *context, enum status status, const char *problem);
	void *context;
};

struct etcd_watch;

enum err etcd_watch_start(const struct etcd_watch_config *config, struct etcd_watch **ret_watch,
			  char problem[STORE_PROBLEM_BYTES]);
void etcd_watch_stop(struct etcd_watch *watch);

#endif
