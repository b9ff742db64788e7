/* SPDX-License-Identifier: Apache-2.0 */
/* list_merge.h - the three-way merge of two lists of sites.  Internal to sync/enrol.
 *
 * A site that only one side changed since the last agreement is taken from that side.  If both
 * changed it, an operator's decision (a token, a removal) wins over an action of the site (a join,
 * a renewal), and the later of two decisions wins.  Without an agreement, these rules apply to
 * every difference.
 *
 * A removal is never undone for the token that it revoked.
 *
 * No side effects.  Errors: NOMEM. */
#ifndef SYNC_ENROL_LIST_MERGE_H
#define SYNC_ENROL_LIST_MERGE_H

#include "sync/enrol/list.h"

struct list_sides {
	const struct site_list *agreed; /* empty if the lists never agreed */
	const struct site_list *ours;
	const struct site_list *theirs; /* the shared list, which wins a tie */
	/* The agreed list from before `theirs` was restored, or NULL. */
	const struct site_list *lost;
};

/* Returns when an operator last created a token for the site, or removed the site. */
int64_t list_decided_s(const struct enrol_site *site);

/* `merged` must be initialized and empty. */
enum err list_merge(const struct list_sides *sides, struct site_list *merged,
		    char problem[ENROL_PROBLEM_BYTES]);

#endif
