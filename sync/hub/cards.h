/* SPDX-License-Identifier: Apache-2.0 */
/* cards.h - the Site objects of a hub (sync/kube/site_card.h), kept up to date.
 *
 * Each site has one in two places: in its twin, for whoever steers that cluster,
 * and in the hub's own registry, where an apiserver shows all sites.  Both places get the
 * definition first, once a start.
 *
 * A hub on an etcd writes only to its own registry, and also for the sites that it does not serve
 * (reported_site.h).
 *
 * Writes are bounded: one at a time; of one object one in CARD_PAUSE_MS where its state changed, in
 * CARD_FIGURES_MS where only figures did, in CARD_REFRESH_MS where only time went by.
 *
 * Threads: the loop's. */
#ifndef SYNC_HUB_CARDS_H
#define SYNC_HUB_CARDS_H

#include "sync/enrol/name.h"
#include "sync/host/object_write.h"
#include "sync/kube/site_card.h"

#include <jansson.h>

#define CARD_KEY_BYTES (2 * SPACE_BYTES_MAX + RULES_TEXT_BYTES_MAX)
#define CARDS_LIST_BYTES_MAX (4 * MIB) /* a full list of sites with the longest names has 1 MiB */

struct sync_hub;

struct cards {
	struct object_write write;
	struct object_write rules_write; /* see sync/hub/etcd/published_rules.h */
	const struct rules *published_rules;
	bool is_amid; /* a round goes on at the site of `name` */
	/* What is written now.  The site may be gone when it is done. */
	char name[ENROL_NAME_BYTES_MAX + 1];
	char namespaces[COVER_BYTES_MAX + 1];
	char key[CARD_KEY_BYTES];
	struct site_card card;
	int place;
	bool is_definition;
	bool is_defined; /* in the hub's own registry */
	struct kube_birth birth;
	bool is_reported; /* this hub does not serve the site */
	json_t *removed;  /* names of sites in an etcd whose objects do not say so yet; or NULL */
};

void cards_tick(struct sync_hub *hub);
/* Each tick does this.  Call it at the start too, because sites can send data before the first. */
void cards_publish_rules(struct sync_hub *hub);
/* Appends, as the repeated protobuf field 2, the name of each site whose object in the hub's
 * registry this process has written, unless the last write failed. */
void cards_list_current(struct sync_hub *hub, struct buffer *names);
/* At a hub on an etcd, where a removed site has no engine that could report the removal. */
void cards_note_removal(struct sync_hub *hub, const char *name);
void cards_fini(struct cards *cards);

#endif
