/* SPDX-License-Identifier: Apache-2.0 */
/* image_nodes.h - judges whether the nodes of a site have the images of a holder.
 *
 * The status of a DaemonSet names no node, lags behind a node that returns, and may count a dead
 * one.  It therefore decides only if the twin lacks the Nodes or the Pods.  Pure. */
#ifndef SYNC_FLEET_IMAGES_IMAGE_NODES_H
#define SYNC_FLEET_IMAGES_IMAGE_NODES_H

#include "sync/fleet/edit/stored.h"

/* From the best to the worst. */
enum image_progress {
	IMAGES_HELD,
	IMAGES_HELD_BY_READY_NODES, /* A node for which the site does not wait lacks them. */
	IMAGES_AWAITED,
	IMAGES_FAILING,
	IMAGES_NO_SPACE, /* No download may begin. */
};

struct image_verdict {
	enum image_progress progress;
	char message[FLEET_MESSAGE_BYTES]; /* about the first of the worst findings */
};

struct holder_facts {
	const json_t *wanted; /* the holder as it was built */
	const json_t *stored; /* in the twin, or NULL */
	const json_t *pods;   /* an array of the holder's Pods */
	const json_t *nodes;  /* an array of the site's Nodes */
	bool is_rollback; /* The running revision may be what has filled or stopped the nodes. */
};

/* Makes the verdict worse if this holder is in a worse state. */
void image_nodes_judge(const struct holder_facts *facts, struct image_verdict *verdict);
/* Returns whether this makes the verdict worse.  The caller then sets the message. */
bool image_verdict_worsens(struct image_verdict *verdict, enum image_progress progress);

#endif
