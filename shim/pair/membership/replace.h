/* SPDX-License-Identifier: Apache-2.0 */
/* replace.h - invites a new member in place of one that is lost. The pair's thread only. */
#ifndef SHIM_PAIR_MEMBERSHIP_REPLACE_H
#define SHIM_PAIR_MEMBERSHIP_REPLACE_H

#include "shim/pair/membership/reconfigure.h"

/* Appends the token for the new member, and restarts this one soon after. addresses: where this
 * member listens from now on; NULL or empty: unchanged. Returns NULL, or why it was refused. */
const char *replace_member(struct reconfigure *change, const struct addresses *addresses,
			   enum pair_policy policy, struct buffer *token);
/* Returns NULL, or why replace_member() would be refused. It does not open the addresses. */
const char *replace_check(struct reconfigure *change, const struct addresses *addresses);

#endif
