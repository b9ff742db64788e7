/* SPDX-License-Identifier: Apache-2.0 */
/* versions.h - the versions of kedge's packages, and the path from one to another.  Pure. */
#ifndef DEPLOY_MACHINE_UPGRADE_VERSIONS_H
#define DEPLOY_MACHINE_UPGRADE_VERSIONS_H

#include <stdbool.h>
#include <stdint.h>

#define PACKAGE_VERSION_BYTES 64

/* Returns a number that orders releases, or 0 unless the text is X.Y.Z.  A suffix of a Debian
 * package, such as "-1", is allowed and ignored. */
int64_t release_rank(const char *version);
/* Whether the text is X.Y.Z without a suffix. */
bool release_is_plain(const char *version);
/* Selects the next package on the way to `target` from the output of `apt-cache madison`.  It never
 * skips a minor version.  Returns false if the repository lacks a release on that way. */
bool release_next(const char *installed, const char *target, const char *listing,
		  char ret_version[PACKAGE_VERSION_BYTES]);

#endif
