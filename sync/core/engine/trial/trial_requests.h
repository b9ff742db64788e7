/* SPDX-License-Identifier: Apache-2.0 */
/* trial_requests.h - the requests with which a site's API server judges a change.
 *
 * Ownership: results are in the arena.  Pure; any thread. */
#ifndef SYNC_CORE_ENGINE_TRIAL_TRIAL_REQUESTS_H
#define SYNC_CORE_ENGINE_TRIAL_TRIAL_REQUESTS_H

#include "sync/core/engine/engine.h"
#include "sync/core/engine/trial/trial_change.h"

#define TRIAL_REQUESTS_MAX 3 /* a Pod, and two of its subresources */

struct trial_requests {
	struct api_request list[TRIAL_REQUESTS_MAX];
	size_t count; /* 0: no API serves the object. */
	/* Replaces the only request if the API server does not serve its version.  May be empty. */
	struct api_request fallback;
	/* The first request creates an object whose name is taken.  An API server notices that only
	 * after admission, so the answer AlreadyExists accepts the object. */
	bool name_is_taken;
	bool keeps_spec; /* An answer with another spec is a refusal. */
};

/* Both functions may modify the change, and return false if memory runs out.  `revision` is that of
 * the site's object. */
bool trial_requests_dry_run(struct trial_change *change, int64_t revision, struct arena *arena,
			    struct trial_requests *ret_requests);
/* This eviction is real, because only that takes its share of the disruption budget. */
bool trial_requests_evict(const struct trial_change *change, struct arena *arena,
			  struct trial_requests *ret_requests);

#endif
