/* SPDX-License-Identifier: Apache-2.0 */
/* event.h - a Kubernetes Event (v1) on an object that two sides wrote apart.
 *
 * Its name is made of what it says, so the same thing told again is the same Event.
 * Pure; errors as in object.h. */
#ifndef SYNC_KUBE_EVENT_H
#define SYNC_KUBE_EVENT_H

#include "sync/kube/object.h"

/* Names begin with it; sync/core/rules keeps such Events where they are written. */
#define EVENT_NAME_PREFIX "kedge-conflict."
#define EVENT_NAME_BYTES (sizeof(EVENT_NAME_PREFIX) + 16)

struct kube_event {
	struct bytes namespace; /* of the object; empty: it has none */
	struct bytes name;
	struct bytes api_version;
	struct bytes kind;
	struct bytes uid;
	struct bytes text;
	const char *source; /* whose kedge says it */
};

void event_name(const struct kube_event *event, char ret_name[EVENT_NAME_BYTES]);
/* Where it is kept: that of the object, or `default`. */
struct bytes event_namespace(const struct kube_event *event);
enum err event_write(const struct kube_event *event, const struct kube_birth *birth,
		     struct buffer *value);

#endif
