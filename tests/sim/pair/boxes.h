/* SPDX-License-Identifier: Apache-2.0 */
/* boxes.h - one simulated run of an HA pair (the topology `boxes`).  The driver, election,
 * replication, stores, state files and witness votes are the product's.  Time, disks, the network
 * and threads are simulated.
 *
 * The invariants (check.c):
 *
 *     P1  an acknowledged write is on both disks, or on the disk of a degraded leader
 *     P2  at most one member is degraded, unless one leads without a vote
 *     P3  a linearizable read or a write sees everything acknowledged or published before it
 *     P4  what clients saw at a revision never changes, at either member
 *     P6  when faults end, both members serve as a pair, with one log
 *     P7  a write acknowledged or published in a split brain ends up in the data or the journal,
 *         unless its own member has overwritten it; no write is merged twice
 *     P8  data is saved to a file only with an incident; faults other than restores raise none
 *     P9  a member that lost its database does not lead unless an operator promotes it
 *     P10 after a restore, the history that descends from the other is served, in any boot order
 *     P11 a vote that a clone has used does not disable failover
 *     P12 clients see all of a merge or none of it
 *     P13 if each row has an intact copy, the pair repairs itself and loses no write
 *
 * After the first restore of a run (restores.c), P7 replaces P1 to P4.  In one run of ten, the
 * members defer the puts of some keys.  Such a put may be lost, but its revision is never reused.
 *
 * The plan determines the whole run, which uses one thread.  A broken invariant ends the run with
 * boxes_fail(), which does not return. */
#ifndef TESTS_SIM_PAIR_BOXES_H
#define TESTS_SIM_PAIR_BOXES_H

#include "shim/pair/mistakes.h"
#include "shim/pair/pair.h"
#include "shim/pair/witness/witness_votes.h"
#include "tests/sim/disk.h"
#include "tests/sim/pair/instead.h"
#include "tests/sim/world.h"

#define BOXES_SEEN_TABLE(X)                                                                        \
	X(STEPS, "steps", false)                                                                   \
	X(EVENTS, "events", false)                                                                 \
	X(WRITES, "writes answered", true)                                                         \
	X(FORWARDED, "... at the follower", true)                                                  \
	X(UNKNOWN, "writes of unknown outcome", true)                                              \
	X(READS, "linearizable reads", true)                                                       \
	X(EARLY, "rows sent before their group ended", true)                                       \
	X(DEFERRED, "deferred rows published", true)                                               \
	X(ROWS, "rows compared with what was seen before", true)                                   \
	X(SESSIONS, "sessions", true)                                                              \
	X(CRASHES, "a member crashed", true)                                                       \
	X(UNSYNCED_LOST, "... with writes not synced", true)                                       \
	X(AT_WORK, "... inside a write of its disk", true)                                         \
	X(POWER, "both lost power", true)                                                          \
	X(PAUSES, "a member was paused", true)                                                     \
	X(HANGS, "a disk hung", true)                                                              \
	X(FULL, "a disk was full", true)                                                           \
	X(CUTS, "the cable was cut", true)                                                         \
	X(ONE_WAY, "... in one direction", true)                                                   \
	X(SWITCHES, "planned switches", true)                                                      \
	X(STOPS, "planned stops", true)                                                            \
	X(ANSWERS, "the witness answered", true)                                                   \
	X(NO_ANSWER, "... did not", true)                                                          \
	X(LATE, "... heard an old question", true)                                                 \
	X(FORGOT, "... lost its disk", true)                                                       \
	X(DEGRADED, "a member led as degraded", true)                                              \
	X(FOLLOWED, "a member followed", true)                                                     \
	X(COPIES, "full copies", true)                                                             \
	X(RESTARTS, "a process restarted", true)                                                   \
	X(GO_ONS, "an operator promoted a member", true)                                           \
	X(UNFENCED, "a member led without a vote", true)                                           \
	X(BEHIND, "... and lacked acknowledged writes", true)                                      \
	X(MERGED, "split-brain changes merged", true)                                              \
	X(JOURNAL, "... that are in the journal", true)                                            \
	X(WAITED, "clients waited for the rest of a merge", true)                                  \
	X(UNTOLD, "a merge batch or its answer was lost", true)                                    \
	X(DIVERGED, "a database was saved to a file", true)                                        \
	X(TWINS, "a clone of a degraded leader appeared", true)                                    \
	X(REPLACED, "a dead member was replaced", true)                                            \
	X(RESTORED, "a member was restored from an image", true)                                   \
	X(WITNESS_RESTORED, "the witness was restored from an image", true)                        \
	X(DELETED, "a database was deleted", true)                                                 \
	X(MOVED, "both members were copied to new disks", true)                                    \
	X(CLONED, "a clone used a vote", true)                                                     \
	X(UNCONFIRMED, "a last group of unknown outcome was saved", false)                         \
	X(REBUILT, "a corrupt database was rebuilt", true) \
	X(DONATED, "... with the peer's rows", true) \
	X(SET_ASIDE, "... was replaced with a copy", true) \
	X(COMPACTED, "compactions", true)                                                          \
	X(GRANTED, "leases", true)                                                                 \
	X(PAIRED, "runs that ended as a pair", true)

