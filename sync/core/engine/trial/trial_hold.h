/* SPDX-License-Identifier: Apache-2.0 */
/* trial_hold.h - the reasons of changes that wait for the verdict of the site's API server.
 *
 * Such a change has passed every gate, or has been approved there.  It is *untried* at first, which
 * needs no operator, and is neither listed nor counted.  If its trial fails (trials.h), the cause
 * replaces that reason, and the change is pending.
 *
 * As for a dependent change, the record has the cause AFTER_CUT, or UNFIT if the key has no view.
 * Release 0.7.0 therefore reads it as a change that needs approval.  Pure; any thread. */
#ifndef SYNC_CORE_ENGINE_TRIAL_TRIAL_HOLD_H
#define SYNC_CORE_ENGINE_TRIAL_TRIAL_HOLD_H

#include "shim/base/slice.h"

/* Held records store these texts and are recognized by them, so they must never change. */
#define TRIAL_MARK "admission: "
#define TRIAL_EVICTION_MARK "eviction: "
#define TRIAL_UNTRIED "not tried yet"
/* The next four are for an object that returns to a replaced or restored site (admitted.h).  It is
 * untried with the first two reasons, and pending with the others. */
#define TRIAL_RETURNS "not tried yet, and needs a credential"
#define TRIAL_RETURNS_DENIED "not tried yet, but denied earlier"
#define TRIAL_AWAITS_API "kedge tries the change when the site's control plane runs. "
#define TRIAL_DENIED_EARLIER                                                                       \
	"a webhook had denied the change before the site was replaced or restored. Correct the "  \
	"object at the hub"
#define TRIAL_NO_CREDENTIAL "the Pod needs approval, because kedge cannot try it. "
/* An API server begins a webhook's denial like this.  The webhook chooses all the rest. */
#define TRIAL_DENIAL "admission webhook \""

/* Returns false unless the reason is that of a trial. */
static inline bool trial_skip_mark(struct bytes *why)
{
	return slice_skip(why, TRIAL_MARK) || slice_skip(why, TRIAL_EVICTION_MARK);
}

static inline bool trial_is_reason(struct bytes why)
{
	return trial_skip_mark(&why);
}

static inline bool trial_is_eviction(struct bytes why)
{
	return slice_skip(&why, TRIAL_EVICTION_MARK);
}

static inline bool trial_is_untried(struct bytes why)
{
	return trial_skip_mark(&why) && slice_skip(&why, TRIAL_UNTRIED);
}

static inline bool trial_was_denied_earlier(struct bytes why)
{
	return trial_skip_mark(&why) &&
	       (slice_is(why, TRIAL_RETURNS_DENIED) || slice_is(why, TRIAL_DENIED_EARLIER));
}

/* Whether the object returns, so that its change does not pass while there is no credential. */
static inline bool trial_is_return(struct bytes why)
{
	return trial_was_denied_earlier(why) ||
	       (trial_skip_mark(&why) &&
		(slice_is(why, TRIAL_RETURNS) || slice_skip(&why, TRIAL_AWAITS_API)));
}

/* Returns the name of the webhook that has denied the change, which is empty if none has. */
static inline struct bytes trial_denier(struct bytes why)
{
	return trial_skip_mark(&why) && slice_skip(&why, TRIAL_DENIAL) ? slice_until(why, '"')
								       : bytes_of(NULL, 0);
}

/* Whether an approval would overrule the site's API server or its settings. */
static inline bool trial_is_overruled_by_approval(struct bytes why)
{
	return trial_skip_mark(&why) && !slice_skip(&why, TRIAL_NO_CREDENTIAL);
}

#endif
