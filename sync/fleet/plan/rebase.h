/* SPDX-License-Identifier: Apache-2.0 */
/* rebase.h - describes a site that has a lost release in terms of a release that the hub knows.
 *
 * The result is a base for the next delivery, and a position in the hook log.  With those in its
 * receipt, the site is an ordinary one again.
 * Ownership: results are in the workspace, and point into the inputs.  Pure. */
#ifndef SYNC_FLEET_PLAN_REBASE_H
#define SYNC_FLEET_PLAN_REBASE_H

#include "sync/fleet/helm/hook_log.h"
#include "sync/fleet/records/trail.h"
#include "sync/fleet/store.h"

/* A hook that the hub has released since the last release that it shares with the site. */
struct rebase_run {
	const struct revision_object *hook;
	int64_t sequence;
	const struct fleet_revision *revision; /* in which it ran */
	bool is_due; /* The site has yet to run it.  Otherwise the site is past it. */
};

struct rebase {
	struct workspace *work;
	const struct receipt *receipt;
	struct trail trail;
	int64_t shared; /* the last release that the site shares with the hub */
	/* The site's objects are those of that release, or of a run that is already matched. */
	bool has_earlier_content;
	bool skips_hooks;
	bool may_await_last; /* The Job with which the trail ends may not have succeeded. */

	const struct fleet_revision *onto;
	int64_t sequence;	 /* of `onto` */
	struct rebase_run *runs; /* up to that release, the oldest first */
	size_t run_count, run_capacity;
	const struct kv *twins; /* one for each object of `onto` */
	/* The site's revision if the hub knows it, or else that of the shared release. */
	const struct fleet_revision *former;
};

/* Whether the site's last delivery had the objects of the revision, apart from hooks. */
bool rebase_has_content(const struct rebase *rebase, const struct fleet_revision *revision);
/* Whether the runs include the last hook that the site has started with that content. */
bool rebase_repeats_last_hook(const struct rebase *rebase);
/* The hook with which the trail ends, if a lost release has started it; or NULL. */
const struct trail_step *rebase_last_hook(const struct rebase *rebase);
/* Whether the site has had the content of the release, and was rolled back from it. */
bool rebase_was_rejected(const struct rebase *rebase);
/* Whether the twin has another version of a hook such as a Secret with a generated password. */
bool rebase_changes_hook_object(const struct rebase *rebase);

/* These need the twins.  The first sets `is_due` for the others, and updates the trail. */
void rebase_match_runs(struct rebase *rebase);
/* What the site has.  The objects are not sorted, so the result is fit for revision_encode(). */
struct fleet_revision rebase_base(const struct rebase *rebase);
/* The Jobs of the base whose success the hub has yet to see. */
struct job_list rebase_awaited(const struct rebase *rebase, const struct fleet_revision *base);

#endif
