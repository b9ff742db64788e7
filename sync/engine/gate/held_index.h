/* SPDX-License-Identifier: Apache-2.0 */
/* held_index.h - finds the held changes that have a given effect (sync/merge/effect.h).
 *
 * The index is in memory, and is built from the held records.  The writer only adds to it, so an
 * operation that is undone needs no care.  It may therefore list a change that is no longer held,
 * until release.h builds it again.  A twin has no controllers, and no index.
 *
 * Threads: the writer while a job runs, and otherwise the engine's thread.
 * Limits: HELD_INDEX_BYTES_MAX.  Errors: those of the store; NOMEM (a fault). */
#ifndef SYNC_ENGINE_HELD_INDEX_H
#define SYNC_ENGINE_HELD_INDEX_H

#include "shim/base/table.h"
#include "sync/engine/internal.h"
#include "sync/ledger/held_record.h"
#include "sync/merge/change_order.h"

#define HELD_INDEX_BYTES_MAX (512 * MIB) /* about four million changes */

struct held_effect {
	struct table_node by_effect;
	struct table_node by_change;
	struct bytes key;
};

struct held_index {
	struct arena arena;
	struct table by_effect;
	struct table by_change;
	/* The remaining fields describe the last build. */
	size_t record_count;
	uint64_t notes_changed; /* the stamper's counter */
	int64_t built_ms;
	bool is_settled; /* No dependent change could be applied. */
};

static inline bool held_index_applies(const struct engine *engine)
{
	return !engine->config.ledger.space.size;
}

/* Builds engine->held_index unless it exists.  Call it before a job that can apply a change. */
enum err held_index_load(struct engine *engine);
enum err held_index_prepare(struct job *job); /* the same as the step `prepare` of a job */
enum err held_index_build(struct engine *engine);
void held_index_free(struct held_index *index);

enum err held_index_add(struct held_index *index, struct bytes key, const struct effects *effects);
bool held_index_has(const struct held_index *index, struct bytes key, uint64_t effect);
/* Returns the next change with the effect, or NULL.  Pass NULL as `previous` to get the first. */
const struct held_effect *held_index_next(const struct held_index *index, uint64_t effect,
					  const struct held_effect *previous);

/* Reads what clients see of a key, and then what they would see if it were not held. */
enum err held_values_read(struct engine *engine, struct bytes key, struct arena *arena,
			  struct shown ret_values[2]);

#endif
