/* SPDX-License-Identifier: Apache-2.0 */
/* site.h - one simulated site: the real store on a disk in memory, stamper,
 * engine, and what the simulator has seen of them.
 *
 * What a site holds is known from its log alone: after each turn of the store
 * its new rows are read, and every check compares those with the oracle.
 *
 * Ownership: site_new .. site_free. */
#ifndef TESTS_SIM_SITE_H
#define TESTS_SIM_SITE_H

#include "shim/store/sync.h"
#include "sync/core/engine/engine.h"
#include "sync/core/ledger/space.h"
#include "sync/core/ledger/stampers.h"
#include "tests/sim/consent.h"
#include "tests/sim/disk.h"
#include "tests/sim/world.h"

struct sim_etcd;
struct hold;

#define WRITE_KEYS_MAX 4 /* of one transaction */

struct client_op { /* a write on its way, or one whose answer never came */
	struct op op;
	struct arena arena;
	unsigned site;
	unsigned keys[WRITE_KEYS_MAX];
	struct bytes values[WRITE_KEYS_MAX]; /* NULL data: a delete */
	unsigned key_count;
	unsigned tries; /* left, when the CAS is lost */
	unsigned found; /* rows of it, in this turn */
	uint64_t chance;
	struct compare compares[WRITE_KEYS_MAX];
	struct request requests[WRITE_KEYS_MAX];
	struct client_op *next;
};

struct waiting { /* for the disk */
	struct op *op;
	struct client_op *client; /* NULL: the engine's */
	struct sim_site *site;	  /* whose engine */
};

/* What clients know of a key that waits for a person, where it does (waits.h). */
struct view {
	bool is_known; /* what is here was read after the key's newest row */
	bool waits;
	bool is_stopped; /* by the breaker */
	struct fact_set facts;
};

struct held_key { /* what the newest row of a key says */
	bool seen;
	bool live;
	int64_t mod_revision;
	struct bytes value; /* owned; counts where live */
	size_t meta_bytes;
	size_t state_bytes; /* of it, what is the state's */
	struct fact_set facts;
	struct view view;
	bool rejected; /* by a person; the row that comes of it was not seen yet */
	bool approved; /* by a person, and the key was still seen to wait */
	bool is_ahead; /* of the vector, because an unfinished reveal has merged it */
	bool due;      /* a new row, or a newly known write: to be compared */
};

struct moment { /* what the site had taken in at a revision of its */
	int64_t revision;
	struct known known;
};

struct seen_event { /* of its watch stream */
	int64_t revision;
	unsigned key;
	bool deleted;
	uint32_t sum; /* of the value */
};

struct history { /* what can be known of the site's past; a backup keeps one,
                    too */
	struct known known;
	struct moment *moments;
	size_t moment_count;
	struct seen_event *events;
	size_t event_count;
	struct held_key held[KEYS_MAX];
	int64_t head;
	int64_t repaired_at; /* the head after a repair that lost all records; 0: none did */
};

void history_fini(struct history *history);
void history_copy(const struct history *history, struct history *ret_copy);
/* What the site had taken in at the revision. */
const struct known *history_at(const struct history *history, int64_t revision);

enum image_kind {
	IMAGE_BACKUP,
	IMAGE_KEPT,  /* the database that was lost or replaced last: losses.h */
	IMAGE_SPARE, /* used during an exchange */
	IMAGE_KINDS
};

struct image {		       /* an earlier state of a site */
	struct sim_disk *disk; /* or NULL; only a host has it */
	struct history history;
	struct actor self;
};

struct sim_site {
	struct world *world;
	unsigned number;
	unsigned circle;
	/* Whose process, disk and store it lives in: its own, or a hub's that keeps several sites.
	 * What belongs to the process stands there, and pointers to the parts here as well. */
	struct sim_site *host;
	struct space space;
	char twin_name[8];
	char space_names[2][16];
	char watermark_name[16]; /* the file on the disk */
	bool is_hub;
	const struct gates *gates; /* or NULL */
	bool lets_in;		   /* a person does */
	bool waits;		   /* by its gates, for a person: waits.h */
	uint8_t cluster;	   /* counts how often a twin has joined again: removal.h */
	int64_t acked_at_removal;  /* the site's acknowledgment in the hub's memory ... */
	int64_t acked_at_join;	   /* ... and as the hub knows it when the site joins again */
	bool was_restored;
	bool is_readmitting; /* the hub has not compared with the site since */

	/* Its store is a hub's mirror of this etcd, and the disk that hub's scratch; or NULL. */
	struct sim_etcd *etcd;
	struct hold *hold; /* the hub's; NULL: none has it */
	bool is_shade;	   /* the hub has lost the site to another, and has not heard of it */

	struct sim_disk *disk;
	struct image images[IMAGE_KINDS];
	bool full; /* its disk */

	bool running;
	uint64_t life;
	struct clock clock;
	int64_t skew_ms;
	bool clock_dead;
	int64_t slow_ms;
	unsigned rule_set;
	struct chance chance; /* the engine's */
	struct store *store;
	struct store_reader *reader;
	struct stampers *stampers; /* the host's; NULL: it keeps one site alone */
	struct stamper *stamper;
	struct engine *engine;
	uint64_t disk_id;
	int64_t compare_every_ms;
	size_t window_bytes; /* 0: the default */
	size_t page_keys;
	size_t page_bytes;
	int64_t hold_revisions;
	bool was_ready;
	bool crashed;
	bool vanishes;		/* its machine goes, and its links without a word */
	bool starting;		/* its log is read anew: no events come with rows */
	bool restarted;		/* nothing may be known but what was */
	struct known revealing; /* A reveal that continues after the start adds these writes. */
	bool jumps;		/* its revisions may have been moved forward */
	bool connecting;	/* engine_connected() has not given the peer yet */
	unsigned connecting_link;

