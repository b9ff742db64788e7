/* SPDX-License-Identifier: Apache-2.0 */
/* txn.h - an etcd transaction: writes that are applied atomically if all conditions hold.
 *
 * A transaction may be sent twice, because a broken connection does not reveal whether it arrived.
 * If it must not be applied twice, it needs a condition that it makes false itself.  A failed
 * condition may then mean that the first attempt succeeded, which `found` reveals.
 *
 * Threads and errors: as in client.h.  Statuses such as OUT_OF_RANGE come from etcd.
 * Limits: 128 writes and 1.5 MB with etcd's defaults. */
#ifndef SYNC_ETCD_TXN_H
#define SYNC_ETCD_TXN_H

#include "sync/etcd/client.h"

#define ETCD_SAME_LEASE (-1) /* an existing key keeps its lease */
#define ETCD_TXN_RANGES_MAX 128 /* etcd's default for --max-txn-ops */

/* Compares a key's value, or its mod revision, where 0 means that the key does not exist.  A
 * missing key matches no value, not even an empty one. */
struct etcd_condition {
	struct bytes key;
	bool has_value;
	struct bytes value;
	int64_t mod_revision;
};

struct etcd_txn {
	const struct etcd_condition *conditions;
	size_t condition_count;
	const struct kv *puts; /* only key, value and lease are used */
	size_t put_count;
	const struct bytes *deletes; /* keys, none of which may be in `puts` */
	size_t delete_count;
};

struct etcd_txn_answer {
	bool is_done;
	/* The revision of the writes, or the current revision if a condition failed. */
	int64_t revision;
	uint64_t cluster; /* etcd's cluster ID */
	/* If a condition failed: the current state of each condition's key, in order, with
	 * mod_revision 0 for a missing key.  Valid until the client's next call. */
	struct kv *found;
};

/* found: an array with an element for each condition, or NULL to read no keys on failure. */
enum status etcd_txn(struct etcd_client *client, const struct etcd_txn *txn, struct kv *found,
		     struct etcd_txn_answer *ret_answer, char problem[STORE_PROBLEM_BYTES]);

/* Runs a transaction whose deletes are ranges.  `ends` has the end of each range. */
enum status etcd_txn_delete_ranges(struct etcd_client *client, const struct etcd_txn *txn,
				   const struct bytes *ends, struct etcd_txn_answer *ret_answer,
				   char problem[STORE_PROBLEM_BYTES]);

/* Reads several ranges in one transaction.  The answer is valid until the client's next call. */
enum status etcd_txn_ranges(struct etcd_client *client, const struct range_op *ranges, size_t count,
			    struct bytes *ret_answer, char problem[STORE_PROBLEM_BYTES]);
/* Decodes that answer, or a copy of it, into one result for each range.  Keys and values point into
 * the answer.  Returns false if the answer is malformed or the arena is full. */
bool etcd_txn_results(struct bytes answer, size_t count, struct arena *arena,
		      struct range_result *results);

typedef void etcd_txns_fn(void *context, size_t index, enum status status,
			  const struct etcd_txn_answer *answer);

struct etcd_txns_handler {
	etcd_txns_fn *on_answer;
	void *context;
};

/* Sends the transactions concurrently to one endpoint, each once.  etcd may apply them in any
 * order, but on_answer() is called in list order.  After UNAVAILABLE or DEADLINE_EXCEEDED the
 * transaction may have been applied, and the client switches to the next endpoint. */
void etcd_txns(struct etcd_client *client, const struct etcd_txn *txns, size_t count,
	       struct etcd_txns_handler handler, char problem[STORE_PROBLEM_BYTES]);

#endif
