/* SPDX-License-Identifier: Apache-2.0 */
/* trail.h - what a site has been through, in terms that outlast the hub's revisions.
 *
 * The trail is an annotation of the receipt.  It lists the contents that the site had and the Jobs
 * that it started, by hashes that are the same when the manifests are applied again.  Only a
 * recovery needs it, so the controller does not keep it in memory.  Pure. */
#ifndef SYNC_FLEET_RECORDS_TRAIL_H
#define SYNC_FLEET_RECORDS_TRAIL_H

#include "sync/fleet/records/receipt.h"

#define TRAIL_MAX 16 /* Each step adds 24 bytes to the receipt. */

/* The letters are stored. */
enum trail_kind {
	TRAIL_CONTENT = 'c',
	TRAIL_NEW_CONTENT = 'n',  /* It has added a Helm release. */
	TRAIL_GOOD_CONTENT = 'g', /* The site was healthy when it got the next one. */
	TRAIL_HOOK = 'h',
	TRAIL_JOB = 'j',
	/* The site has long had a Helm release that a restored hub has installed again.  The hash
	 * is the identity of one of its objects. */
	TRAIL_REINSTALLED = 'r',
};

struct trail_step {
	enum trail_kind kind;
	uint32_t hash;
	int64_t sequence;
};

struct trail {
	struct trail_step steps[TRAIL_MAX]; /* the oldest first */
	size_t count;
};

/* The trail of a stored receipt.  It is empty if release 0.5.0 has made the last delivery. */
struct trail trail_read(struct workspace *work, struct bytes stored, const struct receipt *receipt);
/* Returns the stored receipt with the trail, which is valid once `receipt` is written into it. */
struct bytes trail_write(struct workspace *work, const struct trail *trail, struct bytes stored,
			 const struct receipt *receipt);

/* The newest content among the first `count` steps, or NULL. */
const struct trail_step *trail_content(const struct trail *trail, size_t count);
bool trail_has(const struct trail *trail, enum trail_kind kind, uint32_t hash);

/* A full trail loses its oldest step, but never its newest content. */
void trail_add(struct trail *trail, struct trail_step step);
/* Does nothing if the site has this content already. */
void trail_add_content(struct trail *trail, struct trail_step step, bool was_healthy);
/* Removes the newest step with this hash. */
void trail_remove(struct trail *trail, uint32_t hash);

#endif
