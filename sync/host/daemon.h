/* SPDX-License-Identifier: Apache-2.0 */
/* daemon.h - the options of sync, and the calls that a pair and a reload make.
 *
 * sync/host runs the engines of one server: one at a site, one for each site at a hub.  It does
 * not call the hub's code.  sync/service/service.h creates, starts and stops the daemon.
 *
 * Errors: problem[] gives the cause and the remedy. */
#ifndef SYNC_HOST_DAEMON_H
#define SYNC_HOST_DAEMON_H

#include "shim/base/buffer.h"
#include "shim/base/health.h"
#include "shim/base/problem.h"
#include "shim/net/loop.h"
#include "shim/store/store.h"

#define SYNC_PROBLEM_BYTES PROBLEM_BYTES

struct sync_daemon;
struct mirrors;

struct sync_options {
	const char *data_dir;
	const char *database;  /* path of its file */
	const char *listen;    /* host:port for sites: this is a hub; "": it is none */
	const char *advertise; /* the option sync-advertise; NULL or "": none */
	/* Load balancers that may send the PROXY protocol to `listen`, see struct links_config. */
	const char *proxy_protocol_from;
	/* May include the socket for `listen`; NULL: none. */
	struct inherited_sockets *inherited;
	const char *rules_file;	  /* "": the tables that are built in */
	int64_t compare_every_ms; /* periodic comparison; 0: off */
	int64_t bytes_per_second; /* sent on each link; 0: as fast as it goes */
	bool is_metered;	  /* at a site: sync/link/metered.h */
	/* Where an etcd has the twins; NULL: the store has them. */
	struct mirrors *mirrors;
	bool accepts_hub_decisions;
	bool keeps_volumes;
	int64_t keep_deleted_ms;
	bool events; /* Kubernetes Events on objects that two sides wrote apart */
	/* How this server is, for its hub to know; called on the daemon's loop.  NULL: not told. */
	void (*health)(void *context, struct health *ret_health);
	/* Starts a complete check of the database, because sync has found signs of damage.  Called
	 * on the daemon's loop, with health_context.  May be NULL. */
	void (*check_store)(void *context);
	void *health_context;
};

/* --- in a box of a pair (shim/pair) --------------------------------------------------------------
 *
 * Two boxes are one site, or one hub.  The one that leads has the engines and the links; what the
 * engines store is in the history that the other one follows, so that it can go on at any time. */

struct sync_pair {
	uint64_t number; /* of the pair, the same at both boxes */
	/* After sync_daemon_take_part(SYNC_LEADS) of this turn: clients may write.  On the daemon's
	 * loop. */
	void (*ready)(void *context, uint64_t turn);
	void *context;
	bool (*has_follower)(void *context); /* that could take over now; any thread */
};

enum sync_part {
	SYNC_WAITS,   /* nobody knows who leads: no link */
	SYNC_LEADS,   /* clients write when ready() was called */
	SYNC_FOLLOWS, /* the other box's history comes in: its engine has the site */
};

/* Before sync_daemon_open(); the part is WAITS. */
void sync_daemon_pair(struct sync_daemon *daemon, const struct sync_pair *pair);
/* From any thread.  turn: grows each time that one of the two takes over.  False: the process has
 * to begin anew for this part. */
bool sync_daemon_take_part(struct sync_daemon *daemon, enum sync_part part, uint64_t turn);
/* ... has no part in sync now: people ask the other one.  Any thread. */
bool sync_daemon_is_elsewhere(struct sync_daemon *daemon);
/* The other box may write on as this site, too: this one takes an identity of its own when it leads
 * next, also after a restart.  Waits for the disk; a fault is logged. */
enum err sync_daemon_doubt(struct sync_daemon *daemon);

/* The number of sync connections since the start.  Any thread. */
uint64_t sync_daemon_connections(const struct sync_daemon *daemon);

struct loop *sync_daemon_loop(struct sync_daemon *daemon);

/* Reads the rule file again; a wrong one is logged, and the former rules stay.  From any thread. */
void sync_daemon_reload(struct sync_daemon *daemon);

#endif
