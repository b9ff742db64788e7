/* SPDX-License-Identifier: Apache-2.0 */
/* carrier_copy.h - decides what a site copies between an APIService and its carrier.
 *
 * The site's copy has an annotation with its UID and a hash of the carrier without the status.
 * If the carrier no longer has that hash, the cloud has changed it, and it is copied to the
 * APIService.  Otherwise the site's status and edits are copied to the carrier.  An APIService that
 * is not such a copy is never written; the carrier's condition Available then gives the reason.
 * Ownership: results point into the arguments and the arena.  Pure. */
#ifndef SYNC_ENGINE_CARRIER_COPY_H
#define SYNC_ENGINE_CARRIER_COPY_H

#include "shim/base/arena.h"

struct carrier_pair {
	struct bytes name;
	bool is_encrypted;    /* The site encrypts its APIServices. */
	struct bytes carrier; /* This and the next are empty if the key does not exist. */
	struct bytes service;
};

/* Sets both values to what must be stored.  Returns false if memory runs out. */
bool carrier_copy(struct carrier_pair *pair, struct arena *arena);

#endif
