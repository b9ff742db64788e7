/* SPDX-License-Identifier: Apache-2.0 */
/* site.h - collects the facts for the upgrade agent, and publishes its report.
 *
 * Ownership: zero the view, and end with upgrade_view_fini().
 * Threads: the caller must be the only one, and ignores SIGPIPE. */
#ifndef DEPLOY_MACHINE_UPGRADE_SITE_H
#define DEPLOY_MACHINE_UPGRADE_SITE_H

#include "deploy/machine/doctor/kube_api.h"
#include "deploy/machine/upgrade/judge.h"

struct upgrade_view {
	struct kube_api api;
	json_t *object;			 /* the Upgrade, or NULL */
	json_t *published;		 /* this member's report in the datastore, or NULL */
	char holder[UPGRADE_WORD_BYTES]; /* of the claim */
	int64_t database_bytes;
};

/* Changes nothing, unless `tries_write` is set. */
void upgrade_observe(struct upgrade_view *view, bool tries_write, struct upgrade_facts *ret_facts);
/* Writes only what has changed.  Returns true if the peer can read the report. */
bool upgrade_publish(struct upgrade_view *view, const struct upgrade_facts *facts,
		     const struct upgrade_report *report);
bool upgrade_claim(const struct upgrade_facts *facts);
void upgrade_view_fini(struct upgrade_view *view);

#endif
