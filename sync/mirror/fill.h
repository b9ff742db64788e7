/* SPDX-License-Identifier: Apache-2.0 */
/* fill.h - what sync knows of a site, from an etcd (place.h) into a store without a writer's
 * thread: its keys below /sites/NAME, its records below NAME/.
 *
 * Threads: one.  Errors: in words. */
#ifndef SYNC_MIRROR_FILL_H
#define SYNC_MIRROR_FILL_H

#include "shim/store/store.h"
#include "sync/etcd/client.h"
#include "sync/mirror/reference.h"

struct fill_config {
	struct store *store;
	const char *site;
	/* Each may be NULL.  version: of the value that is known of the key; copy: where that is
	 * long (place.h). */
	enum err (*on_key)(void *context, struct bytes key, int64_t version, bool is_live,
			   enum place_part copy);
	enum err (*on_gap)(void *context, struct bytes key);
	enum err (*on_watermark)(void *context, struct bytes watermark);
	/* Pieces that exist.  record: the key that refers to them; empty: not known yet. */
	enum err (*on_pieces)(void *context, const struct reference *reference,
			      struct bytes record);
	void *context;
};

enum err fill_store(const struct fill_config *config, struct etcd_client *client, int64_t revision,
		    char problem[STORE_PROBLEM_BYTES]);

/* Has the store do it now. */
enum err fill_run(struct store *store, struct op *op);

#endif
