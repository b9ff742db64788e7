/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/kube/upgrade_definition.h"

#include "sync/kube/definition_object.h"

static const uint8_t spec_text[] = {
#include "sync/kube/upgrade.inc"
};

json_t *upgrade_definition(void)
{
	return json_pack("{ss ss s{ss} so}", "apiVersion", "apiextensions.k8s.io/v1", "kind",
			 "CustomResourceDefinition", "metadata", "name", UPGRADE_DEFINITION_NAME,
			 "spec", json_loadb((const char *)spec_text, sizeof(spec_text), 0, NULL));
}

enum err upgrade_definition_write(const struct kube_birth *birth, struct bytes old,
				  struct buffer *value)
{
	return definition_object_write(UPGRADE_DEFINITION_NAME,
				       bytes_of(spec_text, sizeof(spec_text)), birth, old, value);
}
