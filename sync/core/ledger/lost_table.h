/* SPDX-License-Identifier: Apache-2.0 */
/* lost_table.h - the lost edits and their acknowledgments, in a table that both sides share.
 *
 * An entry stands for the edits of one key that one side wrote up to a stamp.  Of two entries for
 * the same key and side, the one with the later stamp counts, and then the later phase.  Tables can
 * therefore be merged in any order, and an acknowledgment never covers a later edit.
 *
 * The encoding consists of varints: the floor, and for each entry its ID, stamp, phase and date,
 * followed by its length-prefixed key.  A malformed table counts as empty.
 *
 * Ownership: a table is in an arena, and points into the bytes that it was read from.  Pure, except
 * for the functions that use the record.  Errors: those of the store; NOMEM (a fault).
 * Limits: see below. */
#ifndef SYNC_CORE_LEDGER_LOST_TABLE_H
#define SYNC_CORE_LEDGER_LOST_TABLE_H

#include "sync/core/ledger/stamper.h"

/* These keep the encoding below 100 kB, and a typical full one at 40 kB. */
#define LOST_KEYS_MAX 128   /* entries that have not ended; the newest ones are dropped */
#define LOST_ENDED_MAX 1024 /* the oldest ones are dropped, and raise the floor */
#define LOST_KEY_BYTES_MAX 512 /* a longer key is truncated */
#define LOST_TABLE_BYTES_MAX (128 * KIB)
#define LOST_ARENA_BYTES MIB /* enough to read and merge two tables */

enum lost_side { LOST_AT_SITE, LOST_AT_HUB, LOST_SIDES }; /* where the edit was written */

enum lost_phase {
	LOST_WARNS,
	LOST_LISTED, /* acknowledged, but still listed as the conflict of a Helm release */
	LOST_ENDED,  /* The entry has no key and no date. */
};

struct lost_entry {
	uint64_t id; /* a digest of the key and the side */
	hlc_stamp stamp;
	enum lost_phase phase;
	int64_t since_ms;
	struct bytes key;
};

struct lost_table {
	hlc_stamp floor; /* All edits up to this stamp count as acknowledged. */
	struct lost_entry *entries;
	size_t count;
};

struct loss {			      /* of one key */
	hlc_stamp stamps[LOST_SIDES]; /* of the newest lost edit of each side; 0: none */
	int64_t since_ms;
};

static inline bool loss_is_any(const struct loss *loss)
{
	return loss->stamps[LOST_AT_SITE] || loss->stamps[LOST_AT_HUB];
}

enum err lost_table_decode(struct bytes value, struct arena *arena, struct lost_table *ret_table);
/* Applies the limits first.  Equal tables have equal bytes, and an empty table has none. */
enum err lost_table_encode(struct lost_table *table, struct arena *arena, struct bytes *ret_value);
uint64_t lost_table_digest(struct bytes value); /* never 0 */

void lost_table_add(struct lost_table *table, const struct lost_entry *entry);
void lost_table_add_loss(struct lost_table *table, struct bytes key, const struct loss *loss,
			 enum lost_phase phase);
/* Moves the key's entries to this phase, unless they are in a later one. */
void lost_table_advance(struct lost_table *table, struct bytes key, enum lost_phase phase);

/* Returns the key's entry for the side, or NULL. */
struct lost_entry *lost_table_find(const struct lost_table *table, struct bytes key,
				   enum lost_side side);
/* Returns the key's first entry that is not past this phase, or NULL. */
const struct lost_entry *lost_table_first(const struct lost_table *table, struct bytes key,
					  enum lost_phase phase);
bool lost_table_acknowledges(const struct lost_table *table, struct bytes key,
			     const struct loss *loss);

/* --- the record ------------------------------------------------------------------------------- */

enum err lost_table_read_bytes(struct space_reader *reader, struct arena *arena,
			       struct bytes *ret_value);
enum err lost_table_read(struct space_reader *reader, struct arena *arena,
			 struct lost_table *ret_table);

struct lost_update { /* on the writer */
	struct stamper *stamper;
	struct space_apply *apply;
	struct arena arena;
	struct bytes stored;
	struct lost_table table;
};

/* Always call lost_update_end() afterwards, with the result so far.  It stores a changed table. */
enum err lost_update_begin(struct lost_update *update, struct stamper *stamper,
			   struct space_apply *apply);
enum err lost_update_end(struct lost_update *update, enum err e);

#endif
