/* SPDX-License-Identifier: Apache-2.0 */
/* journal_repeats.h - lets a listing show each value of the conflict journal only once.
 *
 * A server can save a value twice: for example with an object whose deletion begins, and again when
 * its peer reports the value.  The writer cannot prevent that, because the journal has no index by
 * key.
 *
 * Ownership: zeroed memory .. journal_repeats_fini().  The nodes are in the reply's arena.
 * Errors: a lack of memory fails the reply. */
#ifndef SYNC_INSPECT_JOURNAL_REPEATS_H
#define SYNC_INSPECT_JOURNAL_REPEATS_H

#include "shim/base/table.h"
#include "sync/core/ledger/journal.h"

struct reply;

struct journal_repeats {
	struct table values;
	/* If an object was saved again, only its new edits are of interest. */
	bool wants_only_edits;
	uint64_t object; /* a digest of the last such object's key and revision */
};

/* Adds an entry, and returns whether it repeats an earlier one.  Call it in the journal's order. */
bool journal_repeats_add(struct journal_repeats *repeats, struct reply *reply, struct bytes name,
			 const struct journal_entry *entry);
void journal_repeats_fini(struct journal_repeats *repeats);

#endif
