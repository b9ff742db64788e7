/* SPDX-License-Identifier: Apache-2.0 */
/* helm_release.h - reads the record that Helm 3 and 4 store for each revision of a release.
 *
 * The record is a Secret or a ConfigMap whose entry `release` has JSON, compressed with gzip and
 * encoded in base64.  Its summary has only what stays the same while Helm updates the record.
 * Ownership: the caller releases a summary with json_decref().  Pure. */
#ifndef SYNC_FLEET_HELM_HELM_RELEASE_H
#define SYNC_FLEET_HELM_HELM_RELEASE_H

#include "sync/fleet/helm/helm_object.h"

#define HELM_RELEASE_BYTES_MAX (32 * 1024 * 1024) /* decompressed, from at most 1 MiB */

/* NULL: the record is malformed or too large.  The other functions accept NULL. */
json_t *helm_release_summarize(struct bytes value);

/* The operation that created the record: an install, an upgrade or a rollback. */
enum helm_operation helm_release_origin(const json_t *summary);
/* "TEMPLATE#INDEX", or NULL if the object is not a hook of the release. */
const char *helm_release_hook_id(const json_t *summary, struct bytes key, const char *kind);
/* Whether the chart has the definition in crds/.  A record lacks the files of subcharts. */
bool helm_release_has_definition(const json_t *summary, struct bytes name);
bool helm_release_has_subcharts(const json_t *summary);
/* Whether the manifest of an install names the API group, for example in a role. */
bool helm_release_names_group(const json_t *summary, struct bytes group);

#endif
