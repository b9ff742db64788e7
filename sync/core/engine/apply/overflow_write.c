/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/apply/overflow.h"

#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/shed_keys.h"
#include "sync/core/ledger/unseen.h"
#include "sync/core/ledger/unsendable.h"
#include "sync/core/merge/shed.h"

#define LARGE_META_BYTES (META_BYTES_MAX / 4) /* a state from which versions were shed has more */

enum err overflow_shed(struct merge *merge, struct bytes key, const struct policy *policy,
		       struct state *merged, bool *ret_is_shed)
{
	struct stamper *stamper = merge->engine->stamper;
	const struct ending ending = {.stamper = stamper,
				      .apply = merge->apply,
				      .key = key,
				      .by = {identity_self(stamper->identity), 0}};
	const struct state whole = *merged;
	size_t weight = state_weight(&whole);
	enum err e;

	*ret_is_shed = false;
	if (weight <= STATE_WEIGHT_MAX)
		return ERR_OK;
	e = state_shed(&whole, policy, STATE_WEIGHT_MAX, &merge->arena, merged);
	if (e || state_weight(merged) == weight)
		return e;
	*ret_is_shed = true;
	merge->counts.overflows++;
	e = journal_removed(&ending, &whole, merged);
	if (!e)
		e = shed_keys_add(merge->apply, key, ledger_wall_ms(&stamper->config));
	return e ? e
		 : merge_note(
			   merge, NOTICE_TOO_LARGE, key,
			   BYTES_LITERAL("its conflicting versions exceed 15 MiB, so some of them"
					 " were moved to the conflict journal. Sync continues."
					 " Run `kedge conflicts show KEY`"));
}

struct bytes overflow_unseen(const struct entry *entry)
{
	static const uint8_t every_value[UNSEEN_DIGEST_BYTES];

	return entry->meta.size > LARGE_META_BYTES ? bytes_of(every_value, sizeof(every_value))
						   : entry->unseen;
}
