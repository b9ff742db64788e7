/* SPDX-License-Identifier: Apache-2.0 */
/* site_definition.c - the CustomResourceDefinition of Site, from site.json. */
#include "sync/kube/definition_object.h"
#include "sync/kube/site_card.h"

static const uint8_t spec_text[] = {
#include "sync/kube/site.inc"
};

enum err site_definition_write(const struct kube_birth *birth, struct bytes old,
			       struct buffer *value)
{
	return definition_object_write("sites.kedge.dev", bytes_of(spec_text, sizeof(spec_text)),
				       birth, old, value);
}
