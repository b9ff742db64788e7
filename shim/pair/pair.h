/* SPDX-License-Identifier: Apache-2.0 */
/* pair.h - a running member of an HA pair.  It connects the election (election.h) to the state
 * file, the transport, the witness and the store.
 *
 *     pair_open() -> store_open() with pair_consent(), pair_stamp() -> pair_link()
 *                 -> store_start() -> pair_start()
 *     pair_leave() -> store_stop() -> pair_close() -> store_close()
 *
 * The pair has its own loop and thread.  A disk that hangs while the state is written therefore
 * blocks no client, and makes this member unreachable for its peer.  For a data directory that is
 * in no pair, pair_open() returns NULL, which the functions above accept.
 *
 * Threads: call the functions above from one thread, and the others from any.
 * Errors: the hooks report faults that require a restart. */
#ifndef SHIM_PAIR_PAIR_H
#define SHIM_PAIR_PAIR_H

#include "shim/pair/repair/repair.h"
#include "shim/pair/replication/replication.h"
#include "shim/pair/state.h"
#include "shim/pair/witness/witness.h"

#define PAIR_LEAVE_MS 3000
/* Half of TRANSPORT_STALLED_MS, because a virtual IP address needs time to move and should have
 * arrived when the peer takes over.  A member that is stalled this long requests no vote. */
#define PAIR_STALLED_MS 1000
#define PAIR_HUB "hub" /* as the witness's address: the hub of which the pair is a site */

struct ha_pair;
struct reconfigure_request;

/* A key that the peer wrote during a split brain. */
struct pair_change {
	struct bytes key;
	bool was; /* the key existed at the split */
	struct bytes before;
	bool is;
	struct bytes after;
	int64_t lease;
	struct bytes before_meta; /* sync's metadata for the two values */
	struct bytes after_meta;
	struct bytes sync_writes; /* from the sender's sync_writes_read(); may be empty */
	bool is_kept;		  /* list the change, but do not serve it (kept_writes.h) */
};

/* Called on the pair's own thread. */
struct pair_hooks {
	/* The result of pair_role() or the session has changed. */
	void (*on_change)(void *context);
	/* The role or the epoch has changed.  If it returns true, this member leads, and clients
	 * wait until pair_ready(). unfenced: the peer may lead too.  This hook and the next may be
	 * NULL. */
	bool (*on_role)(void *context, enum pair_role role, uint64_t epoch, bool unfenced);
	/* Called before this member leads although its peer may have assigned later revisions. */
	void (*on_unfenced)(void *context);
	/* Called before the replacement of the peer is stored.  An error cancels the replacement.
	 * May be NULL. */
	enum err (*before_replace)(void *context, char problem[PAIR_PROBLEM_BYTES]);
	/* The process must restart, to recover from what is on the disk or to install a full
	 * copy. */
	void (*on_restart)(void *context, const char *why);
	/* The process must call pair_leave(), stop, call repair_between_runs(), and restart. */
	void (*on_repair)(void *context);
	/* The state cannot be written: the process must end. */
	void (*on_fault)(void *context, enum err e);
	void (*on_tick)(void *context); /* called every second; may be NULL */
	/* For how long a thread that clients need has been stuck.  It is called at least at every
	 * heartbeat, and may be NULL. */
	int64_t (*stalled_ms)(void *context);
	/* Merges the change into this member's data, on the store's writer.  After an error, the
	 * merge is rolled back and the change is delivered again. */
	enum err (*merge)(void *context, struct apply *apply, const struct pair_change *change);
	/* Describe what a member has received through sync, and whether this member has received at
	 * least that.  They run on the reader's thread, and may be NULL. */
	enum err (*sync_position_read)(struct store_reader *reader, struct arena *arena,
				       struct bytes *ret_position);
	enum err (*sync_position_is_reached)(struct store_reader *reader, struct bytes position,
					     bool *ret_is_reached);
	/* Describes how sync identifies this member's writes in the revisions (after, last].  It
	 * runs on the reader's thread, and may be NULL. */
	enum err (*sync_writes_read)(struct store_reader *reader, int64_t after, int64_t last,
				     struct arena *arena, struct bytes *ret_writes);
	/* Finds the revision up to which the hub has this site's writes, or 0.  It runs on the
	 * reader's thread, and may be NULL. */
	enum err (*sync_acknowledged_read)(struct store_reader *reader, int64_t *ret_revision);
	witness_route_fn *ask_hub; /* the route to the witness PAIR_HUB */
	/* Returns the number of sync connections that this member has made to the hub. */
	uint64_t (*hub_connections)(void *context);
	bool is_metered;		     /* the link to the hub */
	char virtual_ip[PAIR_ADDRESS_BYTES]; /* see transport.h; "": none */
	struct transport_receiver forward;   /* for TRANSPORT_FORWARD */
	struct transport_receiver identity;  /* for TRANSPORT_IDENTITY */
	void *context;
};

extern const char pair_restart_for_disk[]; /* the `why` of a restart after a failed write */

bool pair_is_configured(const char *data_dir); /* whether it is in a pair */
/* Installs a pending full copy, and reads the state.  *ret_pair is NULL if there is no state. */
enum err pair_open(const char *data_dir, const struct pair_hooks *hooks, struct ha_pair **ret_pair,
		   char problem[PAIR_PROBLEM_BYTES]);
