/* SPDX-License-Identifier: Apache-2.0 */
/* site_objects.h - keeps the Site objects of the fleet's API server equal to what the hub reports.
 *
 * Only the spec and the status are updated; labels and annotations belong to users.  For that
 * reason no object is ever deleted: that of a site which the hub no longer has says Removed.
 * It keeps no state, so several processes may run it.  Threads: the client's. */
#ifndef SYNC_FLEET_SERVICE_SITE_OBJECTS_H
#define SYNC_FLEET_SERVICE_SITE_OBJECTS_H

#include "sync/twin/client/hub_client.h"

#include <jansson.h>

#define FLEET_REGISTRY FLEET_PREFIX "registry"

/* Installs or upgrades the CustomResourceDefinition. */
enum err site_objects_define(struct etcd_client *etcd, char problem[STORE_PROBLEM_BYTES]);
/* An object that cannot be written is reported in `problem`, and does not stop the others.
 * `checksums` is an object that the caller keeps between calls.  It saves parsing the values of
 * sites that have not changed, and has at most one number for each name ever seen. */
enum err site_objects_update(struct etcd_client *etcd, json_t *checksums,
			     char problem[STORE_PROBLEM_BYTES]);
/* Sets valid labels on behalf of a user, and keeps the others.  Creates a missing object. */
enum err site_objects_label(struct etcd_client *etcd, const char *name, json_t *labels,
			    char problem[STORE_PROBLEM_BYTES]);

#endif
