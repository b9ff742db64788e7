/* SPDX-License-Identifier: Apache-2.0 */
/* bundle_base.h - the last identity bundle that both members of a pair are known to have had.
 *
 * A member keeps this base in sync/pair-base from when it begins to lead, until it follows a leader
 * that has all of its changes.  Without a base, a member has no changes of its own, so the damage
 * or edits on a follower's disk never reach the leader.  The file is a bundle without the files
 * box.*, which change often and are not merged.
 *
 * Threads: the pair's, except for bundle_base_is_current().  Errors: in problem[]. */
#ifndef SYNC_ENROL_BUNDLE_BASE_H
#define SYNC_ENROL_BUNDLE_BASE_H

#include "sync/enrol/identity_bundle.h"

bool bundle_base_may_exist(const char *data_dir);
/* An empty bundle removes the base. */
enum err bundle_base_save(const char *data_dir, struct bytes bundle,
			  char problem[ENROL_PROBLEM_BYTES]);
/* Whether the other member has confirmed all changes. */
bool bundle_base_is_current(const char *data_dir);
/* Appends the leader's bundle, with the changes of this member since its base. */
enum err bundle_base_merge(const char *data_dir, struct bytes ours, struct bytes leaders,
			   struct buffer *merged, char problem[ENROL_PROBLEM_BYTES]);

#endif
