/* SPDX-License-Identifier: Apache-2.0 */
/* control_definitions.h - checks custom resources against the definitions of their site.
 *
 * Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_DEFINITIONS_H
#define SYNC_FLEET_CONTROL_CONTROL_DEFINITIONS_H

#include "sync/fleet/control/control_lookup.h"

/* The definitions of the last kind that was checked.  It begins zeroed. */
struct definition_cache {
	struct bytes key;
	bool exists;
	json_t *at_site;  /* NULL also if it is encrypted */
	json_t *at_fleet; /* read only if the site would prune a field */
};

void definition_cache_fini(struct definition_cache *cache);

/* Whether the site or the target defines the version of the object.  Built-in kinds pass. */
bool control_check_definition(struct site_lookup *lookup, struct definition_cache *cache,
			      const struct site_change *change,
			      char ret_message[FLEET_MESSAGE_BYTES]);
/* Whether the site's own definition keeps the fields of the object. */
bool control_check_schema(struct site_lookup *lookup, struct definition_cache *cache,
			  const struct site_change *change, char ret_message[FLEET_MESSAGE_BYTES]);

#endif
