/* SPDX-License-Identifier: Apache-2.0 */
/* definition_object.h - a CustomResourceDefinition that kedge installs by writing it to the store.
 *
 * Apiservers add the conditions and accepted names.  An annotation identifies the text that the
 * definition was made from, so another release of kedge writes its own definition once.
 * Pure; errors as in object.h. */
#ifndef SYNC_KUBE_DEFINITION_OBJECT_H
#define SYNC_KUBE_DEFINITION_OBJECT_H

#include "sync/kube/object.h"

/* `spec` is JSON with the one version v1alpha1.  An empty value means that `old` is current. */
enum err definition_object_write(const char *name, struct bytes spec,
				 const struct kube_birth *birth, struct bytes old,
				 struct buffer *value);

#endif
