/* SPDX-License-Identifier: Apache-2.0 */
/* pair_role.h - the daemon in a member of an HA pair.  Only the leader runs engines and links.
 *
 *   WAITS     There are no links.  An existing engine stays, because this member may lead again.
 *   LEADS     An engine is created if there is none.  Then the pair learns that clients may write.
 *   FOLLOWS   The engine stops, because its state no longer matches the store.  A hub has many
 *             engines, and restarts its process instead.
 *
 * The watermark tells the next engine whose history the store has.  After FOLLOWS it says that the
 * other member ran the site, so the identity is kept.  After sync_daemon_doubt() the watermark is
 * removed, so the next engine takes a new identity.  The old engines stop as for FOLLOWS, and
 * cannot write a watermark or a record until then.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HOST_PAIR_ROLE_H
#define SYNC_HOST_PAIR_ROLE_H

#include "sync/host/daemon.h"

#include <stdatomic.h>

#define PAIR_DUTY_ELSEWHERE "this member is not the leader of its HA pair; only the leader syncs"

struct pair_duty {
	struct sync_pair pair; /* number is 0 if this server is not in a pair */
	atomic_int part;
	atomic_bool is_hub_open; /* `part` changes before the loop has opened the hub */
	struct loop_task look;
	struct loop_timer again;
	struct loop_timer listen; /* runs while the hub cannot open its port */
	uint64_t turn;		  /* the loop's copy of next_turn */
	bool is_handed_over;	  /* the hub's new engines continue the other member's identities */

	/* Guarded by the daemon's lock. */
	uint64_t next_turn;
	bool has_followed; /* since the last role change was handled; the engines must stop first */
	bool has_doubt;	   /* likewise, after sync_daemon_doubt() */
	bool must_restart; /* a hub has outdated engines, and does not lead in this process */
	bool owes_ready;
	bool is_posted;
	bool has_led;
};

/* Whether the daemon opens nothing until this member leads.  This is so for a hub, whose list of
 * sites may be outdated until then. */
bool pair_duty_defers_open(const struct sync_daemon *daemon);
/* Call when the identities of all engines are established. */
void pair_duty_ready(struct sync_daemon *daemon);
/* Removes all watermark files, so that each engine next begins a new incarnation. */
enum err pair_duty_forget_watermarks(const char *data_dir);

#endif
