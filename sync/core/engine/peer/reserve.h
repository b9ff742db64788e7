/* SPDX-License-Identifier: Apache-2.0 */
/* reserve.h - keeps a growing site from filling its hub (sync/core/ledger/growth.h has the policy).
 *
 * If the hub refuses a window, it stops reading the site's log, in which the growth would always
 * come before the deletions that undo it.  It tries full resyncs instead, which bring only the net
 * difference, with growing pauses between them.  Windows from the hub to the site continue.
 * A window that shrinks the twin is only *delayed* if it will fit after a compaction.
 *
 * A site's growth is stored in the commit that causes it, so it survives restarts and failovers.
 * Without engine_host.headroom, all changes are admitted.
 *
 * Threads: the engine's thread, except where noted.
 * Errors: NO_SPACE for changes that are not admitted, and those of the store. */
#ifndef SYNC_CORE_ENGINE_PEER_RESERVE_H
#define SYNC_CORE_ENGINE_PEER_RESERVE_H

#include "sync/core/engine/engine.h"
#include "sync/core/ledger/growth.h"

struct entry;
struct merge;
struct stage;

struct reserve_wait { /* of one peer and group; zeroed memory: nothing was refused */
	struct growth_request request;
	int64_t refused_ms;
	int64_t pause_ms;
	int64_t until_ms;
	int64_t keys_max;    /* the most keys that the peer has reported since the refusal */
	int64_t bytes_max;   /* the same for the bytes that it uses */
	bool has_cut_window; /* The peer waits for the acknowledgment of a refused window. */
	bool is_delayed;     /* That window is requested again after the pause. */
};

struct reserve_tally {	      /* of one merge */
	struct headroom room; /* before it */
	bool has_room;	      /* `room` is known */
	struct growth_change change;
	struct growth_request refused; /* zero unless the merge was refused */
};

void reserve_count_write(struct growth_change *change, size_t bytes);
/* Adds what the merge of an entry will store. */
void reserve_count_entry(struct growth_change *change, const struct entry *entry);

/* --- merges ----------------------------------------------------------------------------------- */

void reserve_prepare(const struct engine *engine, struct reserve_tally *ret_tally);
/* On the writer, after the entries of a window.  Returns BUSY if they are not admitted.
 * later: of the window's entries that follow in other commits. */
enum err reserve_check_window(struct merge *merge, struct growth_change later);
/* On the writer: adds the merge to the growth of its sender. */
enum err reserve_charge(struct merge *merge);
/* These two tell the host what has become durable. */
void reserve_note_merged(const struct merge *merge);
void reserve_note_stored(const struct engine *engine, int64_t bytes);
/* Returns true if the window is delayed.  Otherwise, the caller must ask for a full resync. */
bool reserve_refuse_window(struct engine_peer *peer, enum group group,
			   const struct reserve_tally *tally);
/* Ends a delay, after a window was merged. */
void reserve_note_window(struct engine_peer *peer, enum group group);

/* --- full resyncs ----------------------------------------------------------------------------- */

/* Returns about how much space the entry takes in a stage. */
size_t reserve_staged_bytes(const struct engine *engine, const struct entry *entry);
/* Whether a stage may grow by added_bytes.  This function reports nothing and starts no pause. */
bool reserve_stage_fits(const struct engine *engine, size_t staged_bytes, size_t added_bytes);
/* These two start a pause if they refuse, unless `peer` is NULL. */
enum err reserve_check_page(const struct stage *stage, struct engine_peer *peer,
			    size_t staged_bytes, size_t added_bytes);
enum err reserve_check_reveal(const struct stage *stage, struct engine_peer *peer,
			      struct growth_change change);

/* --- early merges (early_merge.h) ------------------------------------------------------------- */

/* Whether the stage that the reserve has just refused is too large for any site, and freed_bytes
 * are more than it needs. */
bool reserve_is_worth_deleting_early(const struct engine_peer *peer, enum group group,
				     int64_t freed_bytes);
/* Returns NO_SPACE unless the twin may grow by net_bytes, and the next step towards that need not
 * wait for a compaction. */
enum err reserve_check_net_change(const struct stage *stage, int64_t net_bytes,
				  size_t staged_bytes);
/* Whether the change would be admitted if the site had taken nothing of the reserve. */
bool reserve_step_fits(const struct engine *engine, struct growth_change change);
/* Starts a pause, which ends early when the refused merge fits. */
void reserve_refuse_step(struct engine_peer *peer, enum group group,
			 const struct reserve_tally *tally);

/* --- the wait --------------------------------------------------------------------------------- */

/* Whether the peer's changes were refused, and no full resync has brought them since. */
bool reserve_is_refusing(const struct engine_peer *peer);
/* Whether the next full resync has to wait. */
bool reserve_is_pausing(const struct engine_peer *peer, enum group group);
/* Makes this pause and the next one the shortest, because an early merge has made progress. */
void reserve_restart_pauses(struct engine_peer *peer, enum group group);
/* Ends the pause early if the peer's health report shows that it has shrunk. */
void reserve_receive_health(struct engine_peer *peer, const struct health *health);
/* Ends the pause early if there is enough space. */
void reserve_tick(struct engine *engine);

#endif