enum boxes_seen {
#define BOXES_SEEN_NUMBER(name, words, required) BOXES_##name,
	BOXES_SEEN_TABLE(BOXES_SEEN_NUMBER)
#undef BOXES_SEEN_NUMBER
		BOXES_SEEN_COUNT
};
static_assert((int)BOXES_SEEN_COUNT <= (int)SEEN_COUNT, "struct result has room for them");

/* The kinds of events, in struct sim_event. */
enum due {
	DUE_TASKS,
	DUE_TIMER,
	DUE_JOB,
	DUE_TURN,     /* one iteration of the writer */
	DUE_LOOK,     /* only the checks that follow every event */
	DUE_WITNESS,  /* a reply of the witness, or its timeout */
	DUE_CLIENTS,  /* checks the waiting requests */
	DUE_PARCEL,   /* a message; this and later kinds outlive the member's process */
	DUE_BROKEN,   /* a connection ended */
	DUE_START,    /* the process starts */
	DUE_QUESTION, /* a request reaches the witness */
};

struct letter {
	struct letter *next;
	uint64_t connection;
	int64_t at_ms;
	unsigned kind;
	size_t size;
	uint8_t bytes[];
};

struct pipe {
	struct letter *first, *last;
};

#define BOXES_WRITES_MAX 10000
#define BOXES_IMAGES 2 /* of each member and of the witness */

struct thread;
struct witness_client;
struct request_of;

enum damage_kind {
	DAMAGE_NONE,
	DAMAGE_BIT,	/* a local rebuild repairs it */
	DAMAGE_ROW,	/* a donor with that row repairs it */
	DAMAGE_RECORDS, /* the terms are unreadable, and only a copy helps */
};

struct damage {
	enum damage_kind kind;
	int64_t revision;
	bool is_shared; /* later rows prove that the peer has the same row */
	bool stops_start;
	uint8_t file[PAIR_DISK_BYTES];
};

struct member {
	struct boxes *world;
	uint8_t number;
	uint64_t life; /* counts the starts of its process */
	struct chance chance;
	struct clock clock;
	int64_t pace; /* the speed of its clock, in thousandths */
	struct sim_disk *disk;

	bool is_running;
	bool is_over; /* the process is ending, and sends nothing more */
	bool has_no_power;
	bool must_end, restarts;
	bool is_leaving, has_left; /* a clean shutdown */
	bool stays_down;
	pthread_t leaver;

	int64_t paused_until_ms;
	int64_t hangs_from_ms, hangs_until_ms;
	int64_t slow_ms;
	bool is_full;
	bool hears_witness;

