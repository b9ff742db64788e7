/* SPDX-License-Identifier: Apache-2.0 */
/* api_address.h - where an API server serves the object that it stores under a key.
 *
 * Ownership: results are in the arena, or point into the key.  Pure; any thread. */
#ifndef SYNC_CORE_RULES_API_ADDRESS_H
#define SYNC_CORE_RULES_API_ADDRESS_H

#include "shim/base/arena.h"
#include "sync/core/rules/kind.h"
#include "sync/core/rules/rules.h"

struct api_resource {
	const struct kind *kind; /* NULL for a custom resource */
	struct bytes group;	 /* of a custom resource */
	struct bytes plural;	 /* empty if the key belongs to no resource */
	struct bytes namespace;	 /* empty for a cluster-scoped object */
};

struct api_address {
	struct bytes collection;
	struct bytes object;
};

struct api_resource api_resource_of(const struct rules_key *key);
/* The name of the core group is empty. */
bool api_resource_has_group(const struct api_resource *resource, struct bytes group);

/* The key decides which resource is meant, so both paths stay empty unless the API version belongs
 * to that resource.  Returns false if memory runs out. */
bool api_address_of(const struct rules_key *key, struct bytes api_version, struct arena *arena,
		    struct api_address *ret_address);

#endif
