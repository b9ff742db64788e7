/* SPDX-License-Identifier: Apache-2.0 */
/* boxes.h - one run of two boxes that keep one history: conductor, rules, stream, stores, states
 * and the witness's register are the daemon's; time, disks, the cable and threads are simulated.
 *
 * What must hold (check.c):
 *   P1  who is answered finds the write on both disks, or on that of the box that is alone
 *   P2  never two are alone, but by a person's word
 *   P3  a linearizable read, and each write, knows all that was answered or shown before it
 *   P4  what clients saw under a revision stays, at either box
 *   P6  when faults end both serve as a pair, with one log
 *   P7  what was answered or shown while both were alone is shown in the end, or in the journal,
 *       unless its own box has overwritten it; nothing is taken in twice
 *   P8  data is saved to a file only with an incident; faults other than restores raise none
 *   P9  a member that lost its database does not lead unless an operator promotes it
 *   P10 after a restore, the history that descends from the other is served, in any boot order
 *   P11 a vote that a clone has used does not disable failover
 * After the first restore of a run (restores.c), P1 to P4 give way to P7.
 *
 * Everything follows from the plan.  One thread.  A broken invariant ends the run with
 * boxes_fail(), which does not return. */
#ifndef TESTS_SIM_BOXES_BOXES_H
#define TESTS_SIM_BOXES_BOXES_H

#include "shim/pair/mistakes.h"
#include "shim/pair/pair.h"
#include "shim/pair/register.h"
#include "tests/sim/boxes/instead.h"
#include "tests/sim/disk.h"
#include "tests/sim/world.h"

#define BOXES_SEEN_TABLE(X)                                                                        \
	X(STEPS, "steps", false)                                                                   \
	X(EVENTS, "events", false)                                                                 \
	X(WRITES, "writes answered", true)                                                         \
	X(FORWARDED, "... at the box that follows", true)                                          \
	X(UNKNOWN, "writes of which nobody knows", true)                                           \
	X(READS, "linearizable reads", true)                                                       \
	X(EARLY, "rows told before their group ended", true)                                       \
	X(ROWS, "rows compared with what was seen before", true)                                   \
	X(SESSIONS, "sessions", true)                                                              \
	X(CRASHES, "a box died", true)                                                             \
	X(UNSYNCED_LOST, "... with writes not synced", true)                                       \
	X(AT_WORK, "... inside a write of its disk", true)                                         \
	X(POWER, "both lost power", true)                                                          \
	X(PAUSES, "a box was paused", true)                                                        \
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
	X(ALONE, "a box went on alone", true)                                                      \
	X(FOLLOWED, "a box followed", true)                                                        \
	X(COPIES, "full copies", true)                                                             \
	X(ANEW, "a process began anew", true)                                                      \
	X(GO_ONS, "a person let a box go on", true)                                                \
	X(UNSURE, "a box went on without a yes", true)                                             \
	X(BEHIND, "... and without all that was answered", true)                                   \
	X(MERGED, "changes taken in that were written apart", true)                                \
	X(JOURNAL, "... that are in the journal", true)                                            \
	X(UNTOLD, "a question or an answer about them was lost", true)                             \
	X(APART, "a log was kept apart", true)                                                     \
	X(TWINS, "a copy of the box that leads alone came", true)                                  \
	X(REPLACED, "a dead box was replaced", true)                                               \
	X(RESTORED, "a member was restored from an image", true) \
	X(WITNESS_RESTORED, "the witness was restored from an image", true) \
	X(DELETED, "a database was deleted", true) \
	X(MOVED, "both members were copied to new disks", true) \
	X(CLONED, "a clone used a vote", true) \
	X(UNCONFIRMED, "a last group of unknown outcome was saved", false) \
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

