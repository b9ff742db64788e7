/* SPDX-License-Identifier: Apache-2.0 */
/* trial_change.h - a hub's change as decoded objects, and what it does.
 *
 * Ownership: the caller closes a change, even if it could not be opened.  Pure; any thread. */
#ifndef SYNC_CORE_ENGINE_TRIAL_TRIAL_CHANGE_H
#define SYNC_CORE_ENGINE_TRIAL_TRIAL_CHANGE_H

#include "sync/core/engine/trial/webhooks.h"
#include "sync/core/merge/effect.h"

struct trial_change {
	struct rules_key key; /* The caller sets this field, and zeroes the others. */
	json_t *live;	      /* NULL if the site has no object, or cannot decode it */
	json_t *wanted;
	json_t *namespace; /* or NULL */
	bool is_update;	   /* Otherwise the change creates the object. */
	bool replaces;	   /* It creates the object in the place of one with another UID. */
	bool removes;	   /* It evicts a Pod with no grace period.  Both objects are that Pod. */
};

/* Whether a change to the key is never tried. */
bool trial_is_exempt(const struct rules_key *key);

/* `values` are what clients see before and after the change.  `namespace` is the value of the key's
 * Namespace, or is empty.  Returns false if there is no new value that kedge can decode. */
bool trial_change_open(struct trial_change *change, const struct shown values[2],
		       struct bytes namespace);
void trial_change_close(struct trial_change *change);

bool trial_change_is_of_pod(const struct trial_change *change);
/* See webhooks_covering().  No webhook covers a deletion, or a change of only the status. */
uint64_t trial_change_coverage(const struct trial_change *change, const struct webhooks *webhooks);
bool trial_change_adds_debugger(const struct trial_change *change);
/* Whether it begins the deletion of a Pod that the site has. */
bool trial_change_ends_pod(const struct trial_change *change);

/* Two missing members are the same too. */
bool trial_same_member(const json_t *one, const json_t *other, const char *path);

#endif
