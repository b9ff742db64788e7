/* SPDX-License-Identifier: Apache-2.0 */
/* registry.h - where the apiserver of a site has its objects, which nobody tells us: below
 * /registry/, or below what its --etcd-prefix says (k0s, Kamaji).
 *
 * An apiserver keeps keys that it alone writes and that never come from elsewhere, as its leases;
 * where those are, it is.  Found once, its prefix stays: the engine that has those keys (space.h)
 * has records of its own, and their names say it.  One that begins while kedge runs is noticed
 * within a second, and the engine is made anew.
 *
 * A rule file that says `registry:` decides itself.  On the loop, and before it runs. */
#ifndef SYNC_HOST_REGISTRY_H
#define SYNC_HOST_REGISTRY_H

#include "shim/base/bytes.h"

struct daemon_site;
struct sync_daemon;
struct sync_site_config;

#define REGISTRY_BYTES 64
#define REGISTRY_NESTED_BYTES 200

struct registry {
	char prefix[REGISTRY_BYTES];	    /* "/k0s"; "": the usual one */
	bool is_sure;			    /* the apiserver was seen there */
	int64_t head;			    /* of the last look */
	int64_t search_ms;		    /* of the next search for a prefix with several parts */
	char nested[REGISTRY_NESTED_BYTES]; /* what the last search found; or "" */
	char why[512];			    /* why no object is replicated; or "" */
	char remedy[512];		    /* "" unless an apiserver is affected */

	char replicated[REGISTRY_NESTED_BYTES]; /* the prefix that replicates, with its slash */
	char moved_to[REGISTRY_NESTED_BYTES];	/* another one with a running apiserver; or "" */
	int64_t move_ms, move_head;		/* of the next and of the last check for that */
};

/* A site's, before its engine is made. */
void registry_choose(struct sync_daemon *daemon, struct daemon_site *site,
		     struct sync_site_config *config);
void registry_tick(struct sync_daemon *daemon);
/* What stands in the store between the site's space and an object, which begins there. */
struct bytes registry_below(const struct daemon_site *site);

#endif
