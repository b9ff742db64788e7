/* SPDX-License-Identifier: Apache-2.0 */
/* admitted.h - lets a replaced or restored site tell what it had admitted from what it had not.
 *
 * Such a site gets the whole twin in one full resync.  It must not try what it had before, because
 * its webhooks need those objects in order to start.  It should try the rest.  A site with
 * validating webhooks therefore reports to its hub:
 *
 *   the part of its vector that clouds have written | a sorted fingerprint for each held key
 *
 * The hub keeps the newest report in the record `site-admitted`, and marks the entries of its pages
 * accordingly (enum entry_admission).  An outdated report causes more trials, never fewer.
 *
 * Invariant: each cloud write in a report's vector has been effective at the site, unless its key
 * has a fingerprint, is ignored, or waits only as a dependent change.
 *
 * Threads: the engine's.  Errors: those of the store; a fault ends the engine. */
#ifndef SYNC_CORE_ENGINE_TRIAL_ADMITTED_H
#define SYNC_CORE_ENGINE_TRIAL_ADMITTED_H

#include "sync/core/message/message.h"

#define ADMITTED_PAUSE_MS 2000
#define ADMITTED_HELD_MAX 8192 /* While a site holds more keys, the hub keeps its last report. */

struct engine;
struct engine_peer;

struct admitted_exchange { /* with one peer */
	/* At a site. */
	uint64_t digest; /* of the hub's report; 0 if the hub takes none */
	int64_t due_ms;
	int64_t head; /* the next revision of the store at the last scan; 0 if there was none */
	uint64_t notes_changed;
	/* At a hub. */
	struct buffer received;
	bool is_unsaved;
};

enum err admitted_write_hello(struct engine *engine, struct arena *arena, struct hello *hello);
void admitted_read_hello(struct engine_peer *peer, const struct hello *hello);
void admitted_receive(struct engine_peer *peer, struct bytes report);
void admitted_tick(struct engine *engine);
/* Whether a report may have to be sent or saved at a later tick. */
bool admitted_is_busy(const struct engine *engine);
/* Whether this is a new machine of a site that tries changes, and its control plane has yet to
 * start.  The lack of a credential then lets nothing pass. */
bool admitted_awaits_control_plane(const struct engine *engine);
/* Sets the admission of the entries of a page. */
enum err admitted_mark(struct engine *engine, struct entry *entries, size_t count);

#endif