	struct store *store;
	struct store_reader *reader;
	struct ha_pair *pair;
	struct loop *loop;
	struct transport *transport;
	struct thread *threads;
	struct witness_client *caller;
	struct store_consent consent; /* the pair's */
	int64_t group_head;	      /* of the group in progress */
	int64_t stored;		      /* the newest revision on its disk */
	int64_t observed;	      /* its log has been checked up to this revision */
	bool has[BOXES_WRITES_MAX];   /* by number: the writes in its history */
	bool installs_copy;	      /* its next start opens a copy of the peer's database */
	bool turn_due, look_due, asks;
	enum pair_role role; /* as clients see it */
	bool is_degraded;    /* in its stored facts */
	bool is_in_sync;
	int64_t diverged; /* its head when it stopped serving for a merge */
	bool wants;	  /* requested a vote, and has not reconnected since */

	bool must_not_lead; /* its database was deleted */
	bool owes_incident; /* this process saved acknowledged writes to a file */

	struct damage damage;
	int64_t donor_gap;	   /* the revision that the received donor lacks */
	struct sim_disk *stand_in; /* of the store, while the member is suspended */
	bool repairs;		   /* when the process has ended */

	struct request_of *requests;
	bool clients_due;
};

/* A row that a client has seen at a revision. */
struct seen_row {
	int64_t revision;
	int64_t sub;
	unsigned key;
	uint32_t number; /* of the write; 0: deleted */
};

struct acked {
	uint32_t number;
	int64_t revision;
};

struct boxes {
	struct plan *plan;
	struct result *result;
	FILE *trace;
	jmp_buf failed;
	int64_t now_ms;
	struct queue queue;
	struct chance chance;
	unsigned step;
	struct member *members[2];

	bool passes[2]; /* whether messages from this member arrive */
	int64_t slow_ms;
	struct pipe pipes[2][1 + TRANSPORT_CHANNELS]; /* by receiving member and channel */
	uint64_t last_connection;
	struct chance breaks; /* for spontaneous connection failures */

	bool is_unattended; /* no operator repairs corruption */
	bool is_available;  /* the policy */
	bool has_witness, witness_is_up;
	struct sim_disk *witness_disk;
	struct votes *votes;
	uint64_t last_question;

	uint32_t last_write;
	uint64_t last_request;
	struct seen_row *rows; /* in order */
	size_t row_count, row_room;
	int64_t known;	/* the newest revision that a client has seen */
	int64_t forked; /* up to here, a member without a vote may have reused revisions */
	struct acked *acked;
	size_t acked_count;
	uint32_t *leases; /* that were granted */
	size_t lease_count;
	bool kept[BOXES_WRITES_MAX]; /* in the final log, or in a saved database */
	bool has_lost;		     /* writes were lost with a destroyed member */

	bool shown_diverged[BOXES_WRITES_MAX]; /* published by a member that later gave way */

	bool defers;	   /* both members have the option pair-light-writes */
	bool has_restores; /* the plan has the faults of restores.c */
	bool was_restored, vote_was_used;
	struct sim_disk *images[3][BOXES_IMAGES]; /* of both members, then of the witness */
};

/* The member whose event is being handled.  The code of shim/pair runs as this member. */
extern struct member *boxes_current;

bool boxes_run(struct plan *plan, struct result *result, FILE *trace);
void boxes_plan(struct plan *plan, uint64_t seed);
void boxes_step(struct boxes *world, const struct step *step); /* faults.c */
void boxes_settle(struct boxes *world);			       /* settle.c */
bool boxes_until_pair(struct boxes *world);		       /* false: they never get in sync */
void boxes_write_once(struct member *member);
void boxes_serve_once(struct boxes *world); /* a write and a read at each member */
bool boxes_has_restores(const struct plan *plan);
void boxes_pass(struct boxes *world, int64_t ms);
void boxes_later(struct boxes *world, enum due due, int64_t wait_ms, unsigned member,
		 uint64_t number);
void boxes_later_with(struct boxes *world, enum due due, int64_t wait_ms, void *data);
void boxes_fail(struct boxes *world, const char *invariant, const char *format, ...)
	__attribute__((format(printf, 3, 4), noreturn));
