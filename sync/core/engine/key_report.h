/* SPDX-License-Identifier: Apache-2.0 */
/* key_report.h - what the engine knows of single keys, for whoever tells people of it.
 *
 * Keys are the site's own, whatever the store calls them (space.h).
 * Threads: the engine's.  A reader and an arena are the caller's; what is found is in the arena.
 * Errors: the store's; NOMEM. */
#ifndef SYNC_CORE_ENGINE_KEY_REPORT_H
#define SYNC_CORE_ENGINE_KEY_REPORT_H

#include "sync/core/engine/engine.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/ledger/records.h"
#include "sync/core/ledger/scope.h"
#include "sync/core/ledger/shed_keys.h"
#include "sync/core/ledger/space.h"
#include "sync/core/merge/state.h"

struct key_report {
	struct bytes key;
	bool found;    /* any row is there */
	bool in_scope; /* it travels; else there is no state */
	bool live;     /* clients see it */
	struct bytes value;
	int64_t newest_revision;  /* of any row: what decisions are about */
	int64_t visible_revision; /* what clients know as its mod_revision */
	struct state state;
	bool is_held;
	struct held_record held;
	struct key_policy policy; /* points to the scope: not to be copied */
};

/* The rules and the hubs by which things are ranked now. */
enum err engine_scope(const struct engine *engine, struct scope **ret_scope);

/* The engine's space, read by somebody else's reader. */
struct space_reader engine_reader(const struct engine *engine, struct store_reader *reader);
/* The engine's own reader, and the newest revision that it can read. */
struct space_reader *engine_own_reader(struct engine *engine);
int64_t engine_revision(const struct engine *engine);
/* Whether a change may be waiting for its first trial (trials.h). */
bool engine_has_untried(const struct engine *engine);
/* No key of the engine's own key space was written after this revision. */
int64_t engine_last_write(const struct engine *engine);

/* At a hub: whether the site is disconnected, and had not acknowledged this revision before. */
bool engine_is_undelivered(const struct engine *engine, int64_t revision);

enum err engine_report_key(struct engine *engine, struct space_reader *reader,
			   const struct scope *scope, struct bytes key, struct arena *arena,
			   struct key_report *ret_report);

/* Keys of RECORD_HELD or RECORD_SIBLINGS, and entries of RECORD_JOURNAL by their names, from the
 * first that is not before `from` (without the kind's prefix) on. */
typedef bool record_visit_fn(void *context, struct bytes name, struct bytes value);
enum err engine_records(struct space_reader *reader, enum record_kind kind, struct bytes from,
			record_visit_fn *fn, void *context);

/* Each visits at most SHED_KEYS_MAX keys: those whose value at the hub is too large to be sent,
 * those that differ at the peer because of damage, and those whose conflicting versions recently
 * went to the journal because they were too large. */
enum err engine_unsendable_keys(struct engine *engine, shed_key_fn *fn, void *context);
enum err engine_mismatched_keys(struct engine *engine, shed_key_fn *fn, void *context);
enum err engine_shed_keys(struct engine *engine, shed_key_fn *fn, void *context);

#endif
