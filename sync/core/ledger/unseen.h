/* SPDX-License-Identifier: Apache-2.0 */
/* unseen.h - reports to a peer which values were superseded without being seen.
 *
 * A state does not say whether the client that replaced a value had seen it.  Only the journal of
 * the site where that happened knows, and a restore of that site loses its journal.  So each entry
 * of a window or page lists digests of the key's values in the sender's journal.  The receiver
 * copies a listed value into its own journal in the transaction that removes it (journal.h).
 *
 * A digest covers the column, the stamp and the value.  It does not cover the dot, because a new
 * incarnation renames dots.
 *
 * Ownership: zeroed memory .. unseen_index_fini().  Threads: one at a time.
 * Limits: an entry lists up to UNSEEN_DIGESTS_MAX values.  Beyond that it has one digest of zeros,
 * which matches every value. */
#ifndef SYNC_CORE_LEDGER_UNSEEN_H
#define SYNC_CORE_LEDGER_UNSEEN_H

#include "sync/core/ledger/records.h"
#include "sync/core/merge/state.h"

#define UNSEEN_DIGEST_BYTES 8
#define UNSEEN_DIGESTS_MAX 256 /* 2 KiB in an entry */

struct unseen_mark {
	uint8_t key[UNSEEN_DIGEST_BYTES];
	uint8_t value[UNSEEN_DIGEST_BYTES];
};

/* A part of the journal, by key. */
struct unseen_index {
	struct unseen_mark *marks; /* ascending */
	size_t count;
	size_t capacity;
};

/* Reads the journal entries of the revisions `first` to `last`, both included. */
enum err unseen_index_load(struct unseen_index *index, struct space_reader *reader, int64_t first,
			   int64_t last);

struct unseen_cursor { /* zeroed memory is the start of the journal */
	struct record_name next;
	bool is_done;
};

/* Reads the whole journal in several calls.  Each ends before a revision for which may_read()
 * returns false.  The index can be used once the cursor is done. */
enum err unseen_index_load_part(struct unseen_index *index, struct space_reader *reader,
				struct unseen_cursor *cursor, bool (*may_read)(void *context),
				void *context);
void unseen_index_fini(struct unseen_index *index);

/* Sets `unseen` in each entry.  The lists are in the arena. */
enum err unseen_index_fill(const struct unseen_index *index, struct entry *entries, size_t count,
			   struct arena *arena);

/* Whether the list of an entry has the value. */
bool unseen_has(struct bytes list, const struct column_id *id, const struct sibling *sibling);
bool unseen_has_every_value(struct bytes list);

#endif
