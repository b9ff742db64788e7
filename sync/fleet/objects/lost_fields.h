/* SPDX-License-Identifier: Apache-2.0 */
/* lost_fields.h - finds a field of an object that an API server would not keep.
 *
 * A result is a path such as "spec.ports[0].name", or is empty.  Metadata and status do not count.
 * Ownership: results are in the workspace.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_LOST_FIELDS_H
#define SYNC_FLEET_OBJECTS_LOST_FIELDS_H

#include "sync/fleet/edit/stored.h"

/* The first field of a request that the API server's response lacks. */
struct bytes lost_field_in_response(struct workspace *work, json_t *request,
				    const json_t *response);

/* A custom resource or a part of it, with the corresponding parts of its schemas. */
struct field_pruning {
	json_t *value;
	const json_t *previous; /* that the site already got, or NULL */
	const json_t *site_schema;
	const json_t *fleet_schema; /* may be NULL */
};

/* The first new or changed field that the site's schema prunes.  A field does not count if the
 * fleet's schema prunes it too, or has its value as the default. */
struct bytes lost_field_in_schema(struct workspace *work, const struct field_pruning *resource);

#endif
