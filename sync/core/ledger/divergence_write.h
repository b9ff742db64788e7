/* SPDX-License-Identifier: Apache-2.0 */
/* divergence_write.h - merges, key by key, what the other member of a pair wrote during a split
 * brain.  Both stores had the same keys before (shim/pair).
 *
 * sync/core/merge/three_way.h computes each result.  This store writes and stamps the result like a
 * client's write, so it replicates to other sites according to the rules.  Values of either member
 * that lose go to the journal, where `kedge conflicts` finds them even if the store does not use
 * sync.
 *
 * Threads: the writer.  Errors: those of the store.  Each key is merged completely or not at
 * all. */
#ifndef SYNC_CORE_LEDGER_DIVERGENCE_WRITE_H
#define SYNC_CORE_LEDGER_DIVERGENCE_WRITE_H

#include "shim/store/sync.h"
#include "sync/core/causal/dot.h"
#include "sync/core/merge/meta.h"
#include "sync/core/rules/rules.h"

struct divergence_write {
	struct store_stamp stamp; /* this store's hook, or zeros */
	const struct rules *rules;
	uint8_t here;	  /* this member's index in the pair, 0 or 1 */
	size_t journaled; /* the approximate bytes written to the journal */
};

struct divergence_write_change {
	struct bytes key;
	struct shown before; /* the common ancestor */
	struct shown there;
	int64_t lease;
	/* The sync metadata of `before` and `there`, if the store uses sync.  Conflicts that were
	 * resolved on the other member are resolved here too, even if the visible value stays
	 * (repeat.c). */
	struct bytes before_meta;
	struct bytes there_meta;
	/* The dots of the other member's writes during the split, as an encoded vector, or
	 * empty. */
	struct bytes there_writes;
	/* The common ancestor is unknown, so the change only goes to the journal.  If `before`
	 * equals `there`, it is there already. */
	bool is_kept;
};

/* Merges one change.  Each key gets its own revision. */
enum err divergence_write_merge(struct divergence_write *merger, struct apply *apply,
				const struct divergence_write_change *change);

/* Writes the value that an operator chose.  `seen` is the revision of the key's newest row as the
 * operator saw it, or 0 for none.  Returns AGAIN if the key has changed since.  The replaced value
 * goes to the journal. */
enum err divergence_write_decide(struct divergence_write *merger, struct apply *apply,
				 struct bytes key, int64_t seen, struct bytes value);

/* Reads the whole journal, and drops entries until it fits JOURNAL_BYTES_MAX (journal_trim.h).  No
 * later job continues the work, so the number of entries is not limited. */
enum err divergence_write_trim(struct store_reader *reader, struct apply *apply,
			       size_t *ret_dropped);

/* Returns the name of the pair member that a site ID in the journal stands for, or NULL. */
const char *divergence_write_box_name(const struct site *site);

#endif
