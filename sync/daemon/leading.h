/* SPDX-License-Identifier: Apache-2.0 */
/* leading.h - a daemon in a box of a pair: engines and links are there while this box leads.
 *
 *   WAITS     no link; an engine that is there stays, for this box may lead on
 *   LEADS     an engine is made where none is, then the pair is told that clients may write
 *   FOLLOWS   the engine ends: what it knows is no longer what the store has.  A hub that has many
 *             begins its process anew instead
 *
 * The watermark tells the next engine here whose history the store has: after FOLLOWS it says that
 * the other box had the site, which is no reason for a new identity; after a doubt it is gone,
 * which is one.
 *
 * Threads: the loop's. */
#ifndef SYNC_DAEMON_LEADING_H
#define SYNC_DAEMON_LEADING_H

#include "sync/daemon/daemon.h"

#include <stdatomic.h>

#define LEADING_ELSEWHERE "this member is not the leader of its HA pair; only the leader syncs"

struct leading {
	struct sync_pair pair; /* number 0: this server is in none */
	atomic_int part;
	struct loop_task look;
	struct loop_timer again;
	uint64_t turn;	     /* the loop's, which takes it from `next` */
	bool is_handed_over; /* a hub's engines that are being made go on with the other's */

	/* Guarded by the daemon's lock. */
	uint64_t next_turn;
	bool has_followed; /* since the last look: what is here must end first */
	bool has_doubt;	   /* the same */
	bool owes_ready;
	bool is_posted;
	bool has_led;
};

/* Whether the daemon has nothing open before this box leads: a hub's list of sites may be old. */
bool leading_opens(const struct sync_daemon *daemon);
/* Before an engine of the name is made; NULL: the one that has no name. */
enum err leading_hand_over(struct sync_daemon *daemon, const char *name);
/* All engines that there are know who they are. */
void leading_ready(struct sync_daemon *daemon);

#endif
