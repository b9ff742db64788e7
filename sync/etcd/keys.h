/* SPDX-License-Identifier: Apache-2.0 */
/* keys.h - all keys of a running etcd that begin with a prefix, page by page, at one revision.
 *
 * Pages grow and shrink with the size of the values, towards PAGE_BYTES_WANTED.  Memory: one page;
 * where small values are followed by big ones, up to KEYS_IN_PAGE_MAX of these once. */
#ifndef SYNC_ETCD_KEYS_H
#define SYNC_ETCD_KEYS_H

#include "sync/etcd/client.h"

#define PAGE_BYTES_WANTED (2 * 1024 * 1024)
#define KEYS_IN_PAGE_MAX 1000

struct keys_taker {
	enum err (*key)(void *context, const struct kv *kv, char *problem);
	void *context;
};

/* How many there are, and the revision of now. */
enum err keys_count(struct etcd_client *client, const char *prefix, int64_t *ret_revision,
		    int64_t *ret_count, char problem[STORE_PROBLEM_BYTES]);

/* Whether one of them was written after a revision; those that ended with their lease were not. */
enum err keys_written(struct etcd_client *client, const char *prefix, int64_t revision,
		      bool *ret_written, char problem[STORE_PROBLEM_BYTES]);

enum err keys_read(struct etcd_client *client, const char *prefix, int64_t revision,
		   const struct keys_taker *taker, char problem[STORE_PROBLEM_BYTES]);

/* The same without their values. */
enum err keys_list(struct etcd_client *client, const char *prefix, int64_t revision,
		   const struct keys_taker *taker, char problem[STORE_PROBLEM_BYTES]);

/* One key, at a revision or for 0 now; it stays until the client's next call.  mod_revision 0: it
 * is not there. */
enum status keys_get(struct etcd_client *client, struct bytes key, int64_t revision,
		     struct kv *ret_kv, char problem[STORE_PROBLEM_BYTES]);
/* Writes a key if its mod revision is still *revision, which then becomes that of the write.
 * AGAIN: the key has changed.  TIMEOUT: the call failed. */
enum err keys_swap(struct etcd_client *client, struct bytes key, struct bytes value,
		   int64_t *revision, char problem[STORE_PROBLEM_BYTES]);

#endif
