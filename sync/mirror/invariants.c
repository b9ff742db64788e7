/* SPDX-License-Identifier: Apache-2.0 */
/* invariants.c - asserts the rules of mirror.h and key_layout.h for each transaction of a mirror.
 *
 * The assertions concern only how the mirror has built the transaction.  They hold for any input
 * from a peer and for any contents of etcd. */
#include "sync/mirror/commit.h"

#include "shim/base/slice.h"

#include <assert.h>

static bool has_condition(const struct etcd_txn *txn, struct bytes key)
{
	for (size_t i = 0; i < txn->condition_count; i++)
		if (bytes_equal(txn->conditions[i].key, key))
			return true;
	return false;
}

/* A key is either sync state of this site, or a value of this site whose version is compared. */
static void check_write(const struct mirror *mirror, const struct etcd_txn *txn, struct bytes key)
{
	enum layout_part part;
	struct bytes tail = key;
	bool is_value = slice_skip(&tail, mirror->space);

	if (is_value)
		assert(has_condition(txn, key));
	else
		assert(layout_part_of(mirror->config.site, key, &part, &tail));
}

void commit_check(const struct mirror *mirror, const struct etcd_txn *txn)
{
	char text[LAYOUT_HEAD_BYTES + 1];
	const struct bytes head_key = bytes_of_string(mirror->head_name);
	const struct bytes head = head_encode(&mirror->head, text);

	/* Only the hub that serves the site writes, and the head fences every write. */
	assert(mirror->is_acquired && !mirror->is_lost);
	assert(txn->condition_count && bytes_equal(txn->conditions[0].key, head_key));
	assert(txn->conditions[0].has_value && bytes_equal(txn->conditions[0].value, head));

	for (size_t i = 0; i < txn->put_count; i++) {
		check_write(mirror, txn, txn->puts[i].key);
		/* The next hub continues at the head's number, which therefore never decreases. */
		if (bytes_equal(txn->puts[i].key, head_key))
			assert(mirror->next.number >= mirror->head.number);
	}
	for (size_t i = 0; i < txn->delete_count; i++) {
		check_write(mirror, txn, txn->deletes[i]);
		assert(!bytes_equal(txn->deletes[i], head_key));
	}
}
