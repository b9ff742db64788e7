/* SPDX-License-Identifier: Apache-2.0 */
/* key.h - decodes the newest row of a key, and writes the next row.
 *
 * A row may show a field with another value than its state has.  A hub uses such an overlay for the
 * Nodes of a disconnected site (sync/core/engine/apply/overlay.h).  The row's metadata records the
 * overlay (row_meta.h).  Readers remove it first, before they send the value to a peer, compare a
 * client's write with it, or compute a delta against it.
 *
 * Results are in the arena.
 * Threads: the writer.  Any thread that may use the stamper's scope may call the functions that
 * only read. */
#ifndef SYNC_CORE_LEDGER_KEY_H
#define SYNC_CORE_LEDGER_KEY_H

#include "shim/store/sync.h"
#include "sync/core/ledger/row_meta.h"
#include "sync/core/ledger/stamper.h"
#include "sync/core/merge/visible.h"

/* Returns the value of the row as clients see it. */
static inline struct shown key_shown(const struct apply_row *row)
{
	return (struct shown){row->live, row->kv.value, NULL};
}

/* Decodes a key's state from its newest row.  A row from before sync was enabled counts as one
 * write. */
enum err key_decode(const struct stamper *stamper, const struct apply_row *row, struct arena *arena,
		    struct row_meta *ret_meta, struct state *ret_state);

struct split_row {
	const struct apply_row *row;
	const struct object *object; /* the row's value split into fields, or NULL */
};

/* As key_decode(), for a caller that has already split the value. */
enum err key_decode_split(const struct stamper *stamper, struct split_row split,
			  struct arena *arena, struct row_meta *ret_meta, struct state *ret_state);

/* Computes the effective value from the state alone. */
enum err key_visible(const struct stamper *stamper, struct bytes key, const struct state *state,
		     struct arena *arena, struct visible *ret_visible);

/* These two check whether clients see an object with another UID than `uid`, or than that of
 * `value`.  Watchers must see the old object's delete before the new object. */
enum err key_has_other_uid(const struct apply_row *row, struct bytes uid, struct arena *arena,
			   bool *ret_has);
enum err key_has_other_object(const struct apply_row *row, struct bytes value, struct arena *arena,
			      bool *ret_has);

struct key_write {
	struct bytes key;
	const struct state *state;
	struct shown shown; /* what clients see afterwards; a deletion if not present */
	int64_t lease;
	bool is_heard; /* the visible value changes, so watchers get an event */
	const struct apply_row *before;
};

/* Writes the row at the current revision, which it reserves.  It adds the state and the tag to
 * `meta`.  Every row with metadata is written here, except for clients' writes. */
enum err key_write(struct stamper *stamper, struct space_apply *apply, const struct key_write *row,
		   struct row_meta *meta, struct arena *arena);

/* Begins a revision for a write that the engine makes itself, and returns its dot and stamp. */
enum err key_begin_own_write(struct stamper *stamper, struct space_apply *apply,
			     struct sibling *ret_write);

/* --- a key that the writer has opened --------------------------------------------------------- */

struct open_key {
	struct stamper *stamper;
	struct space_apply *apply;
	struct bytes key;
	struct apply_row row;
	struct row_meta meta; /* key_read_state() sets this field and the next */
	struct state state;
	struct arena arena;
};

/* Reads the key's newest row.  Call key_close() afterwards, even after an error. */
enum err key_open(struct stamper *stamper, struct space_apply *apply, struct bytes key,
		  struct open_key *ret_open);
/* As key_decode().  object: the row's value split into fields, if the caller has it, or NULL. */
enum err key_read_state(struct open_key *open, const struct object *object);
/* Writes the key's state and metadata as a row with its own revision.  The row is marked as merged
 * and has no touches, so it does not count as a write of this site. */
enum err key_rewrite(struct open_key *open, struct shown shown, bool is_heard);
void key_close(struct open_key *open);

/* --- overlays --------------------------------------------------------------------------------- */

/* The value of a row without its overlay, whole and split into fields. */
struct bare_row {
	struct bytes value;
	struct object object;
};

/* Returns the Ready condition, the token of a Secret (service_token.h), or NULL. */
const struct column *overlaid_column(const struct object *object);
/* Returns the object with its Ready condition replaced by `ready`, or removed if that is NULL. */
enum err overlaid_replace(const struct object *object, const struct column *ready,
			  struct arena *arena, struct bare_row *ret_lifted);

/* Removes the overlay in place.  On entry, row->object is the value as clients see it. */
enum err overlaid_lift(const struct stamper *stamper, struct bytes key, const struct state *state,
		       struct arena *arena, struct bare_row *row);

/* Removes the overlay from a client's write to an overlaid row, in place.  ret_is_on: the client
 * left the overlay unchanged. */
enum err overlaid_lift_write(const struct object *shown, const struct bare_row *old,
			     struct arena *arena, struct bare_row *write, bool *ret_is_on);

/* Removes any overlay from the row's value and metadata, for peers and for deltas against the
 * row. */
enum err overlaid_lift_row(const struct stamper *stamper, struct bytes key, struct apply_row *row,
			   struct arena *arena);

#endif
