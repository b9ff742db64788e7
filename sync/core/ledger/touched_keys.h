/* SPDX-License-Identifier: Apache-2.0 */
/* touched_keys.h - which keys the rows of a window touched, and why: gathered while the log is
 * read.
 *
 * A table by hash: what one comparison brought is one step, and a window that tells it on may have
 * 100,000 keys.
 * Ownership: touched_keys_init .. touched_keys_fini, with keys and touches.
 * Errors: NOMEM (a fault). */
#ifndef SYNC_CORE_LEDGER_TOUCHED_KEYS_H
#define SYNC_CORE_LEDGER_TOUCHED_KEYS_H

#include "shim/base/arena.h"
#include "shim/base/table.h"
#include "shim/store/sync.h"
#include "sync/core/ledger/row_meta.h"

struct touched_key {
	struct table_node node;
	struct bytes key;
	struct dot *touches;
	size_t count;
	size_t capacity;
	bool wildcard;
	int64_t revision; /* of the newest row */
	uint64_t tag;
	int64_t first_write; /* the revision of the oldest row that a client wrote, or 0 */
	uint64_t first_tag;
	size_t bytes; /* of the newest row's value and meta */
};

struct touched_keys {
	struct arena arena;
	struct table table;
	struct touched_key **keys;
	size_t count;
	size_t capacity;
};

void touched_keys_init(struct touched_keys *keys);
void touched_keys_fini(struct touched_keys *keys);

/* own: the dot of a client's write at the row's revision. */
enum err touched_keys_add(struct touched_keys *keys, const struct log_row *row,
			  const struct row_meta *meta, const struct dot *own);
/* In the order of their newest rows; nothing is added after it. */
void touched_keys_sort(struct touched_keys *keys);

#endif
