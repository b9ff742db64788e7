/* SPDX-License-Identifier: Apache-2.0 */
/* webhooks.h - the admission webhooks that are effective at a site, and what they cover.
 *
 * Coverage errs on the side of a trial: it ignores API versions and match conditions, which the API
 * server evaluates in the dry run.
 *
 * Threads: webhooks_load() runs on the engine's thread between jobs.  The rest also runs on the
 * writer.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_CORE_ENGINE_TRIAL_WEBHOOKS_H
#define SYNC_CORE_ENGINE_TRIAL_WEBHOOKS_H

#include "shim/base/err.h"
#include "shim/base/slice.h"
#include "sync/core/rules/api_address.h"

#include <jansson.h>

#define VALIDATING_WEBHOOKS "validatingwebhookconfigurations"
#define MUTATING_WEBHOOKS "mutatingwebhookconfigurations"

struct engine;

struct webhook_list {
	json_t *webhooks;   /* an array of the webhooks of all configurations, or NULL */
	uint64_t signature; /* of the revisions of those configurations */
};

struct webhooks {
	struct webhook_list validating;
	struct webhook_list mutating; /* loaded only if there are validating ones */
};

struct webhook_subject {
	struct api_resource resource;
	const char *operation;	  /* CREATE or UPDATE; NULL stands for both, and any labels */
	const json_t *objects[2]; /* before and after the change; either may be NULL */
	const json_t *namespace;  /* the Namespace whose labels count; NULL matches any selector */
};

static inline bool webhooks_are_in(struct bytes resource)
{
	return slice_is(resource, VALIDATING_WEBHOOKS) || slice_is(resource, MUTATING_WEBHOOKS);
}

/* Decodes the configurations again if one has changed. */
enum err webhooks_load(struct engine *engine, struct webhooks *webhooks);
/* Returns a number that changes with the webhooks, the namespaces and the definitions. */
enum err webhooks_context(struct engine *engine, const struct webhooks *webhooks,
			  uint64_t *ret_signature);
void webhooks_fini(struct webhooks *webhooks);

/* Returns a bit for each validating webhook that covers the subject.  Webhooks can share a bit. */
uint64_t webhooks_covering(const struct webhooks *webhooks, const struct webhook_subject *subject);
/* Whether a webhook with a bit in `covering` has the failure policy Ignore, and may be the one
 * whose denial is this reason of a hold. */
bool webhooks_denier_fails_open(const struct webhooks *webhooks, uint64_t covering,
				struct bytes why);
/* Returns clientConfig.service of the webhook with this name, or NULL. */
const json_t *webhooks_find_service(const struct webhooks *webhooks, struct bytes name);

#endif
