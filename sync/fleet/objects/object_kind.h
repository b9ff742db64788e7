/* SPDX-License-Identifier: Apache-2.0 */
/* object_kind.h - how delivery treats each resource, by object key.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_OBJECT_KIND_H
#define SYNC_FLEET_OBJECTS_OBJECT_KIND_H

#include "sync/fleet/workspace.h"

#define KEYS_OF_DEFINITIONS "apiextensions.k8s.io/customresourcedefinitions/"

enum object_trait {
	KIND_NEVER_DELETED = 1 << 0, /* deleting it would delete data or other objects */
	KIND_NEVER_UPDATED = 1 << 1, /* the site writes a binding into its spec */
	KIND_WORKLOAD = 1 << 2,	     /* removing it needs approval */
	KIND_RUNS_ONCE = 1 << 3,     /* creating it again has an effect, even with the same spec */
	KIND_SITE_EDITS_SPEC = 1 << 4, /* the scheduler writes into its spec */
	KIND_OWN_STATUS = 1 << 5,      /* the fleet apiserver maintains the status itself */
	KIND_NO_STATUS = 1 << 6,       /* set for common kinds, to save reading and decoding them */
};

struct object_kind {
	const char *prefix;
	int order; /* lower numbers are written first, and deleted last */
	unsigned traits;
};

/* Never NULL. */
const struct object_kind *object_kind_of(struct bytes key);
/* Whether the resource has one of the traits. */
bool object_kind_has(struct bytes key, unsigned traits);
/* Whether deleting the object may delete data, such as the claims that it owns. */
bool object_may_own_data(struct bytes key);
/* Empty for a cluster-scoped object.  A Namespace counts as being in itself. */
struct bytes object_key_namespace(struct bytes key);

#endif
