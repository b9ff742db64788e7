/* SPDX-License-Identifier: Apache-2.0 */
/* control_lookup.h - looks up the objects of a site on which a delivery depends.
 *
 * Keys are object keys.  A failed read gives an empty result.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_LOOKUP_H
#define SYNC_FLEET_CONTROL_CONTROL_LOOKUP_H

#include "sync/fleet/control/control.h"

/* The last read of one purpose.  Changes are sorted by key, so most of them can reuse it. */
struct lookup_read {
	struct bytes key;
	struct range_result result;
};

struct site_lookup {
	struct fleet_controller *controller;
	struct workspace *work;
	const struct fleet_revision *target;
	const struct site_delivery *delivery;
	struct lookup_read object, list;
};

/* A key that ends with a slash is a prefix.  The result has the keys of the hub's store. */
struct range_result lookup_read(struct site_lookup *lookup, struct bytes key);
/* The object as the site has it after the delivery; empty if there is none. */
struct bytes lookup_object(struct site_lookup *lookup, struct bytes key);
/* Whether the rules replicate the site's object to the twin. */
bool lookup_is_visible(const struct site_lookup *lookup, struct bytes key);

#endif