/* What may be due, in struct sim_event. */
enum due {
	DUE_TASKS,
	DUE_TIMER,
	DUE_JOB,
	DUE_TURN,     /* the writer */
	DUE_LOOK,     /* nothing but what comes after each event */
	DUE_WITNESS,  /* an answer, or the end of waiting for it */
	DUE_CLIENTS,  /* requests that wait are looked at */
	DUE_PARCEL,   /* of the cable, from here on for a box whatever its life is */
	DUE_BROKEN,   /* its connection ended */
	DUE_START,    /* the process */
	DUE_QUESTION, /* at the witness */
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
struct witness_caller;
struct request_of;

struct box {
	struct boxes *world;
	uint8_t number;
	uint64_t life; /* of its process */
	struct chance chance;
	struct clock clock;
	int64_t pace; /* of its clock, in thousandths */
	struct sim_disk *disk;

	bool is_running;
	bool is_over; /* the process is ending: nobody hears it */
	bool has_no_power;
	bool must_end, begins_anew;
	bool is_leaving, has_left; /* as planned */
	bool stays_down;
	pthread_t leaver;

	int64_t paused_until_ms;
	int64_t hangs_from_ms, hangs_until_ms;
	int64_t slow_ms;
	bool is_full;
	bool hears_witness;

	struct store *store;
	struct store_reader *reader;
	struct pair *pair;
	struct loop *loop;
	struct line *line;
	struct thread *threads;
	struct witness_caller *caller;
	struct store_consent consent; /* the pair's */
	int64_t group_head;	      /* under way */
	int64_t stored;		      /* on its disk */
	int64_t observed;	      /* of its log, compared with the truth */
	bool has[BOXES_WRITES_MAX];   /* by their number: writes that its history has */
	bool turn_due, look_due, asks;
	enum pair_role role; /* as clients were told last */
	bool is_alone;	     /* on its disk */
	bool is_level;
	int64_t apart; /* its head when it stood aside */
	bool wants;    /* asked the witness, and has not met the other since */

	bool must_not_lead; /* its database was deleted */
	bool owes_incident; /* this process saved acknowledged writes to a file */

	struct request_of *requests;
	bool clients_due;
};

/* What somebody has seen under a revision. */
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
	struct box *boxes[2];

	bool passes[2]; /* what this box sends */
	int64_t slow_ms;
	struct pipe pipes[2][1 + LINE_CHANNELS]; /* to a box */
	uint64_t last_connection;
	struct chance breaks; /* of connections by themselves */

	bool is_available; /* the policy */
	bool has_witness, witness_is_up;
	struct sim_disk *witness_disk;
	struct register_book *book;
	uint64_t last_question;

	uint32_t last_write;
	uint64_t last_request;
	struct seen_row *rows; /* in order */
	size_t row_count, row_room;
	int64_t known;	/* newest revision that a client heard of */
	int64_t forked; /* a person let a box go on: below it a revision may mean two things */
	struct acked *acked;
	size_t acked_count;
	uint32_t *leases; /* that were granted */
	size_t lease_count;
	bool kept[BOXES_WRITES_MAX]; /* in the log in the end, or in one that was kept apart */
	bool has_lost;		     /* a dead box took writes along */

	bool shown_apart[BOXES_WRITES_MAX]; /* by a box when it stood aside, answered or not */

	bool has_restores; /* the plan has the faults of restores.c */
	bool was_restored, vote_was_used;
	struct sim_disk *images[3][BOXES_IMAGES]; /* of both members, then of the witness */
};

/* The box whose event it is; the files of shim/pair know no other. */
extern struct box *boxes_current;

bool boxes_run(struct plan *plan, struct result *result, FILE *trace);
void boxes_plan(struct plan *plan, uint64_t seed);
void boxes_step(struct boxes *world, const struct step *step); /* faults.c */
void boxes_settle(struct boxes *world);			       /* settle.c */
bool boxes_until_pair(struct boxes *world);		       /* false: they do not become one */
void boxes_serve_once(struct boxes *world); /* a write and a read at each member */
bool boxes_has_restores(const struct plan *plan);
void boxes_pass(struct boxes *world, int64_t ms);
void boxes_later(struct boxes *world, enum due due, int64_t wait_ms, unsigned box, uint64_t number);
void boxes_later_with(struct boxes *world, enum due due, int64_t wait_ms, void *data);
void boxes_fail(struct boxes *world, const char *invariant, const char *format, ...)
	__attribute__((format(printf, 3, 4), noreturn));
