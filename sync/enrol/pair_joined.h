/* SPDX-License-Identifier: Apache-2.0 */
/* pair_joined.h - protects the result of `kedge join` until both members of a pair have it.
 *
 * A follower normally takes its leader's identity.  After `kedge join`, that would erase the only
 * copy of a key whose token is spent.  While the empty file sync/pair-joined exists, the member
 * therefore offers its identity to the leader instead.
 *
 * Threads: any. */
#ifndef SYNC_ENROL_PAIR_JOINED_H
#define SYNC_ENROL_PAIR_JOINED_H

#include "sync/enrol/identity_bundle.h"

enum err pair_joined_mark(const char *data_dir, char problem[ENROL_PROBLEM_BYTES]);
bool pair_joined_is_marked(const char *data_dir);
/* After a failure, the mark remains until the next exchange. */
void pair_joined_clear(const char *data_dir);
/* Whether the bundle of a marked member must replace that of its leader.  It never replaces a hub,
 * or a certificate that was issued later.  A leader that is also marked wins a tie. */
bool pair_joined_wins(struct bytes ours, struct bytes leaders, bool is_leader_marked);

#endif
