/* SPDX-License-Identifier: Apache-2.0 */
/* site_values.h - the ConfigMap `site`, which holds one site's name and values.  Pure. */
#ifndef SYNC_FLEET_PLAN_SITE_VALUES_H
#define SYNC_FLEET_PLAN_SITE_VALUES_H

#include "sync/fleet/merge/object_merge.h"

#define SITE_VALUE_ANNOTATION "values.kedge.dev/" /* on a Site; the key follows */

struct site_values {
	struct bytes data; /* the ConfigMap's field `data`, in protobuf */
	char hash[REVISION_NAME_BYTES];
	bool has_own; /* values besides the name */
	/* Takes the place of those values in the namespace of the Upgrade, so it is not part of
	 * `data` and `hash`.  NULL: there is none. */
	const char *upgrade_window;
};

/* `annotations` is the Site's metadata.annotations, or NULL. */
struct site_values site_values_of(struct workspace *work, const char *site, json_t *annotations);
/* The key at which the hub keeps `values_ms` of the receipt. */
struct bytes site_values_key(struct workspace *work, const char *placement, const char *site);
/* The ConfigMap is written as a whole, and only if the values have changed or at a reset.  Of the
 * request, `before` and `after` are not used. */
struct merge_outcome site_values_merge(struct workspace *work, const struct site_values *values,
				       const struct merge_request *request);

#endif
