/* SPDX-License-Identifier: Apache-2.0 */
/* identity_bundle.h - the files that give a data directory its identity as a site or hub.  One
 * member of a pair sends them to the other, so that both have the same identity.
 *
 * A bundle has the keys and certificates, the list of sites, and the pauses.  It consists of the
 * name and contents of each such file in DATA_DIR/sync/, ordered by name.  Files that concern only
 * one machine are left out.
 *
 * Ownership: the caller's buffer, until identity_bundle_fini().  Threads: any.
 * Errors: described in problem[]. */
#ifndef SYNC_ENROL_IDENTITY_BUNDLE_H
#define SYNC_ENROL_IDENTITY_BUNDLE_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"
#include "sync/core/wire.h"
#include "sync/enrol/name.h"

/* Fits the list of 10,000 sites, and the records of their machines. */
#define IDENTITY_BUNDLE_BYTES_MAX (64 * 1024 * 1024)
#define BUNDLE_NAME_BYTES_MAX 255

bool identity_bundle_put(struct buffer *bundle, const char *name, struct bytes contents);
bool identity_bundle_next(struct wire *wire, char name[BUNDLE_NAME_BYTES_MAX + 1],
			  struct bytes *ret_contents);
bool identity_bundle_find(struct bytes bundle, const char *wanted, struct bytes *ret_contents);
enum err identity_bundle_check(struct bytes bundle, char problem[ENROL_PROBLEM_BYTES]);

/* Appends the bundle, which is empty if the data directory does not use sync. */
enum err identity_bundle_gather(const char *data_dir, struct buffer *bundle,
				char problem[ENROL_PROBLEM_BYTES]);
/* Replaces the directory's identity files with those of the bundle.  AGAIN: `expected` is not
 * NULL, and differs from the current files.
 * ret_is_another: the site's identity changed, so a running server must restart. */
enum err identity_bundle_take(const char *data_dir, struct bytes bundle,
			      const struct bytes *expected, bool *ret_is_another,
			      char problem[ENROL_PROBLEM_BYTES]);

/* Whether both bundles have this file with the same contents, or both lack it. */
bool identity_bundle_same_file(struct bytes a, struct bytes b, const char *name);
/* Records whether this member follows.  A follower's changes to the list of sites would be lost. */
void identity_bundle_follow(const char *data_dir, bool follows);
bool identity_bundle_is_following(const char *data_dir);
/* Fails at a follower, with a message for the user of a command. */
enum err identity_bundle_check_leads(const char *data_dir, char problem[ENROL_PROBLEM_BYTES]);
void identity_bundle_fini(struct buffer *bundle); /* also erases the keys */

#endif
