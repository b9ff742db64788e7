/* SPDX-License-Identifier: Apache-2.0 */
/* engine.h - one site's side of sync: messages, ticks and finished store operations go in, messages
 * and store operations come out.
 *
 * Pure: no file, socket, thread or clock; time, randomness, the link and the small file of identity
 * (the watermark) are the host's.  So the same code runs in the daemon and in the simulator.
 *
 * Two halves.  The *stamper* is the store's hook: it runs on the store's writer and stamps local
 * writes.  The *engine* runs on one thread of its host: peers, windows, sessions.  What it merges
 * runs on the writer as an OP_APPLY; at most one is under way, so all that the engine knows of its
 * own state is durable.
 *
 * Order of a start: stamper_new(), store_open() with stamper_hook(), engine_open(), store_start(),
 * engine_start(); clients may write once engine_is_ready().
 *
 * A hub runs an engine for each of its sites over one store: store_open() gets stampers_hook().  An
 * engine may come at any time: stamper_new(), engine_open(), engine_start(), the store running or
 * not, its clients writing already or not.  Those that were there before come before store_start(),
 * so that the log that their peers need is held.  It goes with engine_stop(), and when
 * engine_is_stopped() with engine_close() and stamper_free(); what clients write in its space after
 * that is not stamped, and counts as one write a row when it comes back.
 *
 * Ownership: engine_open .. engine_close; the store and the host outlive the engine.
 * Errors: a fault of the store ends the engine's work: every call then does nothing. */
#ifndef SYNC_CORE_ENGINE_ENGINE_H
#define SYNC_CORE_ENGINE_ENGINE_H

#include "shim/store/store.h"
#include "shim/store/sync.h"
#include "sync/core/causal/vector.h"
#include "sync/core/engine/conflict_counts.h"
#include "sync/core/engine/notice.h"
#include "sync/core/ledger/config.h"
#include "sync/core/message/message.h"
#include "sync/core/rules/rules.h"

struct chunk_cache;
struct delta_context;
struct engine;
struct headroom;
struct stamper;
struct stampers;
struct engine_peer;

#define ENGINE_WHY_BYTES 512

enum api_state {
	API_ABSENT,
	API_EXPECTED, /* The credential is not usable now, but should be within seconds. */
	API_READY,
};

struct api_request { /* to the site's own API server */
	const char *method;
	struct bytes path; /* with its query */
	struct bytes body;
	const char *content_type; /* of the body */
};

