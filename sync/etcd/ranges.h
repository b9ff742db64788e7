/* SPDX-License-Identifier: Apache-2.0 */
/* ranges.h - reads many key ranges at one revision, with few round trips and bounded memory.
 *
 * One transaction counts the keys of up to RANGES_PER_TXN ranges.  Further transactions read them
 * in pages, whose sizes adapt to the values as in keys.h.  Keys arrive in the order of the ranges.
 * Threads, errors: the client's. */
#ifndef SYNC_ETCD_RANGES_H
#define SYNC_ETCD_RANGES_H

#include "sync/etcd/client.h"

#define RANGES_PER_TXN 100   /* below etcd's default of 128; reduced if the server refuses it */
#define RANGES_PAGE_KEYS_MAX 500 /* as in kubectl */
#define RANGE_KEY_BYTES 1024 /* fits a twin's key with a group, a resource and two names */

/* The keys from `key` up to, but not including, `end`.  Without an end, only `key`. */
struct key_span {
	char key[RANGE_KEY_BYTES];
	size_t key_size;
	char end[RANGE_KEY_BYTES];
	size_t end_size;
};

/* Sets the span to one key or, if the text ends with a slash, to all keys with this prefix. */
void key_span_format(struct key_span *span, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

struct ranges_job {
	size_t count;
	int64_t revision;
	bool keys_only;
	bool first_only; /* Read at most one key of each range. */
	void (*describe)(void *context, size_t index, struct key_span *ret_span);
	/* Must not use the client.  Returning false ends the job with STATUS_CANCELLED. */
	bool (*take)(void *context, size_t index, const struct kv *kv);
	void *context;
};

enum status ranges_read(struct etcd_client *client, const struct ranges_job *job,
			char problem[STORE_PROBLEM_BYTES]);

#endif