static inline void boxes_count(struct boxes *world, enum boxes_seen seen)
{
	world->result->seen[seen]++;
}

/* --- box.c ------------------------------------------------------------------------------------ */
struct box *box_new(struct boxes *world, uint8_t number);
void box_free(struct box *box);
void box_start(struct box *box);
/* As SIGTERM: gives its right away if it can.  It is down a moment later, and stays so. */
void box_leave(struct box *box);
void box_crash(struct box *box, bool power);
void box_happen(struct box *box, enum due due, uint64_t number);
/* Dropped where the process is another one by then. */
void box_later(struct box *box, enum due due, int64_t wait_ms);
void box_later_for(struct box *box, enum due due, int64_t wait_ms, uint64_t number);
uint64_t box_lasts(const struct box *box, uint64_t ms); /* by the true clock */
bool box_is_paused(const struct box *box);
int64_t box_hangs_for_ms(const struct box *box);
/* A person's word. */
void box_wish(struct box *box, enum pair_wish wish);
/* `kedge pair replace`: the token, a moment later, or none. */
void box_invite(struct box *box, struct buffer *token);
void box_tell(const struct box *box, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* --- threads.c, loop.c, line.c, witness.c ----------------------------------------------------- */
void threads_go_on(struct box *box);
void loop_do_tasks(struct loop *loop);
void loop_do_job(struct loop *loop);
void loop_do_timer(struct loop *loop);
void line_heed_parcel(struct box *box);
void line_heed_break(struct line *line, uint64_t connection);
void witness_start(struct boxes *world, bool forgets);
void witness_stop(struct boxes *world);
bool witness_knows(const struct box *box); /* its pair */
bool witness_votes(struct boxes *world, const struct question *question);
void witness_heed(struct boxes *world, void *question);
void witness_heed_answer(struct witness_caller *caller, uint64_t number);

/* --- clients.c -------------------------------------------------------------------------------- */
enum asked { ASK_PUT, ASK_DELETE, ASK_CAS, ASK_READ, ASK_COMPACT, ASK_GRANT, ASK_DISARM };
void client_ask(struct box *port, enum asked what, struct chance *chance);
void clients_go_on(struct box *port);
void clients_hear(void *context, uint64_t session, struct buffer *message);
void clients_forget(struct box *port); /* the process is over */
bool clients_wait(const struct box *port);

/* --- check.c ---------------------------------------------------------------------------------- */
void check_box(struct box *box); /* after each event */
/* A start: what it has may be compacted before any of it is shown. */
void check_start(struct box *box);
void check_answered(struct box *port, int64_t revision, int64_t least);
void check_acked(struct box *port, uint32_t number, int64_t revision);
void check_granted(struct box *port, uint32_t lease);
/* What clients read there. */
void check_read(struct box *port, int64_t revision, unsigned key, uint32_t number);
/* It has the other's history now. */
void check_level(struct box *box);
/* The log of a box that is set aside counts as kept. */
void check_kept_apart(struct box *box);
/* Of one that is merged only what it shows must be kept. */
void check_overwritten(struct box *box);
/* A write counts as kept once a client has overwritten it at a member that showed it. */
void check_superseded(struct box *box);
void check_pair(struct boxes *world); /* in the end */

#define BOX_KEYS 6
/* Whether the run has this mistake of shim/pair/mistakes.h. */
extern enum pair_mistake pair_mistake;
#define boxes_errs(name) (pair_mistake == PAIR_MISTAKE_##name)

extern const char *const box_keys[BOX_KEYS];
uint32_t box_number_of(struct bytes value); /* the write that it is of */
unsigned box_key_of(struct bytes key);	    /* BOX_KEYS: none of them */

#endif