/* What the host gives, beside what the ledger asks of it.  The engine's thread calls all. */
struct engine_host {
	void *context;
	void (*send)(void *context, struct engine_peer *peer, struct bytes message);
	/* Submits to the store; when the op is done the host calls engine_done() on its thread. */
	enum err (*submit)(void *context, struct op *op);
	/* Called on the writer.  While it returns true, jobs fail with NOT_LEADER, but the engine
	 * can still stop.  May be NULL. */
	bool (*are_writes_blocked)(void);
	int64_t (*now_ms)(void *context); /* monotonic */
	uint64_t (*random)(void *context);
	/* For how long nothing big has been on its way to or from the peer: what is waited for may
	 * stand behind it, and to ask again would make the line slower still.  NULL: always. */
	int64_t (*quiet_ms)(void *context, struct engine_peer *peer);
	/* Asks for a call of engine_continue() after the thread's other work.  If NULL, long scans
	 * continue with each tick. */
	void (*request_slice)(void *context);
	void (*notice)(void *context, const struct notice *notice);
	/* The peer says how it is; NULL: who is told of it need not say so. */
	void (*health)(void *context, struct engine_peer *peer, const struct health *health);
	/* Of a host whose peers have names, which each is for one box (sync/enrol/box.h); NULL: of
	 * two with one identity the second goes on as a site of its own, and is a peer like others.
	 * has_place: by its peer_status.run; true: it has it from then on.
	 * keep_out: another has it; the peer is told why. */
	bool (*is_one_name)(void *context, const struct engine_peer *a,
			    const struct engine_peer *b);
	bool (*has_place)(void *context, struct engine_peer *peer);
	void (*keep_out)(void *context, struct engine_peer *peer, char why[ENGINE_WHY_BYTES]);
	/* The other end of that; NULL: nobody wants to know. */
	void (*is_kept_out)(void *context, struct engine_peer *peer, const char *why);
	/* Give and take hello.revocations; both NULL: the host has none.  If hear_revocations()
	 * returns false, the hello is ignored, and the host closes the link. */
	void (*say_revocations)(void *context, struct buffer *revocations);
	bool (*hear_revocations)(void *context, struct engine_peer *peer, struct bytes revocations);
	/* The same for hello.hub_addresses.  The engine borrows the result for one message. */
	struct bytes (*send_addresses)(void *context, struct engine_peer *peer);
	void (*receive_addresses)(void *context, struct engine_peer *peer, struct bytes addresses);
	/* A hub's decision has an outcome.  If NULL, the engine exchanges no reports of held
	 * changes (site_holds.h, held_reporter.h). */
	void (*hub_decided)(void *context, const struct held_decision *decision);
	/* Receives the messages of pod access (sync/twin/access).  If NULL, peers send none. */
	void (*access)(void *context, struct engine_peer *peer,
		       const struct access_message *message);
	/* For the reserve of a hub (reserve.h); either may be NULL.  headroom() returns false if
	 * the figures are not known.  stored() reports what a peer has added to the store. */
	bool (*headroom)(void *context, struct headroom *ret_room);
	void (*stored)(void *context, int64_t bytes);
	/* For combinations (combiner.h) and trials (trials.h); both NULL at a hub.  Unless the
	 * state is READY, *ret_why is a sentence with the cause and the remedy.  call_api() copies
	 * the request, and is called only if the state is READY and no request is outstanding. */
	enum api_state (*api_state)(void *context, const char **ret_why);
	void (*call_api)(void *context, const struct api_request *request);
	/* Whether this machine wants a credential, but has had no control plane.  NULL: no. */
	bool (*lacks_control_plane)(void *context);
	/* Whether the hub may add ephemeral containers to the Pods of a namespace.  NULL: no. */
	bool (*allows_debugging)(void *context, struct bytes namespace);
};

struct engine_config {
	struct ledger_config ledger; /* the stamper's, too */
	struct engine_host host;
	struct site cluster;	/* sites of another cluster are refused */
	struct bytes watermark; /* the file as it was found; empty: none */
	uint64_t run; /* of this process, and of the one before it; 0: not said (hello.run) */
	uint64_t run_before;
	uint64_t turn; /* engine_take_turn() */
	/* Another server had this identity, and the store has its history whole: what the watermark
	 * says does not count. */
	bool is_handed_over;
	bool accepts_hub_decisions;
	bool was_shared;	  /* The site had the profile shared (old_data/former_shared.h). */
	int64_t compare_every_ms; /* periodic comparison of states; 0: off */
	unsigned heartbeat_s;	  /* heartbeat_delay.h; 0: as the rules say */
	size_t window_bytes;	  /* of rows told at a time, in windows and pages; 0: the default */
	size_t batch_bytes_first; /* on a new connection (pace.h); 0: the default */
	/* Each change that clients see is a commit of its own, for what others make of a commit
	 * is one revision (sync/mirror/mirror.h). */
	bool one_change;
	size_t page_keys;   /* asked for, or gone through, at a time; 0: PAGE_KEYS_MAX, the most */
	size_t page_bytes;  /* of a page in one message; 0: MESSAGE_BYTES_MAX, the most */
	size_t reveal_keys; /* of a full resync, in one commit; 0: REVEAL_KEYS_MAX */
	size_t slice_reads; /* of a scan (scan_slice.h); 0: only the time is limited */
	int64_t hold_revisions; /* kept for a peer that is away; 0: LOG_HOLD_REVISIONS_MAX */
	/* The hook that its stamper shares with others (stampers.h); NULL where the store is the
	 * site's alone. */
	struct stampers *stampers;
	/* What engines of one thread have in common, so that a hub of thousands has it once:
	 * working memory here, and on the writer of one store; a reader of that.  Borrowed; NULL:
	 * it makes its own. */
	struct delta_context *deltas;
	struct delta_context *writer_deltas;
	struct chunk_cache *chunks;
	struct store_reader *reader;
};

