/* SPDX-License-Identifier: Apache-2.0 */
/* restore_hold.h - the hold that keeps the releases of a restored hub from the sites.  Pure. */
#ifndef SYNC_FLEET_RESTORE_HOLD_H
#define SYNC_FLEET_RESTORE_HOLD_H

#include "api/op.h"
#include "shim/base/buffer.h"
#include "shim/base/err.h"

enum { HOLD_ROLLOUTS, HOLD_PLACEMENTS, HOLD_RANGES };

extern const struct range_op restore_hold_ranges[HOLD_RANGES];

/* Appends the rollout record with the hold of `kedge fleet recover --hold`.  Appends nothing if the
 * record has no release, or has the hold already. */
enum err restore_hold_rollout(struct bytes record, struct buffer *ret_record);
/* Counts the Placements that are on hold, in the results of restore_hold_ranges. */
int64_t restore_hold_count(const struct range_result results[HOLD_RANGES]);

#endif
