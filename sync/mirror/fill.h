/* SPDX-License-Identifier: Apache-2.0 */
/* fill.h - loads the sync state of a site from etcd (key_layout.h) into a store that has no writer
 * thread.  Keys go below /sites/NAME, and records below NAME/.
 *
 * Threads: one.  Errors: described in problem[]. */
#ifndef SYNC_MIRROR_FILL_H
#define SYNC_MIRROR_FILL_H

#include "shim/store/store.h"
#include "sync/etcd/client.h"
#include "sync/mirror/reference.h"

struct filled_key {
	struct bytes key;
	int64_t version; /* the etcd revision of the value that the key's record describes */
	bool is_live;
	size_t value_bytes;
	enum layout_part copy; /* the slot that holds the copy of a long value (key_layout.h) */
};

struct fill_config {
	struct store *store;
	const char *site;
	/* Each callback may be NULL. */
	enum err (*on_key)(void *context, const struct filled_key *filled);
	enum err (*on_gap)(void *context, struct bytes key);
	enum err (*on_watermark)(void *context, struct bytes watermark);
	/* Reports pieces that exist in etcd.  record: the key that refers to them, or empty if that
	 * key is not known yet. */
	enum err (*on_pieces)(void *context, const struct reference *reference,
			      struct bytes record);
	void *context;
};

enum err fill_store(const struct fill_config *config, struct etcd_client *client, int64_t revision,
		    char problem[STORE_PROBLEM_BYTES]);

/* Runs the op in the store on the calling thread, and returns its result. */
enum err fill_run(struct store *store, struct op *op);

#endif
