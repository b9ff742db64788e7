/* SPDX-License-Identifier: Apache-2.0 */
/* keeper.h - what the hubs over one etcd have in common beside their sites (hosted.h):
 *
 *   /sites.hub/list       the list of sites, as DATA_DIR/sync/sites.txt has it at each hub
 *                         (list_value.h)
 *   /sites.hub/epoch      changes when the etcd was restored (restore_watch.h)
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
#include "sync/daemon/restore_watch.h"
#include "sync/daemon/strays.h"
#include "sync/enrol/hub.h"
#include "sync/etcd/health.h"
#include "sync/mirror/mirrors.h"

#define KEEPER_LIVE "/sites.hub/live/"

struct keeper;

/* Borrows both; the leader is this hub's word, as heads have it. */
enum err keeper_open(const struct mirrors_config *config, struct enrol_hub *hub,
		     struct keeper **ret_keeper, char problem[STORE_PROBLEM_BYTES]);
void keeper_close(struct keeper *keeper);

/* A site that no living hub has; each is told once a look.  false: there is none (more). */
bool keeper_orphan(struct keeper *keeper, char ret_name[ENROL_NAME_BYTES_MAX + 1]);

struct keeper_view {
	char problem[STORE_PROBLEM_BYTES]; /* "": none */
	struct etcd_health health;	   /* as it was heard last */
	int64_t silent_ms;		   /* since all went well */
	bool has_begun;			   /* it has said once that sites may be taken */
	/* The etcd is silent for so long that sites do better elsewhere, or is not for this hub. */
	bool is_cut;
	char stray[STRAY_BYTES]; /* a key that is no site's (strays.h); "": none */
	struct restore_state restore;
};

struct keeper_view keeper_look(struct keeper *keeper); /* all zero for NULL */

/* Shares the list of sites, then calls fn, which may use the watch and its client.  It waits for
 * the etcd, so the loop must not call it. */
typedef enum err keeper_call_fn(void *context, struct restore_watch *watch, char *problem);
enum err keeper_call(struct keeper *keeper, keeper_call_fn *fn, void *context,
		     char problem[STORE_PROBLEM_BYTES]);

/* What the others are to hear; copied. */
void keeper_say(struct keeper *keeper, struct bytes text);
/* Appends what they said, of each its name and its text (wire_put_bytes()). */
bool keeper_others(struct keeper *keeper, struct buffer *out);

#endif
