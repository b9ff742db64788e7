/* SPDX-License-Identifier: Apache-2.0 */
/* bundle_base.h - the last identity bundle that both members of a pair are known to have had.
 *
 * A member keeps this base in sync/pair-base from when it begins to lead, until it follows a leader
 * that has all of its changes.  Without a base, a member has no changes of its own, so the damage
 * or edits on a follower's disk never reach the leader.  The file is a bundle without the files
 * box.*, which change often and are not merged.
 *
 * Threads: any, but only the pair's saves and merges.  Errors: in problem[]. */
#ifndef SYNC_ENROL_BUNDLE_BASE_H
#define SYNC_ENROL_BUNDLE_BASE_H

#include "sync/enrol/identity_bundle.h"

bool bundle_base_may_exist(const char *data_dir);
/* An empty bundle removes the base. */
enum err bundle_base_save(const char *data_dir, struct bytes bundle,
			  char problem[ENROL_PROBLEM_BYTES]);
/* OK if the other member has confirmed all changes, and AGAIN if it has not. */
enum err bundle_base_check(const char *data_dir);
/* Whether the other member, which is able to confirm files, has not confirmed this one. */
bool bundle_base_lacks(const char *data_dir, const char *name);
/* Appends the leader's bundle, with the changes of this member since its base. */
enum err bundle_base_merge(const char *data_dir, struct bytes ours, struct bytes leaders,
			   struct buffer *merged, char problem[ENROL_PROBLEM_BYTES]);

#endif
