/* SPDX-License-Identifier: Apache-2.0 */
/* upgrade_definition.h - the Upgrade resource, with which a hub asks a site for a version of kedge.
 *
 * The fleet and each site that allows upgrades install the definition themselves.  It is never
 * delivered.  Pure; errors as in object.h. */
#ifndef SYNC_KUBE_UPGRADE_DEFINITION_H
#define SYNC_KUBE_UPGRADE_DEFINITION_H

#include "sync/kube/object.h"

#define UPGRADE_NAMESPACE "kedge-upgrade"
#define UPGRADE_NAME "machines"
#define UPGRADE_DEFINITION_NAME "upgrades.kedge.dev"
/* In the ConfigMap `site` of that namespace.  Without the key, an upgrade may begin at any time. */
#define UPGRADE_WINDOW_KEY "window"
/* The reason of the condition Ready while a site waits for that window. */
#define UPGRADE_WAITS_FOR_WINDOW "WaitingForWindow"

/* Below the registry. */
#define UPGRADE_KEYS "kedge.dev/upgrades/"
#define UPGRADE_KEY UPGRADE_KEYS UPGRADE_NAMESPACE "/" UPGRADE_NAME
#define UPGRADE_VALUES_KEY "configmaps/" UPGRADE_NAMESPACE "/site"
#define UPGRADE_DEFINITION "apiextensions.k8s.io/customresourcedefinitions/" UPGRADE_DEFINITION_NAME

/* Returns the CustomResourceDefinition for an API server as a new reference, or NULL. */
json_t *upgrade_definition(void);
/* Makes the stored form, as definition_object_write() does. */
enum err upgrade_definition_write(const struct kube_birth *birth, struct bytes old,
				  struct buffer *value);

#endif