struct store_consent pair_consent(struct ha_pair *pair); /* zeroed if pair is NULL */
/* Returns the store's hook, which wraps `inner`; or `inner` itself if pair is NULL. */
struct store_stamp pair_stamp(struct ha_pair *pair, const struct store_stamp *inner);
/* Starts to listen for the peer. */
enum err pair_link(struct ha_pair *pair, struct store *store, char problem[PAIR_PROBLEM_BYTES]);
/* The member may now lead or follow.  Without a verifier, it does not repair itself. */
enum err pair_start(struct ha_pair *pair, struct verifier *verifier);

void pair_ready(struct ha_pair *pair, uint64_t epoch); /* see on_role() */
uint64_t pair_number(const struct ha_pair *pair);      /* identifies the pair; never 0 */
uint8_t pair_member_index(const struct ha_pair *pair); /* 0: the first, 1: the second */

/* Call it before the process ends.  Hands the role over to the peer, and waits until the peer has
 * taken it, for at most PAIR_LEAVE_MS. The store must still be running. */
void pair_leave(struct ha_pair *pair);
void pair_stop(struct ha_pair *pair);  /* no hook is called afterwards */
void pair_close(struct ha_pair *pair); /* after the store was stopped */

/* The role that clients see.  A member leads only after any required jump of its head. */
enum pair_role pair_role(const struct ha_pair *pair);
/* Whether clients may read from the store.  After a start, the store may contain a group that was
 * never acknowledged and that the peer lacks, so this is false until the member leads or
 * follows. */
bool pair_is_readable(const struct ha_pair *pair);
/* Defragmenting would block both members, so this member first hands its role to the peer.  Returns
 * true when it has done so, or if no peer can take over.  Call it every 50 ms until then.  The
 * member rejoins when the calls and the defragmentation have ended. */
bool pair_may_pause(struct ha_pair *pair);
struct transport *pair_transport(struct ha_pair *pair);

/* The problems that this member announces to its peer, which reports them to the hub if it leads.
 * Call it from the hook on_tick(). */
void pair_set_problems(struct ha_pair *pair, const struct problem_list *problems);

/* --- status and operator requests ------------------------------------------------------------- */

struct pair_status {
	uint8_t member;
	char witness[PAIR_ADDRESS_BYTES]; /* "": the pair has no witness */
	bool is_available;		  /* either member may act on the policy `available` */
	enum pair_role role;
	struct election_facts facts;
	struct peer_state other; /* number 0: the peer is disconnected */
	struct transport_state transport;
	struct replication_status stream;
	int64_t witness_ms;    /* monotonic time of the witness's latest answer; 0: never */
	int64_t unanswered_ms; /* monotonic; since then the witness has not answered, or 0 */
	char witness_problem[PAIR_PROBLEM_BYTES];
	bool awaits_registration; /* the cause of witness_problem, if there is one */
	char event[200];	  /* describes the latest change of role */
	int64_t event_ms;
	bool is_behind;		/* see election_is_behind() */
	uint64_t witness_epoch; /* from the witness's latest answer; 0: there is none */
	struct lineage_comparison comparison; /* while the members decide which of them leads */
	bool defers;			      /* the member has the option pair-light-writes */
	bool cannot_save;   /* the member waits, because it cannot save its database to a file */
	unsigned incidents; /* enum pair_incident: not acknowledged yet */
	unsigned peer_incidents; /* the same, as the peer last reported them */
	uint64_t state_number;	 /* changes with the role, the stored facts and each new session */
	bool is_connected;	 /* a session is open, even if the peer has sent no state yet */
	bool is_leaving;	 /* the member stops, or has taken itself out of service */
	bool is_copied;		 /* see struct pair_history */
	bool is_rejected;	 /* the peer has rejected this member's key or identity */
	char addresses[TRANSPORT_ADDRESSES_MAX][PAIR_ADDRESS_BYTES];
	char peer_addresses[TRANSPORT_ADDRESSES_MAX][PAIR_ADDRESS_BYTES];
	enum repair_step repair;
	bool is_replacing; /* the corrupt database was set aside, and the member is not in sync */
	bool is_suspended; /* see repair.h */
	bool is_peer_damaged;
	struct problem_list peer_problems; /* not known while the peer is disconnected */
	char problem[PAIR_PROBLEM_BYTES];  /* a problem that needs an operator; "": none */
};

/* Does not wait for the pair's loop, so the transport state may be a second old.  Any thread. */
void pair_get_status(struct ha_pair *pair, struct pair_status *ret_status);

/* An operator's request, which also returns the status. done() is called on the pair's thread, with
 * NULL or the reason for a refusal (election_set_intent()). */
struct pair_request {
	struct loop_task task;
	struct ha_pair *pair;
	enum pair_intent intent;
	struct buffer *token; /* not NULL: invite a new member, and append its token here */
	bool is_dry_run;      /* only check whether the request would be accepted */
	bool needs_sync;      /* refuse with pair_refusal_behind if the member is behind */
	bool acknowledges;    /* clear the incidents of both members */
	struct pair_status before, status;
	/* Returns NULL or a reason to refuse the intent, given `before`.  It runs on the pair's
	 * thread, so no event comes between the check and the intent.  May be NULL. */
	const char *(*check)(struct pair_request *request);
	void (*done)(struct pair_request *request, const char *refusal);
};
extern const char pair_refusal_behind[];
void pair_submit(struct ha_pair *pair, struct pair_request *request);
/* `kedge pair set` and `kedge pair replace`; see reconfigure.h. */
void pair_reconfigure(struct ha_pair *pair, struct reconfigure_request *request);

#endif
