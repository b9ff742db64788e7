/* SPDX-License-Identifier: Apache-2.0 */
/* api_service.h - which APIServices are delivered, and where a twin stores them.
 *
 * A twin stores a delivered APIService under another key, for the reason that
 * sync/core/rules/api_carrier.h gives.  All keys are object keys.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_API_SERVICE_H
#define SYNC_FLEET_OBJECTS_API_SERVICE_H

#include "sync/fleet/edit/stored.h"

/* False for other kinds, for the groups of Kubernetes and kedge, and without spec.service. */
bool api_service_is_deliverable(struct bytes key, struct bytes value);

/* The key under which a twin stores an object, and the reverse.  Both return the keys of all other
 * kinds unchanged. */
struct bytes api_service_twin_key(struct workspace *work, struct bytes key);
struct bytes api_service_object_key(struct workspace *work, struct bytes twin_key);
/* The key whose sync rule applies: the twin's if the object is deliverable and annotated. */
struct bytes api_service_rule_key(struct workspace *work, struct bytes key,
				  const struct stored_object *object);

#endif
