/* SPDX-License-Identifier: Apache-2.0 */
/* journal_trim.h - keeps the conflict journal within JOURNAL_BYTES_MAX.
 *
 * A full journal drops the oldest entries of the key that takes the most space (eviction.h).  The
 * entries that one write has saved of one object are dropped together, because a deleted object
 * can only be restored from all of them.
 *
 * Ownership: zeroed memory .. journal_excess_fini().  Threads: journal_trim() runs on the writer.
 * Errors: those of the store, and NOMEM (a fault). */
#ifndef SYNC_CORE_LEDGER_JOURNAL_TRIM_H
#define SYNC_CORE_LEDGER_JOURNAL_TRIM_H

#include "sync/core/ledger/records.h"

struct journal_excess {
	struct journal_span *spans; /* to drop */
	size_t span_count;
	size_t count; /* of the entries in those spans */
	size_t left;  /* bytes of the entries that stay */
};

/* Reads the whole journal.  If it is too large, chooses entries so that an eighth of the limit
 * becomes free, but begins no further span after `entries_max` entries.  Replaces *excess. */
enum err journal_find_excess(struct space_reader *reader, size_t entries_max,
			     struct journal_excess *excess);
enum err journal_trim(struct space_apply *apply, const struct journal_excess *excess);
void journal_excess_fini(struct journal_excess *excess);

#endif
