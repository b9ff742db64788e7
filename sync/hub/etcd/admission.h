/* SPDX-License-Identifier: Apache-2.0 */
/* admission.h - limits how many new sites a hub on etcd begins to serve at the same time.
 *
 * A first sync takes one etcd transaction for each object, and the workers run all busy mirrors in
 * turn.  With thousands of first syncs at once, none would finish until the end, every commit would
 * reopen a store (open_stores.h), and a write of any other site would wait for a whole round.
 *
 * New sites therefore wait for a slot, in the order of their arrival.  A site frees its slot when
 * it is in sync or disconnects.  It also frees the slot when it reaches one of the limits below,
 * and then continues without one, so that no slow, stalled or large site blocks the queue.
 *
 * Ownership: tickets belong to the caller.  Threads: the loop's. */
#ifndef SYNC_HUB_ETCD_ADMISSION_H
#define SYNC_HUB_ETCD_ADMISSION_H

#include "shim/base/list.h"
#include "shim/net/loop.h"

#define ADMISSION_SLOTS 32   /* twice the mirrors' workers, so that the workers stay busy */
#define ADMISSION_STEP_MS 50 /* between two checks of the sites that have a slot */
/* The total time for which the hub may have nothing to store for the site. */
#define ADMISSION_IDLE_MS_MAX 2000
/* This limit counts work instead of time, so that a busy hub admits large sites more slowly. */
#define ADMISSION_COMMITS_MAX 256
#define ADMISSION_SLOT_MS_MAX 60000 /* for a site whose commit never completes */
/* While many sites connect, their TLS handshakes delay all messages, and every site seems slow.
 * Each arrival therefore adds to a grace period, in which idle time is not counted. */
#define ADMISSION_GRACE_MS 100
#define ADMISSION_GRACE_MS_MAX 10000

enum admission_state { ADMISSION_NONE, ADMISSION_QUEUED, ADMISSION_HAS_SLOT };

/* A zeroed ticket is ready for use. */
struct admission_ticket {
	struct list node;
	enum admission_state state;
	unsigned slot_ms;
	unsigned idle_ms;
	unsigned commits; /* counted by the caller */
};

enum first_sync {
	FIRST_SYNC_BUSY,  /* the hub is loading the site or storing its changes */
	FIRST_SYNC_IDLE,  /* the hub is waiting for the site */
	FIRST_SYNC_ENDED, /* the site is in sync or disconnected */
};

/* The hooks must not call the functions of this module. */
struct admission_hooks {
	/* Starts to serve the site.  Returns false if the site no longer needs a slot. */
	bool (*start)(struct admission_ticket *ticket);
	enum first_sync (*check)(struct admission_ticket *ticket);
};

struct admission {
	struct admission_hooks hooks;
	struct list queue;
	struct list slots;
	size_t queued_count;
	size_t slot_count;
	unsigned grace_ms;
	struct loop_timer timer; /* runs while a slot is in use */
	bool is_stopped;
};

void admission_init(struct admission *admission, const struct admission_hooks *hooks);
/* No site is started after this call. */
void admission_stop(struct admission *admission);

/* Starts the site at once if a slot is free.  A ticket that is already queued keeps its place. */
void admission_request(struct admission *admission, struct admission_ticket *ticket,
		       struct loop *loop);
/* Accepts a ticket in any state. */
void admission_withdraw(struct admission *admission, struct admission_ticket *ticket);

#endif
