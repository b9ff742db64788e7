/* SPDX-License-Identifier: Apache-2.0 */
/* loss_record.h - which of a server's own writes a repair has lost.
 *
 * A dot that is in the vector and not in the data means "deleted".  If a vector kept the dot of a
 * write that no server has, that write would be deleted when a backup brings it back.  A repair
 * therefore leaves this record, and the engine corrects its vector with it once
 * (sync/core/engine/recovery/lost_writes.h).
 *
 * The correction cannot be exact.  The keys of a transaction share a dot, so a dot stays if one of
 * them survives, and the number of gaps in a vector is limited.  The dots that stay although the
 * peer had not received them are *doubted*.  The vector lists them a second time, under the *doubt
 * actor* of their writer.  That actor never writes, and spreads to the peer like any other, so a
 * database that returns learns from its peer which dots prove nothing (returned_writes.h).
 *
 * Ownership: zeroed memory .. loss_record_fini().  The functions have no state. */
#ifndef SYNC_CORE_LEDGER_LOSS_RECORD_H
#define SYNC_CORE_LEDGER_LOSS_RECORD_H

#include "sync/core/causal/vector.h"

#define LOSS_RECORD "lost-writes"
#define LOSS_RECORD_BYTES_MAX (3 * VECTOR_BYTES_MAX + 32)

struct loss_record {
	unsigned groups; /* a bit for each group whose vector is not corrected yet */
	/* Only the resync of a recovery may apply it, because `lost` includes writes that the peer
	 * has.  Otherwise, the next incarnation does. */
	bool needs_peer;
	int64_t acked;	    /* the newest revision that the peer had acknowledged */
	struct vector lost; /* No surviving row shows these writes. */
	struct vector
		present; /* These belong in the vector, even if an earlier repair lost them. */
	struct vector doubted; /* The peer may lack these, and any of them may be incomplete. */
};

void loss_record_fini(struct loss_record *record);
bool loss_record_encode(const struct loss_record *record, struct buffer *buffer);
/* Returns a zeroed result for an empty value, and DAMAGED for a malformed one. */
enum err loss_record_decode(struct bytes value, struct loss_record *ret_record);

/* Corrects a vector.  What the peer has, which is `theirs`, is neither lost nor doubted. */
enum err loss_record_apply(const struct loss_record *record, const struct vector *theirs,
			   struct vector *vector);
/* Adds the doubts that `vector` has about the actors of `own` to the lost writes.  The engine then
 * treats its database like one that has returned, until it has adopted them from its peer again. */
enum err loss_record_forget_doubts(struct loss_record *record, const struct vector *own,
				   const struct vector *vector);
/* Adds the marks of the doubted writes to the vector: those of one site, or of all for NULL. */
enum err loss_record_mark_doubted(const struct vector *doubted, const struct site *site,
				  struct vector *vector);
/* Whether the vector marks the dot as doubted. */
bool loss_record_is_doubted(const struct vector *vector, const struct dot *dot);

#endif
