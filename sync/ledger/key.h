/* SPDX-License-Identifier: Apache-2.0 */
/* key.h - the newest row of a key: what it says, and how the next one is written.
 *
 * A row may show a column otherwise than its state has it, as a hub does with nodes of a site that
 * it does not hear of (sync/engine/overlay.h).  It says so in its meta (row_meta.h), and whoever
 * reads it takes the column off first: what is told to peers, what a client's write is compared
 * with, what a delta is made against.
 *
 * What is made is in the arena.  Threads: the writer's, and for reading any that may use the
 * stamper's scope. */
#ifndef SYNC_LEDGER_KEY_H
#define SYNC_LEDGER_KEY_H

#include "shim/store/sync.h"
#include "sync/ledger/row_meta.h"
#include "sync/ledger/stamper.h"
#include "sync/merge/visible.h"

/* What clients see of it. */
static inline struct shown key_shown(const struct apply_row *row)
{
	return (struct shown){row->live, row->kv.value, NULL};
}

/* The key's state as its newest row says it; a row from before sync was on is one write.  object:
 * its value split, where the caller has that; or NULL. */
enum err key_decode(const struct stamper *stamper, const struct apply_row *row,
		    const struct object *object, struct arena *arena, struct row_meta *ret_meta,
		    struct state *ret_state);

/* What the state alone shows. */
enum err key_visible(const struct stamper *stamper, struct bytes key, const struct state *state,
		     struct arena *arena, struct visible *ret_visible);

/* Whether clients see an object of another uid than this one, or than the value's: watchers must
 * see the one go before the other comes. */
enum err key_has_other_uid(const struct apply_row *row, struct bytes uid, struct arena *arena,
			   bool *ret_has);
enum err key_has_other_object(const struct apply_row *row, struct bytes value, struct arena *arena,
			      bool *ret_has);

struct key_write {
	struct bytes key;
	const struct state *state;
	struct shown shown; /* to clients, after it; not present: a deletion */
	int64_t lease;
	bool is_heard; /* by watchers: what is shown changes */
};

/* Writes it at the revision under way, which is reserved, with this meta, which gets state and tag.
 * All rows with meta come about here but those that clients write. */
enum err key_write(struct stamper *stamper, struct space_apply *apply, const struct key_write *row,
		   struct row_meta *meta, struct arena *arena);

/* --- one key that the writer works on --------------------------------------------------------- */

struct open_key {
	struct stamper *stamper;
	struct space_apply *apply;
	struct bytes key;
	struct apply_row row;
	struct row_meta meta; /* these two after key_read_state() */
	struct state state;
	struct arena arena;
};

/* Reads its row; key_close() follows, also after an error. */
enum err key_open(struct stamper *stamper, struct space_apply *apply, struct bytes key,
		  struct open_key *ret_open);
enum err key_read_state(struct open_key *open, const struct object *object);
/* Its state and meta as a row of a revision of its own, merged and without touches: no write of
 * this site. */
enum err key_rewrite(struct open_key *open, struct shown shown, bool is_heard);
void key_close(struct open_key *open);

/* --- without its overlay ---------------------------------------------------------------------- */

/* What the row of a key shows, once split and without its overlay. */
struct bare_row {
	struct bytes value;
	struct object object;
};

/* The condition Ready; NULL: there is none. */
const struct column *overlaid_column(const struct object *object);
/* The object with another column in its place; NULL: without it. */
enum err overlaid_replace(const struct object *object, const struct column *ready,
			  struct arena *arena, struct bare_row *ret_lifted);

/* object: the value as it is shown. */
enum err overlaid_lift(const struct stamper *stamper, struct bytes key, const struct state *state,
		       const struct object *object, struct arena *arena,
		       struct bare_row *ret_lifted);

/* Of what a client wrote over such a row: ret_is_on says whether it left the overlay there. */
enum err overlaid_lift_write(const struct object *shown, const struct object *written,
			     const struct bare_row *old, struct arena *arena, bool *ret_is_on,
			     struct bare_row *ret_lifted);

/* For peers, and for deltas against it: changes value and meta where the row has an overlay. */
enum err overlaid_lift_row(const struct stamper *stamper, struct bytes key, struct apply_row *row,
			   struct arena *arena);

#endif