static inline void boxes_count(struct boxes *world, enum boxes_seen seen)
{
	world->result->seen[seen]++;
}

/* --- member.c --------------------------------------------------------------------------------- */
struct member *member_new(struct boxes *world, uint8_t number);
void member_free(struct member *member);
void member_start(struct member *member);
/* Like SIGTERM: the member hands over its role if it can, and stops a moment later. */
void member_leave(struct member *member);
void member_crash(struct member *member, bool power);
void member_happen(struct member *member, enum due due, uint64_t number);
/* The event is dropped if the process has restarted by then. */
void member_later(struct member *member, enum due due, int64_t wait_ms);
void member_later_for(struct member *member, enum due due, int64_t wait_ms, uint64_t number);
uint64_t member_lasts(const struct member *member, uint64_t ms); /* in simulated real time */
bool member_is_paused(const struct member *member);
int64_t member_hangs_for_ms(const struct member *member);
/* An operator's request. */
void member_wish(struct member *member, enum pair_intent intent);
/* `kedge pair replace`: appends the token a moment later, unless it is refused. */
void member_invite(struct member *member, struct buffer *token);
void member_trace(const struct member *member, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* --- threads.c, loop.c, transport.c, witness.c ------------------------------------------------ */
void threads_go_on(struct member *member);
void loop_do_tasks(struct loop *loop);
void loop_do_job(struct loop *loop);
void loop_do_timer(struct loop *loop);
void link_deliver(struct member *member);
void link_handle_break(struct transport *transport, uint64_t connection);
void witness_start(struct boxes *world, bool forgets);
void witness_stop(struct boxes *world);
bool witness_knows(const struct member *member); /* whether its pair is registered */
bool witness_votes(struct boxes *world, const struct witness_request *question);
void witness_handle_request(struct boxes *world, void *question);
void witness_handle_answer(struct witness_client *caller, uint64_t number);

/* --- clients.c -------------------------------------------------------------------------------- */
enum asked { ASK_PUT, ASK_DELETE, ASK_CAS, ASK_READ, ASK_COMPACT, ASK_GRANT, ASK_DISARM };
void client_ask(struct member *port, enum asked what, struct chance *chance);
void clients_go_on(struct member *port);
void clients_hear(void *context, uint64_t session, struct buffer *message);
void clients_forget(struct member *port); /* the process has ended */
bool clients_wait(const struct member *port);

/* --- check.c ---------------------------------------------------------------------------------- */
void check_member(struct member *member); /* after each event */
/* At a start: records the member's writes, which may be compacted before they are published. */
void check_start(struct member *member);
void check_answered(struct member *port, int64_t revision, int64_t least);
void check_acked(struct member *port, uint32_t number, int64_t revision);
void check_granted(struct member *port, uint32_t lease);
/* Checks the result of a client's read. */
void check_read(struct member *port, int64_t revision, unsigned key, uint32_t number);
/* The member has become the follower, and so has its peer's history. */
void check_in_sync(struct member *member);
/* The writes in a saved database count as kept. */
void check_reveal(struct member *member); /* when a commit is published */
void check_kept_diverged(struct member *member);
/* Of a member that is being merged, only the current values must be kept. */
void check_overwritten(struct member *member);
/* A write counts as kept once a client has overwritten it at a member that showed it. */
void check_superseded(struct member *member);
void check_pair(struct boxes *world); /* at the end of a run */

#define TEST_KEYS 6
#define DEFERRED_KEYS 4 /* the first ones, in a run that defers */
/* Whether the run has this mistake of shim/pair/mistakes.h. */
extern enum pair_mistake pair_mistake;
#define boxes_errs(name) (pair_mistake == PAIR_MISTAKE_##name)

extern const char *const test_keys[TEST_KEYS];
uint32_t write_number_of(struct bytes value); /* the write that has this value */
unsigned key_index_of(struct bytes key);      /* TEST_KEYS: another key */

#endif