	struct waiting *waiting;
	size_t waiting_count;
	size_t under_way; /* of them, given to the store */
	bool turn_due;
	bool clients_waited; /* A merge made clients wait when the last turn began. */
	struct consent consent;
	struct op **done; /* during a turn */
	size_t done_count;
	struct client_op *maybes; /* answers never came */
	int64_t next_tick_ms;

	struct history now;
	uint64_t rows;	    /* seen, but for those of barriers */
	size_t seen_events; /* of its watch stream, compared with rows */
	struct actor self;
	bool may_reuse;		   /* set back with its watermark, and nobody has told it yet */
	bool undoes;		   /* was set back to undo what came after: undo.h */
	struct known forgotten;	   /* of its own, set back: others may bring it back */
	struct known claimed_then; /* ... and had done so when its etcd was saved */
};

/* All that live in the same process, itself among them. */
#define for_each_guest(guest, process)                                                             \
	for (unsigned guest##_at = 0; guest##_at < (process)->world->site_count; guest##_at++)     \
		for (struct sim_site *guest = (process)->world->sites[guest##_at];                 \
		     guest && guest->host == (process); guest = NULL)

struct sim_site *site_new(struct world *world, unsigned number);
void site_free(struct sim_site *site);
/* Frees the disks of all images, so that the site cannot return to them. */
void site_drop_images(struct sim_site *host);
/* It lives below a prefix of its own in the store of `host`. */
void site_keep_at(struct sim_site *site, struct sim_site *host);
/* Its key of this name; KEYS_MAX: none. */
unsigned site_key_of(const struct sim_site *site, struct bytes key);
struct space_reader site_reader(const struct sim_site *site);

void site_start(struct sim_site *site);
void site_set_rules(struct sim_site *site);
/* Orderly; what waits is dropped unanswered. */
void site_stop(struct sim_site *site);
/* The process dies, and the disk with it when power goes. */
void site_crash(struct sim_site *site);
/* They are no longer on the disk. */
void site_drop_maybes(struct sim_site *site);
bool site_is_ready(const struct sim_site *site);
/* Whether its disk may hold more than was seen of it: after a crash, and while it begins an
 * incarnation, when it says of nothing what it knows. */
bool site_may_hold_more(const struct sim_site *site);

/* Gives an op to the store, as soon as the disk has time. */
void site_submit(struct sim_site *site, struct op *op, struct client_op *client);
void site_turn(struct sim_site *site);
void site_plan_turn(struct sim_site *site, int64_t wait_ms);
/* Of a copy of a site that runs: it is the next one, and has nothing of what runs. */
void site_become_next(struct sim_site *site);
/* What a hub still does that has lost the site; and its end. */
void site_turn_shade(struct sim_site *shade);
void site_end_shade(struct sim_site *shade);
void site_tick(struct sim_site *site);
/* A person lets in what the site holds, or rejects it; false: there is nothing. */
bool site_let_in(struct sim_site *site);
bool site_reject(struct sim_site *site);
/* After everything that the engine was told. */
void site_after_input(struct sim_site *site);
const char *site_name(const struct sim_site *site);

void site_connect(struct sim_site *site, unsigned link, unsigned end);
void site_disconnect(struct sim_site *site, unsigned link, unsigned end);
void site_receive(struct sim_site *site, unsigned link, unsigned end, struct bytes message);

void site_add_event(struct sim_site *site, int64_t revision, struct bytes key, bool deleted,
		    struct bytes value);
/* Of a set of writes, those of events or those of all other keys: each group of
 * keys has a vector of its own. */
struct known known_in(const struct world *world, const struct known *known, bool events);

/* Visible changes of a commit go to the site's watch stream. */
void site_note_events(struct sim_site *host, const struct store_commit *commit);

/* Reads new rows of the log, and compares (observe.c). */
void site_observe(struct sim_site *site);

void site_check(struct sim_site *site);
/* Whether the site's vector has the write, or an unfinished reveal has merged it. */
bool site_has_heard(const struct sim_site *site, unsigned number);
/* Adds the writes of the key that the site's stored vector or its unfinished reveal has. */
void site_add_stored(const struct sim_site *site, unsigned key, struct known *known);
/* Whether what others write of the key is held at this site. */
bool site_is_gated(const struct sim_site *site, unsigned key);
/* Whether all writes that the token names are in the site's vector now. */
bool site_has_taken_in(const struct sim_site *site, enum group group, const struct vector *token);
/* After a start: the store holds what it had acknowledged. */
void site_check_started(struct sim_site *site);
void site_check_sent(struct sim_site *site, struct bytes message);
void site_check_received(struct sim_site *site, struct bytes message);
/* The site has found out that its dots may have been given out before: its
 * writes since then have new ones.  false: the dot is no such one. */
bool site_restamp(struct sim_site *site, unsigned key, const struct dot *dot);

/* Whether each change that clients see is a commit, as at a hub whose twins are in an etcd: then
 * the newer of two writes may be there for a moment without the older. */
static inline bool site_changes_alone(const struct sim_site *site)
{
	return site->etcd || (site->space.keys.size && site->host->consent.overtakes);
}

#endif
