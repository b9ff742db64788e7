/* SPDX-License-Identifier: Apache-2.0 */
/* stage.h - the states that a full resync has fetched and not merged yet.
 *
 * Each peer and group has its own *stage*, with one durable record for each key.  Neither clients
 * nor peers see these records, and the vector does not count them.  They outlast an interrupted
 * resync, and the next resync fetches only those again that are outdated (ask_reuse.c).
 *
 * Threads: the engine's thread.  Errors: DAMAGED (a fault) for a record that cannot be decoded,
 * and those of the store. */
#ifndef SYNC_CORE_ENGINE_RESYNC_STAGE_H
#define SYNC_CORE_ENGINE_RESYNC_STAGE_H

#include "sync/core/engine/internal.h"
#include "sync/core/engine/scan_slice.h"

#define STAGE_KEPT_MS (30LL * 86400 * 1000) /* for a peer that does not return */

struct stage {
	struct engine *engine;
	struct site peer;
	enum group group;
};

struct staged_key {
	struct entry entry;
	uint64_t overlap;   /* stage_overlap(), when the entry was fetched */
	int64_t fetched_ms; /* the date of that */
};

static inline struct record_name stage_record(const struct stage *stage, struct bytes key)
{
	return record_staged(&stage->peer, stage->group, key);
}

/* Returns how many records one commit may write or delete. */
size_t stage_records_max(const struct engine *engine);
/* Returns NO_SPACE unless the disk and the quota have room for the merge of a stage with that many
 * bytes.  `peer` is NULL while there is no connection. */
enum err stage_check_room(const struct stage *stage, struct engine_peer *peer, size_t bytes);
/* The same check, which reports nothing. */
bool stage_fits(const struct stage *stage, size_t bytes);
/* After that error, the next attempt waits for room, because each attempt costs traffic.  It waits
 * twice as long each time, up to a few minutes, because the peer may have deleted data. */
bool stage_waits_for_room(struct engine_peer *peer, enum group group);

/* Encodes the record for one entry of a page, into the arena. */
enum err stage_encode(const struct staged_key *staged, struct arena *arena,
		      struct bytes *ret_value);
/* The entry is in the arena. */
enum err stage_get(const struct stage *stage, struct bytes key, struct arena *arena,
		   struct staged_key *ret_staged);
enum err stage_has(const struct stage *stage, struct bytes key, bool *ret_has);
/* The key and the scratch memory are valid during the call.  An error ends the scan. */
typedef enum err stage_visit_fn(void *context, const struct staged_key *staged,
				struct arena *scratch);

struct stage_cursor { /* zeroed memory .. buffer_fini(&next_key) */
	struct buffer next_key;
	bool is_done;
};

/* Continues at the cursor until the slice is over or the stage ends. */
enum err stage_scan(const struct stage *stage, struct stage_cursor *cursor,
		    struct scan_slice *slice, stage_visit_fn *fn, void *context);

/* Decodes the state of an entry in a page.  MALFORMED: a merge would refuse the entry. */
enum err stage_state(const struct entry *entry, struct arena *arena, struct state *ret_state);
/* Computes a digest of those dots of a local row that the peer's vector contains.  It is 0 if the
 * peer has seen nothing of the row. */
enum err stage_overlap(const struct engine *engine, const struct apply_row *row,
		       const struct vector *theirs, struct arena *arena, uint64_t *ret_overlap);

/* Deletes the stages that are older than STAGE_KEPT_MS, unless a resync is under way. */
void stage_expire(struct engine *engine);

#endif