/* --- life ----------------------------------------------------------------------------------- */

/* Where its records cannot be read the engine is there, and dead. */
enum err engine_open(const struct engine_config *config, struct store *store,
		     struct stamper *stamper, struct engine **ret_engine);
/* Submits what makes the identity durable. */
enum err engine_start(struct engine *engine);
bool engine_is_ready(const struct engine *engine);
/* Whether it has begun a new incarnation and moved the head.  A twin's clients may write from then
 * on, although the engine may still scan for a long time before it is ready. */
bool engine_has_jumped(const struct engine *engine);
/* Whether the store has enough space to keep compacted rows for an absent peer. */
bool engine_may_hold_log(struct store *store);
/* A fault, or a disk without room for a new incarnation: nothing goes on.  The host ends the
 * process; the next start goes on from what the disk has. */
bool engine_is_dead(const struct engine *engine);
enum err engine_failure(const struct engine *engine);
const char *engine_why_dead(const struct engine *engine); /* valid as long as the engine */
/* Ends all links and work, and takes the stamper out of a hook that it shares, in an op of its own;
 * the host keeps calling engine_done() and engine_tick() until engine_is_stopped().  That may never
 * happen if the store has stopped. */
void engine_stop(struct engine *engine);
bool engine_is_stopped(const struct engine *engine);
void engine_close(struct engine *engine);

/* --- input ---------------------------------------------------------------------------------- */

/* A link is up or down; the peer lives from one to the other. */
enum err engine_connected(struct engine *engine, struct engine_peer **ret_peer);
void engine_set_metered(struct engine_peer *peer, bool is_metered); /* traffic before latency */
void engine_disconnected(struct engine *engine, struct engine_peer *peer);
void engine_receive(struct engine *engine, struct engine_peer *peer, struct bytes message);
void engine_head_moved(struct engine *engine); /* the store published */
void engine_done(struct engine *engine, struct op *op);
void engine_tick(struct engine *engine);     /* once a second */
void engine_continue(struct engine *engine); /* reads the next slice of each unfinished scan */
/* Ends a call_api(), after that has returned.  Status 0: there was no answer, and `body` has the
 * cause as text. */
void engine_api_answered(struct engine *engine, unsigned status, struct bytes body);

/* Of two servers that have one identity in turns, which has it: the higher one takes the place of
 * the other at their peers.  Counts from the next link on; 0: there is one alone (hello.turn). */
void engine_take_turn(struct engine *engine, uint64_t turn);

/* Rules may change at any time: what is visible is made anew, the state stays.  Those of before are
 * the caller's until the engine is closed. */
enum err engine_set_rules(struct engine *engine, const struct rules *rules);
/* For a host with threads, before that: on the writer, while the engine's own thread waits. */
void engine_exchange_rules(struct engine *engine, const struct rules *rules,
			   const struct gates *gates);
/* What the site takes from now on.  It begins when the peer is linked and has all that was written
 * here; then links are closed by the host (peer_status.is_outdated) and made anew.  What is no
 * longer taken is let go of, and is not deleted anywhere else; what is new is fetched (cover.h).
 * MALFORMED. */
enum err engine_take_namespaces(struct engine *engine, struct bytes namespaces);
/* The list that is in effect; "": all.  The text changes when another list takes effect. */
const char *engine_namespaces(const struct engine *engine);
/* A hub, of its site: on while it is cut off shows its nodes with Ready as Unknown, and when it was
 * in sync last (0: not known; one that is shown stays); off shows them as they are.  States and the
 * site know nothing of it (overlay.h).  It outlives a restart: then the host decides anew. */
