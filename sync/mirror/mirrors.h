/* SPDX-License-Identifier: Apache-2.0 */
/* mirrors.h - all mirrors of a hub, the worker threads that run them, and the single watch that
 * passes them the writes of apiservers.  Each worker has its own connection to etcd.
 *
 * Ownership: mirrors_open() .. mirrors_close().  Release every mirror before closing.
 * Threads: any thread may call the functions.  Callbacks run on the workers, and a callback must
 * never wait for another callback. */
#ifndef SYNC_MIRROR_MIRRORS_H
#define SYNC_MIRROR_MIRRORS_H

#include "sync/mirror/mirror.h"

struct mirrors;

struct mirrors_config {
	const struct etcd_access *access; /* all fields are borrowed */
	const char *leader;
	const char *folder;
	struct value_sizes *sizes; /* counts the values of all mirrors */
};

/* Does not wait for etcd.  No site is acquired until etcd answers. */
enum err mirrors_open(const struct mirrors_config *config, struct mirrors **ret_mirrors,
		      char problem[STORE_PROBLEM_BYTES]);
void mirrors_close(struct mirrors *mirrors);

const struct mirrors_config *mirrors_config(const struct mirrors *mirrors);

struct mirrors_site {
	const char *site; /* borrowed until mirrors_release() */
	struct store_stamp stamp;
	void (*on_acquired)(void *context, struct mirror *mirror, const char *problem);
	void (*on_head)(void *context);
	void (*on_lost)(void *context); /* called once; mirror_failure() gives the reason */
	void *context;
};

/* Starts to acquire a site.  on_acquired() receives the mirror, or NULL and the reason. */
enum err mirrors_acquire(struct mirrors *mirrors, const struct mirrors_site *site);
/* Call when another hub reports that it serves the site.  The mirror checks etcd, and on_lost() is
 * called if the report is true.  Otherwise only the next write or audit would notice. */
void mirrors_claimed(struct mirrors *mirrors, const char *site);
/* Stops running the site's mirror, and completes its waiting ops. */
void mirrors_stop_site(struct mirrors *mirrors, const char *site);
/* Frees the site's mirror.  Call when nothing uses its store any more. */
void mirrors_release(struct mirrors *mirrors, const char *site);
/* Waits for the runs in progress and starts no new ones, so that the rules can be replaced. */
void mirrors_suspend(struct mirrors *mirrors);
void mirrors_resume(struct mirrors *mirrors);

#endif
