/* SPDX-License-Identifier: Apache-2.0 */
/* carrier_copy.h - decides what is copied between an APIService and its carrier.
 *
 * The site's copy has an annotation with its UID and a hash of the carrier without the status.
 * If the carrier no longer has that hash, the cloud has changed it, and it is copied to the
 * APIService.  Otherwise the site's status and edits are copied to the carrier.  An APIService that
 * is not such a copy is never written; the carrier's condition Available then gives the reason.
 *
 * A hub copies only from the twin's APIService to the carrier.  It marks the carrier with a hash of
 * what it copied, and never writes a Placement's carrier.
 *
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

/* At a site: sets both values to what must be stored.  Returns false if memory runs out. */
bool carrier_copy(struct carrier_pair *pair, struct arena *arena);

enum delivery_state {
	DELIVERY_NONE, /* The twin has no APIService of a user. */
	DELIVERY_INVALID,
	DELIVERY_TAKEN, /* by a Placement */
	DELIVERY_UNSENT,
	DELIVERY_UNCONFIRMED,
	DELIVERY_REFUSED,
	DELIVERY_DONE,
	DELIVERY_STATES,
};

/* At a hub, where `service` is the twin's APIService. */
enum delivery_state carrier_delivery_state(const struct carrier_pair *pair);
/* At a hub: sets the carrier to what must be stored.  An APIService that was created before
 * `since_ms` gets no new carrier.  Returns false if memory runs out. */
bool carrier_deliver(struct carrier_pair *pair, int64_t since_ms, struct arena *arena);

#endif
