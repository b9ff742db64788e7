/* SPDX-License-Identifier: Apache-2.0 */
/* placement_definition.c - the CustomResourceDefinition of Placement, from placement.json. */
#include "sync/fleet/records/placement.h"
#include "sync/kube/definition_object.h"

static const uint8_t spec_text[] = {
#include "sync/fleet/records/placement.inc"
};

enum err placement_definition_write(const struct kube_birth *birth, struct bytes old,
				    struct buffer *value)
{
	return definition_object_write("placements.kedge.dev",
				       bytes_of(spec_text, sizeof(spec_text)), birth, old, value);
}
