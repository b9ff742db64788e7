/* SPDX-License-Identifier: Apache-2.0 */
/* daemon.h - sync inside `kedge serve`: engines, links and identities, on a loop of their own.
 *
 * A folder takes part as a hub (it listens for sites), as a site (it joined a hub), or not at all;
 * then there is no daemon, no thread and no stamping.
 *
 *   sync_daemon_new     reads who this is; before store_open(), which gets the hook
 *   sync_daemon_open    the engines; before store_start()
 *   sync_daemon_start   its thread; returns when clients may write
 *   sync_daemon_stop    lets go of the links; before store_stop()
 *   sync_daemon_free    after store_stop(), before store_close()
 *
 *     writer --- head_moved ---> loop: engines <--- messages --- links (gRPC's threads)
 *       ^                          |  |
 *       +------- jobs -------------+  +--> sites come and go (sync/enrol), renewals
 *
 * Ownership: the caller's, from new to free; the store outlives it, as do the options' listen and
 * rules_file.
 * Threads: the caller's for the life; head_moved on the writer; all else on the daemon's loop.
 * Errors: problem[] says cause and mend. */
#ifndef SYNC_DAEMON_DAEMON_H
#define SYNC_DAEMON_DAEMON_H

#include "shim/base/buffer.h"
#include "shim/base/health.h"
#include "shim/net/loop.h"
#include "shim/store/store.h"

#define SYNC_PROBLEM_BYTES 512

struct sync_daemon;
struct mirrors;

struct sync_options {
	const char *data_dir;
	const char *database; /* path of its file */
	const char *listen;   /* host:port for sites: this is a hub; "": it is none */
	/* Load balancers that may send the PROXY protocol to `listen`, see struct links_config. */
	const char *proxy_protocol_from;
	const char *rules_file;	  /* "": the tables that are built in */
	int64_t compare_every_ms; /* periodic comparison; 0: off */
	int64_t bytes_per_second; /* sent on each link; 0: as fast as it goes */
	/* Where an etcd has the sites of profile twin; NULL: the store has them. */
	struct mirrors *mirrors;
	bool events; /* Kubernetes Events on objects that two sides wrote apart */
	/* How this server is, for its hub to know; called on the daemon's loop.  NULL: not told. */
	void (*health)(void *context, struct health *ret_health);
	void *health_context;
};

/* *ret_daemon is NULL where this folder takes no part. */
enum err sync_daemon_new(const struct sync_options *options, struct sync_daemon **ret_daemon,
			 char problem[SYNC_PROBLEM_BYTES]);
struct store_stamp sync_daemon_stamp(struct sync_daemon *daemon);
enum err sync_daemon_open(struct sync_daemon *daemon, struct store *store,
			  char problem[SYNC_PROBLEM_BYTES]);
enum err sync_daemon_start(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES]);
void sync_daemon_stop(struct sync_daemon *daemon);
void sync_daemon_free(struct sync_daemon *daemon);

/* The store published; from its listener, on the writer. */
void sync_daemon_head_moved(struct sync_daemon *daemon);

/* kedge_sync_*, as of the last second; any thread. */
bool sync_daemon_write_metrics(struct sync_daemon *daemon, struct buffer *out);
/* A few words on the links, as of the last second, to follow others: ", 2 of 3 sites linked, the
 * slowest 14 s behind"; any thread. */
bool sync_daemon_summarize(struct sync_daemon *daemon, struct buffer *out);

/* The site of the name, the only one for NULL; NULL: there is none, or it is not clear which. */
struct inspect;
struct inspect *sync_daemon_inspect(struct sync_daemon *daemon, const char *name);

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
/* A hub answers for its pairs who may go on alone.  The function runs on a thread of its own, and
 * may wait for the disk.  is_ours: the pair is linked, and may be taken down.  False: that is no
 * question. */
typedef bool sync_witness_fn(void *context, struct bytes question, bool is_ours,
			     struct buffer *answer);
void sync_daemon_witness(struct sync_daemon *daemon, sync_witness_fn *fn, void *context);

/* What a box asks its hub as its witness, by the site's certificates, at each of its addresses.
 * Any thread; waits for each of them for a second. */
bool sync_ask_witness(const char *data_dir, uint64_t pair, struct bytes question,
		      struct buffer *answer, char problem[SYNC_PROBLEM_BYTES]);

/* The other box may write on as this site, too: this one takes an identity of its own when it leads
 * next, also after a restart.  Waits for the disk; a fault is logged. */
enum err sync_daemon_doubt(struct sync_daemon *daemon);

struct loop *sync_daemon_loop(struct sync_daemon *daemon);

/* Reads the rule file again; a wrong one is logged, and the former rules stay.  From any thread. */
void sync_daemon_reload(struct sync_daemon *daemon);

#endif
