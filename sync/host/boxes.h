/* SPDX-License-Identifier: Apache-2.0 */
/* boxes.h - which box is a site, where several have its certificate: what engines ask their host of
 * it, over the files of sync/enrol/box.h.
 *
 * At the hub: who comes in the name of a site, whether it is the box that had the site's place, and
 * what the others are told.  At a site: whether it is one of those others.  It goes on to serve its
 * clients, and asks the hub again from time to time (box_is_out()).
 *
 * Part of a sync_site, and in its thread. */
#ifndef SYNC_HOST_BOXES_H
#define SYNC_HOST_BOXES_H

#include "sync/core/engine/engine.h"
#include "sync/link/link.h"

struct sync_site;

struct boxes {
	const char *data_dir; /* the owner's */
	/* A site's. */
	uint64_t run;
	uint64_t run_before;
	bool is_noted;	/* that a hub has heard of this run */
	bool is_let_in; /* ... and is linked to it */
	/* A hub's: the last box that was kept out. */
	char name[LINK_NAME_BYTES_MAX + 1];
	char address[LINK_ADDRESS_BYTES];
	int64_t out_ms; /* wall; 0: none */
};

/* run: that of a site which is in two boxes in turns, the same in both; 0: a new one. */
void boxes_init(struct boxes *boxes, const char *data_dir, bool is_hub, uint64_t run);
/* Adds its part to the host of the site's engine, whose context is the site. */
void boxes_host(struct boxes *boxes, struct engine_host *host);
/* A hub is linked to this site: what runs after it will say so. */
void boxes_note(struct boxes *boxes);
/* A hub's: whether another box with the certificate of a site was kept out lately. */
bool boxes_has_other(const struct boxes *boxes);

#endif
