/* SPDX-License-Identifier: Apache-2.0 */
/* hook_steps.h - the intermediate revisions in which a site runs the hooks that it has missed.
 *
 * Ownership: a result is in the workspace and points into its inputs.  Its objects are not sorted,
 * so it is fit only for revision_encode().  Pure. */
#ifndef SYNC_FLEET_HELM_HOOK_STEPS_H
#define SYNC_FLEET_HELM_HOOK_STEPS_H

#include "sync/fleet/helm/hook_log.h"

struct hook_step {
	const struct hook_run *run;
	const struct fleet_revision *logged; /* in which the hook ran */
	const struct fleet_revision *base;   /* that the site has */
	const struct fleet_revision *target; /* to which the site is on its way */
};

/* The run that a new site needs next, out of the sources that it has yet to run; or NULL. */
const struct hook_run *hook_steps_next_install(const struct hook_log *log,
					       const struct job_list *sources);
/* The hook and the target, without the Helm releases that still have a pre-install hook to run. */
struct fleet_revision hook_steps_install(struct workspace *work, const struct hook_step *step,
					 const struct hook_log *log,
					 const struct job_list *sources);

/* Whether a returning site needs the run.  A site that missed an uninstall and the next install
 * keeps the Helm release, and runs the hooks of neither. */
bool hook_steps_is_needed(const struct hook_step *step);
/* The logged revision, and the site's objects that the target has again. */
struct fleet_revision hook_steps_replay(struct workspace *work, const struct hook_step *step);
/* The site's objects, and the hooks of the logged revision. */
struct fleet_revision hook_steps_on_base(struct workspace *work, const struct hook_step *step);

/* Whether the two revisions are equal apart from their hooks. */
bool hook_steps_differ_only_in_hooks(const struct fleet_revision *a,
				     const struct fleet_revision *b);
/* A step without the Jobs and Pods of hooks that it adds to `base`. */
struct fleet_revision hook_steps_without_runs(struct workspace *work,
					      const struct fleet_revision *step,
					      const struct fleet_revision *base);

#endif
