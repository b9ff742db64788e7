/* SPDX-License-Identifier: Apache-2.0 */
/* etcd.h - the etcd in which a hub keeps a twin (sync/mirror/mirror.h), in memory: keys with all
 * their versions, transactions, a watch; apiservers that write past the hub; and hubs that take the
 * site from each other.
 *
 * The mirror, its store and the engine over it are the daemon's own code; etcd_txn() and
 * etcd_range() are answered here.  What may go wrong: an answer is lost, an event is late or never
 * comes, the watch breaks, history is compacted meanwhile, there is no room, all of it is set back
 * to a snapshot, a request is too large, and a hub that lost the site goes on as if it had it.
 *
 * What must hold, beside what check.c lists, by the letters of the design:
 *   B2  what the record of a key says of a version is what that version is
 *   B3  a hub takes nothing away that apiservers wrote and it has not taken in
 *   B4  each commit is built upon the one before it, whichever hub made that
 *   B5  each write of an apiserver is named once, and nothing else is
 *   B6  when all is silent, etcd, mirror and site hold the same
 *   B7  changes of one resource share no revision, but for those of one write of the site
 *   B8  nothing outside the range "/sites" to "/sitet" is read or written
 *   B9  an object that a hub deleted for another one, which then did not come, is in the journal
 *   B10 the pieces that a record refers to are there, and are that record
 * B1 is what I1, I3 and I4 say.
 *
 * Ownership: etcd_new() .. etcd_free(), with the site that it is of. */
#ifndef TESTS_SIM_ETCD_H
#define TESTS_SIM_ETCD_H

#include "shim/store/group.h"
#include "sync/etcd/txn.h"
#include "sync/mirror/mirror.h"
#include "tests/sim/site.h"

#define SHADES_MAX 3
#define WATCH_AGAIN_MS 1000 /* until one that broke is there again, though nobody writes */

struct content {
	int64_t mod_revision;
	struct bytes value; /* owned */
	bool is_deleted;
	bool is_outside; /* an apiserver's */
	bool is_gap;	 /* a hub's delete of which the key's record says nothing yet */
};

struct stored { /* a key, which stays when it is deleted */
	struct bytes name;
	struct content *versions; /* ascending */
	size_t count;
	int64_t named;	    /* the newest of an apiserver's that a hub has named */
	int64_t named_then; /* when the snapshot was taken */
};

/* A hub's hold of the site: its mirror, and the watch that tells it. */
struct hold {
	struct sim_etcd *etcd;
	struct sim_site *site; /* whose store and engine are over it */
	struct mirror *mirror;
	struct value_sizes sizes;
	unsigned take; /* its number */
	char leader[16];
	int64_t told;		      /* all events up to it */
	unsigned pasts;		      /* ... of which past */
	struct store_consent consent; /* the mirror's own */
	struct store_listener listener;
	const struct store_group *group; /* that it is asked about */
	enum mirror_status rest;
	bool is_in_doubt; /* the etcd may have more than the mirror */
	bool is_reading;  /* the site is being taken */
	bool is_turning;
	unsigned turns;
	bool is_begun;
	struct buffer watermark;
};

/* A row that the etcd has, and of which nobody may have heard. */
struct applied {
	struct log_row row;
	uint8_t *bytes;
};

struct sim_etcd {
	struct world *world;
	unsigned site;
	struct stored **keys; /* in order */
	size_t key_count;
	int64_t revision;
	int64_t compacted;
	int64_t snapshot;	/* its revision; 0: none */
	struct bytes head_then; /* ... and what the site's head was */
	bool is_set_back;	/* and no hub has read it since */
	unsigned pasts;		/* how often it was */
	bool is_full;
	bool loses;	/* events, now and then */
	bool has_limit; /* on the size of a request; most objects are large in relation to it */
	struct chance chance;
	struct chance audit_chance;
	unsigned owner;			     /* which take was the last one */
	unsigned owner_then;		     /* when the snapshot was taken */
	struct sim_site *shades[SHADES_MAX]; /* of hubs that have not heard that it was taken */
	unsigned shade_count;
	unsigned takes;
	int64_t read_then; /* at which revision the last take read */

	struct applied *applied;
	size_t applied_count;
	bool is_watch_due;
};

struct sim_etcd *etcd_new(struct sim_site *site);
void etcd_free(struct sim_etcd *etcd);

/* --- what happens to it ----------------------------------------------------------------------- */
/* An apiserver reads a key and writes it. */
void etcd_write(struct sim_etcd *etcd, struct chance *chance);
void etcd_compact(struct sim_etcd *etcd, struct chance *chance);
void etcd_save(struct sim_etcd *etcd);
void etcd_set_back(struct sim_etcd *etcd);
/* Until hubs know all that apiservers wrote; and whether all etcds hold the same as their sites. */
void etcd_settle(struct world *world);
void etcd_check(const struct world *world);

/* etcd_faults.c: a step at a site that is kept in one; false: it is one as at every site. */
bool etcd_step(struct world *world, const struct step *step);
/* It was set back, and the next hub is about to read it: so is what is known of the site. */
void etcd_forget(struct sim_site *site);

/* --- hubs (etcd_hub.c) ------------------------------------------------------------------------ */
/* In place of the site's own store: a hub takes the site; ERR_AGAIN: it could not. */
enum err etcd_take(struct sim_site *site, char problem[STORE_PROBLEM_BYTES]);
struct bytes etcd_watermark(const struct sim_site *site);
void etcd_begin(struct sim_site *site); /* the engine is ready */
/* Does what waits at the mirror, as store_turn() does. */
enum err etcd_turn(struct sim_site *site);
/* What waits is answered; then, after the engine, the store is closed. */
void etcd_rest(struct sim_site *site);
void etcd_leave(struct sim_site *site);
/* The site's next hub comes while the last one still believes that it has the site. */
void etcd_overtake(struct sim_site *site);
void etcd_hear(struct sim_etcd *etcd); /* the watch tells all hubs */
void etcd_cut(struct sim_etcd *etcd);  /* ... and breaks */
/* Now and then the watch delivers a write and breaks while the hub is reading for an audit. */
void etcd_disturb_audit(struct hold *hold);
/* As hubs do every ten minutes; take: which one is to do it. */
void etcd_audit(struct sim_site *site, uint64_t take);
void etcd_end_shades(struct sim_etcd *etcd);

/* --- what is known of the site (etcd_observe.c) ----------------------------------------------- */
/* Of rows that the etcd has, and of which no hub has heard. */
void etcd_observe(struct sim_site *site);
/* An apiserver wrote what the row names. */
void etcd_note_asked(struct sim_site *site, const struct log_row *row);

/* --- within the model ------------------------------------------------------------------------- */
struct stored *etcd_find(const struct sim_etcd *etcd, struct bytes name);
const struct content *etcd_newest(const struct stored *stored); /* NULL: it is not there */
void etcd_tell_soon(struct sim_etcd *etcd);
void etcd_tell_in(struct sim_etcd *etcd, int64_t wait_ms);
/* Of a question; before and after a transaction is applied (etcd_check.c). */
void etcd_check_read(const struct hold *hold, const struct range_op *op);
void etcd_check_txn(struct hold *hold, const struct etcd_txn *txn);
void etcd_check_applied(struct hold *hold, const struct etcd_txn *txn);

#endif