void engine_overlay(struct engine *engine, bool on, int64_t last_even_wall_ms);
/* Tells the peer how this server is, if the peer wants to know. */
void engine_tell_health(struct engine_peer *peer, const struct health *health);
/* All that the next link brings of the time before it waits for a person, whatever gates say; also
 * after a restart, and where that link breaks before all of it is here. */
void engine_hold_next(struct engine *engine);
/* Starts a comparison of states with the peer now: for tests, which do not wait for its time. */
void engine_compare(struct engine *engine, struct engine_peer *peer);
/* The same for GROUP_CORE, for peer_status.check; not while the peer has more to tell. */
void engine_check(struct engine *engine, struct engine_peer *peer);
/* The host has new revocations, addresses or rules: sends them to all peers. */
void engine_repeat_hello(struct engine *engine);

/* --- what it knows -------------------------------------------------------------------------- */

/* Whether all that the token names is taken in: a client that wrote elsewhere and got the token may
 * read here now. */
bool engine_has(const struct engine *engine, enum group group, const struct vector *token);
/* Calls back when engine_has(), with OK, or at the deadline, with TIMEOUT; from a call into the
 * engine, and at once where it is so already.  BUSY beyond WAITERS_MAX. */
enum err engine_wait(struct engine *engine, enum group group, const struct vector *token,
		     int64_t deadline_ms, void (*on_done)(void *context, enum err e),
		     void *context);

/* Counts records, 1 us each, when some were written since it was asked last. */
enum err engine_conflicts(struct engine *engine, struct conflict_counts *ret_counts);
bool engine_has_current_counts(const struct engine *engine); /* false: that call would recount */

struct actor engine_self(const struct engine *engine);
/* Whether the identity is that of a present or former hub. */
bool engine_knows_hub(const struct engine *engine, const struct site *site);
/* The revision vector, own writes up to the published head included. */
enum err engine_vector(const struct engine *engine, enum group group, struct vector *ret_vector);
/* Nothing is under way and no peer that is connected lacks anything. */
bool engine_is_silent(const struct engine *engine);
bool engine_is_awaited(const struct engine *engine); /* by who called engine_wait() */

/* What a comparison found at a moment at which both sides had taken in the same: then their roots
 * are equal, or something is wrong at one of them. */
struct root_check {
	uint64_t count; /* of such moments on this link; 0: none yet, and nothing else is said */
	bool is_equal;
	uint8_t root[STATE_HASH_BYTES]; /* this side's, of GROUP_CORE */
};

#define STATUS_KEY_BYTES 256

struct peer_status {
	struct actor actor; /* of its last hello */
	uint64_t run;	    /* the same, as hello.run; 0: not said */
	uint64_t run_before;
	uint64_t turn;
	bool ready;
	bool is_comparing;    /* a full resync in either direction, other than a mere check */
	bool is_transferring; /* such a resync, or a window in segments */
	bool is_too_old;      /* The peer's release is refused. */
	char release[HEALTH_VERSION_BYTES_MAX + 1]; /* as its hello says; may be empty */
	bool is_outdated;			    /* the link is to be closed and made anew */
	bool is_displaced;	/* ... or for good: another server has the peer's identity now */
	bool has_more;		/* it has told of writes that are not here yet */
	bool is_even;		/* nothing is under way, and neither lacks what the other has */
	int64_t lag_revisions;	/* of this store's that it has not acknowledged; 0: even */
	int64_t cursor[GROUPS]; /* how far into its log we are */
	int64_t acked[GROUPS];	/* how far it is into ours */
	uint64_t bytes_sent;
	uint64_t bytes_received;
	uint64_t windows_sent;
	uint64_t windows_received;
	uint64_t sessions;
	struct root_check check;
	enum err refusal; /* of the store, to the peer's latest changes (progress.h) */
	/* The key that it cannot take, cut off where it is longer, and for which all that came
	 * after it waits; empty: none.  The notice said why. */
	char too_large[STATUS_KEY_BYTES];
};

void engine_peer_status(const struct engine_peer *peer, struct peer_status *ret_status);

#endif
