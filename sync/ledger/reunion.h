/* SPDX-License-Identifier: Apache-2.0 */
/* reunion.h - a store takes in what another one wrote apart from it, key by key; both had the same
 * keys before (shim/pair).
 *
 * What becomes of a key says sync/merge/apart.h.  The result is a write of this store like a
 * client's, and stamped like one; so other sites hear of it as the rules want.  What it does not
 * show of either goes to the journal, where `kedge conflicts` finds it, also in a store that syncs
 * with nobody.
 *
 * Threads: the writer's.  Errors: the store's; a key is taken in whole or not at all. */
#ifndef SYNC_LEDGER_REUNION_H
#define SYNC_LEDGER_REUNION_H

#include "shim/store/sync.h"
#include "sync/causal/dot.h"
#include "sync/merge/meta.h"
#include "sync/rules/rules.h"

struct reunion {
	struct store_stamp stamp; /* this store's; or zeroed */
	const struct rules *rules;
	uint8_t here;	  /* which box of the pair; the other one is there */
	size_t journaled; /* about so many bytes went to the journal */
};

struct reunion_change {
	struct bytes key;
	struct shown before; /* what both had */
	struct shown there;
	int64_t lease;
	/* Of a store that syncs, of those rows: siblings that somebody closed there are closed
	 * here, too, also where what is shown stays (repeat.c). */
	struct bytes before_meta;
	struct bytes there_meta;
};

/* Each key gets a revision of its own. */
enum err reunion_take(struct reunion *reunion, struct apply *apply,
		      const struct reunion_change *change);

/* What a person decides: the value for a key that is about what the person saw, revision `seen` of
 * its newest row, 0 for none; else AGAIN.  What it replaces goes to the journal. */
enum err reunion_decide(struct reunion *reunion, struct apply *apply, struct bytes key,
			int64_t seen, struct bytes value);

/* Beyond JOURNAL_BYTES_MAX the oldest entries go, of those that the reader finds.  It reads all. */
enum err reunion_trim(struct store_reader *reader, struct apply *apply);

/* By which the journal knows the boxes of a pair; NULL: it is none of them. */
const char *reunion_box_name(const struct site *site);

#endif
