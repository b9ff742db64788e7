/* SPDX-License-Identifier: Apache-2.0 */
/* get_resources.h - finds the resource that a type on the command line names.
 *
 * Built-in resources come from sync/core/rules/kind.h, and custom resources from the definitions in
 * the selected twins.  If several sites have a definition of one name, the first site's is used.
 * Ownership: call get_resources_fini() also after a failure. */
#ifndef SYNC_TWIN_GET_GET_RESOURCES_H
#define SYNC_TWIN_GET_GET_RESOURCES_H

#include "sync/twin/get/get_sites.h"

#define GET_SITE_RESOURCE "sites.kedge.dev"
#define GET_DEFINITIONS_MAX 100000 /* different names in all twins */

struct get_resource {
	char plural[GET_NAME_BYTES_MAX + 1]; /* "pods", or "widgets.example.com" */
	char stored[GET_NAME_BYTES_MAX + 1]; /* its keys are /registry/STORED/[NAMESPACE/]NAME */
	bool is_namespaced;
	json_t *definition; /* of a custom resource, in v1 */
};

struct get_resources {
	struct get_resource list[GET_TARGETS_MAX]; /* one for each target of the request */
};

/* Returns an exit status; errors go to stderr. */
int get_resources_find(struct get_resources *resources, struct hub_client *hub,
		       const struct get_request *request, const struct get_sites *sites);
void get_resources_fini(struct get_resources *resources);

#endif
