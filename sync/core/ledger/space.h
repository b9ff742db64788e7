/* SPDX-License-Identifier: Apache-2.0 */
/* space.h - the store as one engine sees it: the keys of its site alone, by the site's own names.
 *
 * A hub keeps the keys of several sites in one store, those of berlin below /sites/berlin, and runs
 * an engine for each.  An engine always speaks the site's own keys: what goes into the store gets
 * the prefix here, what comes out of it loses it, and keys outside are not there.  Its records get
 * a prefix of their own.  Both prefixes are empty where the store is the site's alone; then nothing
 * is copied.
 *
 * All that the engine and its stamper ask of the store goes through this module, but for what has
 * neither key nor name in it.  The functions are those of shim/store/sync.h: the rest of their
 * contract stands there.
 *
 * A space's keys begin with its prefix and a slash.  Revisions are the store's: those at which only
 * other spaces were written are gaps in the log of this one.  When one engine begins an incarnation
 * the head jumps for all; cursors of the others stay good.  A site may be added while clients write
 * below its prefix: rows from before are one write each.
 *
 * Beside them there may be one engine for all other keys, whose prefixes are empty, too: what is
 * below /sites is not there for it.
 *
 * A site whose apiserver has another --etcd-prefix than /registry has such a space, too, of its
 * keys below /k0s: they are called as everywhere, /registry/pods/shop/web, so that rules, hubs and
 * other sites need not know.  Keys longer than SPACE_NAME_BYTES are no objects, and not there.
 *
 * Ownership: prefixes are borrowed.  Threads: those of the functions below it. */
#ifndef SYNC_CORE_LEDGER_SPACE_H
#define SYNC_CORE_LEDGER_SPACE_H

#include "shim/store/store.h"
#include "shim/store/sync.h"

struct space {
	struct bytes keys;    /* "/sites/berlin"; empty: the store's keys as they are */
	struct bytes records; /* "berlin/" */
	struct bytes others;  /* keys below it are of other spaces: "/sites"; or empty */
	struct bytes inside;  /* what stands for `keys` in the site's own names: "/registry"; or
			       * empty: nothing */
};

#define SPACE_NAME_BYTES 1024
#define SPACE_REGISTRY BYTES_LITERAL("/registry")

#define RECORD_NAME_BYTES_MAX 40

struct record_name { /* records.h has all of them */
	uint8_t data[RECORD_NAME_BYTES_MAX];
	size_t size;
	/* What follows in the record of a key: the key, borrowed, and a digest where it is cut. */
	struct bytes key;
	uint8_t digest[16];
	bool is_cut;
};

static inline struct bytes record_bytes(const struct record_name *name)
{
	return bytes_of(name->data, name->size);
}

/* A prefix of keys is empty, or begins with a slash and ends with none; and all of it has a bound
 * that leaves names of records room. */
bool space_is_sound(const struct space *space);
bool space_holds(const struct space *space, struct bytes key);
/* Of a key that it holds: the site's own name for it; a part of it, or in `room`. */
struct bytes space_inside(const struct space *space, struct bytes key,
			  uint8_t room[SPACE_NAME_BYTES]);
/* Whether a site's own name may be that of a key here. */
bool space_names(const struct space *space, struct bytes name);
/* The store's name for a key, in the arena unless it is the same. */
enum err space_outside(const struct space *space, struct bytes key, struct arena *arena,
		       struct bytes *ret_key);

/* --- on the writer ---------------------------------------------------------------------------- */

struct space_apply {
	const struct space *space;
	struct apply *store;
};

struct space_row {
	struct kv kv;
	struct bytes meta;
	bool is_deleted;
	bool is_visible;
	bool is_own; /* of this site's own writing, with apply_note() before; a put is visible */
};

enum err space_get(struct space_apply *apply, struct bytes key, struct apply_row *ret_row);
enum err space_write(struct space_apply *apply, const struct space_row *row);
enum err space_note(struct space_apply *apply, struct bytes key); /* apply_note() */
/* space_keys.c: apply_visit_keys() for a prefix that ends with a slash. */
enum err space_visit_keys(struct space_apply *apply, struct bytes prefix, apply_key_fn *fn,
			  void *context);
int64_t space_revision(const struct space_apply *apply);
enum err space_next_revision(struct space_apply *apply);

enum err space_set_state(struct space_apply *apply, struct record_name name, struct bytes value);
enum err space_get_state(struct space_apply *apply, struct record_name name, bool *ret_found,
			 struct bytes *ret_value);
enum err space_delete_state(struct space_apply *apply, struct record_name name);
enum err space_delete_states(struct space_apply *apply, struct record_name from,
			     struct record_name end, int64_t limit);

/* --- reading ---------------------------------------------------------------------------------- */

struct space_reader {
	const struct space *space;
	struct store_reader *store;
	uint8_t name[SPACE_NAME_BYTES]; /* of the last key of space_keys_next() */
};

enum err space_state_scan(struct space_reader *reader, struct record_name from,
			  struct record_name end, state_visit_fn *fn, void *context);
enum err space_state_get(struct space_reader *reader, struct record_name name, struct arena *arena,
			 bool *ret_found, struct bytes *ret_value);

/* The op names no range: it is the space. */
enum err space_log(struct space_reader *reader, const struct log_op *op, log_visit_fn *fn,
		   void *context, int64_t *ret_to);
/* All rows of (from, to] without their values, slice by slice, until *is_over; NULL: never. */
enum err space_log_all(struct space_reader *reader, int64_t from, int64_t to, log_visit_fn *fn,
		       void *context, const bool *is_over);
enum err space_key_at(struct space_reader *reader, struct bytes key, int64_t revision,
		      struct arena *arena, struct apply_row *ret_row);

enum err space_keys_open(struct space_reader *reader, const struct keys_op *op,
			 struct store_keys **ret_keys, int64_t *ret_revision);
enum err space_keys_next(struct space_reader *reader, struct store_keys *keys,
			 struct keys_row *ret_row, bool *ret_found);
enum err space_keys_get(struct space_reader *reader, struct store_keys *keys, struct bytes key,
			struct keys_row *ret_row, bool *ret_found);
/* Live keys in [from, end), neither of them empty.  It looks at all of them: a millisecond for some
 * 100,000. */
enum err space_count(struct space_reader *reader, struct bytes from, struct bytes end,
		     struct arena *arena, int64_t *ret_count);
/* The first live key in [from, end), in the arena; empty if there is none.  `from` begins with a
 * slash.  The search costs as much as space_count() of the range. */
enum err space_find(struct space_reader *reader, struct bytes from, struct bytes end,
		    struct arena *arena, struct bytes *ret_key);

#endif
