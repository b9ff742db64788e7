/* SPDX-License-Identifier: Apache-2.0 */
/* api_carrier.h - the keys in which delivered APIServices replicate.
 *
 * Every apiserver overwrites the condition Available of each APIService that it sees.  If an
 * APIService replicated, a twin's apiserver would keep switching off that API at the site.  So the
 * keys of APIServices do not replicate.  A delivered one is stored in a carrier, a key that no
 * apiserver reads, and the site copies between the two (sync/core/engine/review/review.h).
 * Pure; any thread. */
#ifndef SYNC_CORE_RULES_API_CARRIER_H
#define SYNC_CORE_RULES_API_CARRIER_H

#include "sync/core/rules/rules.h"

#include <jansson.h>

#define API_SERVICE_RESOURCE "apiregistration.k8s.io/apiservices"
#define API_SERVICE_KEYS API_SERVICE_RESOURCE "/"
#define API_CARRIER_RESOURCE "deliveredapiservices"
#define API_CARRIER_KEYS API_CARRIER_RESOURCE "/"
#define API_CARRIER_ANNOTATION "kedge.dev/delivered" /* The value is "true". */

/* Whether the API group belongs to Kubernetes or to kedge. */
bool api_carrier_reserves_group(struct bytes group);
/* Whether the object is an APIService of this name that points to a Service, and whose group
 * belongs neither to Kubernetes nor to kedge.  The object may be NULL. */
bool api_carrier_accepts(struct bytes name, const json_t *object);

/* Returns a new reference to what is delivered of an APIService in a twin: its identity, labels,
 * annotations and spec.  Returns NULL if the value is unreadable, the object is being deleted, or
 * the apiserver registered it for itself. */
json_t *api_carrier_content(struct bytes value);
/* The key of an APIService's carrier, or of a carrier's APIService, in the arena. */
enum err api_carrier_other_key(const struct rules *rules, struct bytes key, struct arena *arena,
			       struct bytes *ret_key);

#endif
