/* SPDX-License-Identifier: Apache-2.0 */
/* site_keys.h - keys in the datastore through which the machines of a site coordinate.
 *
 * The requests use the endpoint and the certificates of k3s.  The keys are outside the registry of
 * Kubernetes, so they do not replicate to or from a hub.
 * Threads: any.  The caller ignores SIGPIPE, and releases the JSON that it receives. */
#ifndef DEPLOY_MACHINE_UPKEEP_SITE_KEYS_H
#define DEPLOY_MACHINE_UPKEEP_SITE_KEYS_H

#include <jansson.h>
#include <stdbool.h>

/* Sends a request to the JSON gateway, and releases it.  Returns the response, or NULL. */
json_t *site_keys_post(const char *target, json_t *request);
/* Returns a key or a value in the form that the gateway expects. */
json_t *site_keys_encode(const char *text);
/* Returns the value as a string, the JSON null if the key is absent, or NULL after a failure. */
json_t *site_keys_get(const char *key);
bool site_keys_put(const char *key, const char *value);

#endif
