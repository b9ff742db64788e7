/* SPDX-License-Identifier: Apache-2.0 */
/* held_index.h - finds the held changes that another change needs (sync/core/merge/effect.h).
 *
 * A change is listed under each of its effects.  If it protects an object, it is also listed under
 * the deletion of the owner, and of each ancestor of that owner.  A version of an atomic object
 * that lost a conflict is hidden as a held change is, so its protections are listed too.  So is the
 * creation of an object that lost to another with the same name.  A protection that a write has
 * ended stays listed until the peer has seen that write (sync/core/ledger/withdrawn.h).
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
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/merge/change_order.h"

#define HELD_INDEX_BYTES_MAX (512 * MIB) /* about four million changes */
/* The guarded deletions of namespaces and definitions are listed under this need. */
#define HELD_INDEX_GUARDED UINT64_MAX

struct held_effect {
	struct table_node by_effect;
	struct table_node by_change;
	struct bytes key;
	uint64_t effect;
	bool has_lost;	   /* The change is not held, but has lost a conflict. */
	bool is_withdrawn; /* A write has replaced the change (sync/core/ledger/withdrawn.h). */
	bool is_namesake;  /* It created an object that has lost to another with the same name. */
};

struct held_protection;

struct held_index {
	struct arena arena;
	struct table by_effect;
	struct table by_change;
	struct held_protection *protections; /* The newest one is first. */
	/* The remaining fields describe the last build. */
	size_t record_count;
	size_t effect_count;
	uint64_t notes_changed;	   /* the stamper's counter */
	int64_t oldest_withdrawal; /* its revision, or 0 */
	int64_t built_ms;
	bool is_settled; /* No dependent change could be applied. */
};

/* Builds engine->held_index unless it exists, and adds the current ancestors of its protections.
 * It also loads the webhooks (trials.h).  Call it before a job that can apply a change. */
enum err held_index_load(struct engine *engine);
enum err held_index_prepare(struct job *job); /* the same as the step `prepare` of a job */
enum err held_index_build(struct engine *engine);
void held_index_free(struct held_index *index);

/* values: as held_values_read() returns them. */
enum err held_index_add(struct held_index *index, struct bytes key, const struct shown values[2],
			struct arena *scratch);
enum err held_index_add_guarded(struct held_index *index, struct bytes key,
				const struct held_record *held);
enum err held_index_add_losers(struct held_index *index, const struct scope *scope,
			       struct bytes key, const struct state *state);
/* Returns the key's change if it has the effect, or NULL. */
const struct held_effect *held_index_find(const struct held_index *index, struct bytes key,
					  uint64_t effect);
/* Returns the next change that is listed under the need, or NULL.  Pass NULL as `previous` to get
 * the first. */
const struct held_effect *held_index_next(const struct held_index *index, uint64_t need,
					  const struct held_effect *previous);

/* Reads what clients see of a key, and then what they would see if it were not held. */
enum err held_values_read(struct engine *engine, struct bytes key, struct arena *arena,
			  struct shown ret_values[2]);

#endif
