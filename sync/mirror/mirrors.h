/* SPDX-License-Identifier: Apache-2.0 */
/* mirrors.h - all mirrors of a hub: the threads that turn them, each with its own connection to the
 * etcd, and the one watch that tells them what apiservers write.
 *
 * Ownership: mirrors_open() .. mirrors_close(), when every mirror was let go of.
 * Threads: the functions may be called from any; callbacks come from the hub's threads.  Never wait
 * inside one for another. */
#ifndef SYNC_MIRROR_MIRRORS_H
#define SYNC_MIRROR_MIRRORS_H

#include "sync/mirror/mirror.h"

struct mirrors;

struct mirrors_config {
	const struct etcd_access *access; /* like the next two borrowed */
	const char *leader;
	const char *folder;
};

/* Waits for nobody: no site is taken before the etcd answers. */
enum err mirrors_open(const struct mirrors_config *config, struct mirrors **ret_mirrors,
		      char problem[STORE_PROBLEM_BYTES]);
void mirrors_close(struct mirrors *mirrors);

const struct mirrors_config *mirrors_config(const struct mirrors *mirrors);

struct mirrors_site {
	const char *site; /* borrowed until it is let go of */
	struct store_stamp stamp;
	void (*on_taken)(void *context, struct mirror *mirror, const char *problem);
	void (*on_head)(void *context);
	void (*on_lost)(void *context); /* once; mirror_failure() says why */
	void *context;
};

/* Takes a site; on_taken() gets its mirror, or NULL and why not. */
enum err mirrors_take(struct mirrors *mirrors, const struct mirrors_site *site);
/* Another hub says that it has the site.  The etcd is asked, and on_lost() tells if that is so:
 * else only the next write or audit would. */
void mirrors_claimed(struct mirrors *mirrors, const char *site);
/* It is turned no more, and what waits there is answered. */
void mirrors_rest(struct mirrors *mirrors, const char *site);
/* When nobody uses its store any more. */
void mirrors_leave(struct mirrors *mirrors, const char *site);
/* While rules change that turns read: waits for those under way. */
void mirrors_hold(struct mirrors *mirrors);
void mirrors_go_on(struct mirrors *mirrors);

#endif
