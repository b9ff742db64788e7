/* SPDX-License-Identifier: Apache-2.0 */
/* keeper.h - what the hubs over one etcd have in common beside their sites (hosted.h):
 *
 *   /sites.hub/list       the list of sites, as DATA_DIR/sync/sites.txt has it at each hub
 *                         (list_value.h)
 *   /sites.hub/live/HUB   hangs on a lease: this hub lives, and has these sites (others.h)
 *
 * A thread of its own looks each second, and goes on whatever the etcd says.  A site whose head
 * names a hub that is gone is told to the daemon, which takes it.  A join is confirmed when the
 * list in the etcd has it: who answers it waits for that (enrol_hub_keep_in()).
 *
 * Ownership: keeper_open() .. keeper_close().  Threads: any. */
#ifndef SYNC_DAEMON_KEEPER_H
#define SYNC_DAEMON_KEEPER_H

#include "sync/daemon/others.h"
#include "sync/daemon/strays.h"
#include "sync/enrol/hub.h"
#include "sync/etcd/health.h"

#define KEEPER_LIVE "/sites.hub/live/"

struct keeper;

struct keeper_config {
	const struct etcd_access *access; /* like the next two borrowed */
	const char *leader;		  /* this hub's word, as heads have it */
	struct enrol_hub *hub;
};

enum err keeper_open(const struct keeper_config *config, struct keeper **ret_keeper,
		     char problem[STORE_PROBLEM_BYTES]);
void keeper_close(struct keeper *keeper);

/* A site that no living hub has; each is told once a look.  false: there is none (more). */
bool keeper_orphan(struct keeper *keeper, char ret_name[ENROL_NAME_BYTES_MAX + 1]);
/* The etcd has not answered for so long that sites do better elsewhere, or is none for this hub. */
bool keeper_is_cut(struct keeper *keeper);
/* Whether it ever said that sites may be taken. */
bool keeper_has_begun(struct keeper *keeper);

struct keeper_view {
	char problem[STORE_PROBLEM_BYTES]; /* "": none */
	struct etcd_health health;	   /* as it was heard last */
	int64_t silent_ms;		   /* since all went well */
	char stray[STRAY_BYTES];	   /* a key that is no site's (strays.h); "": none */
};

void keeper_look(struct keeper *keeper, struct keeper_view *ret_view);

const char *keeper_name(const struct keeper *keeper); /* this hub's */
/* What the others are to hear; copied. */
void keeper_say(struct keeper *keeper, struct bytes text);
/* Appends what they said, of each its name and its text (wire_put_bytes()). */
bool keeper_others(struct keeper *keeper, struct buffer *out);

#endif
