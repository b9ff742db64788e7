/* SPDX-License-Identifier: Apache-2.0 */
/* bundle_merge.h - adds the unconfirmed changes of a former leader to the identity bundle of the
 * current leader (bundle_base.h).
 *
 *   the list of sites        is merged site by site (list_merge.h)
 *   the CA                   of the member whose rotation is further wins
 *   the site's certificate   that was issued later wins
 *   a pause                  is taken from the member that has changed it
 *
 * The leader wins ties and all other files.  It also wins if one of these files is corrupt, or if
 * the bundles belong to different hubs or sites.
 * No side effects.  Errors: NOMEM. */
#ifndef SYNC_ENROL_BUNDLE_MERGE_H
#define SYNC_ENROL_BUNDLE_MERGE_H

#include "sync/enrol/identity_bundle.h"

struct bundle_sides {
	struct bytes base, ours, leaders;
};

/* What an operator must check, because both members have changed it. */
struct bundle_conflicts {
	struct bytes ca; /* the new CA that has lost, inside one of the bundles; or empty */
	bool has_sites;
};

enum err bundle_merge(const struct bundle_sides *sides, struct buffer *merged,
		      struct bundle_conflicts *ret_conflicts);

#endif
