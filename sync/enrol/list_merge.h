/* SPDX-License-Identifier: Apache-2.0 */
/* list_merge.h - what two lists of sites come to.  Internal to sync/enrol.
 *
 * What changed on one side alone since they agreed is taken from there.  Of a site that both
 * changed, what a person decided (a token, a removal) counts more than what its box did (a join, a
 * renewal), and of two decisions the later.  So it is for all that differs where they never agreed.
 *
 * A removal is never undone for the token that it was about.
 *
 * Pure.  Errors: NOMEM. */
#ifndef SYNC_ENROL_LIST_MERGE_H
#define SYNC_ENROL_LIST_MERGE_H

#include "sync/enrol/list.h"

struct list_sides {
	const struct site_list *agreed; /* empty: they never did */
	const struct site_list *ours;
	const struct site_list *theirs; /* which all hubs see: it wins a tie */
	const struct site_list *lost; /* what they agreed on before theirs was restored; or NULL */
};

/* When a person last made a token for the site, or removed it. */
int64_t list_decided_s(const struct enrol_site *site);

/* merged is initialised and empty. */
enum err list_merge(const struct list_sides *sides, struct site_list *merged,
		    char problem[ENROL_PROBLEM_BYTES]);

#endif
