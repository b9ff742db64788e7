/* SPDX-License-Identifier: Apache-2.0 */
/* site_holds.h - what a hub knows about the changes that the site of a twin holds, and the
 * decisions of the hub's operators on them.
 *
 * Both are in the record `site-holds`, so they move with the twin.  A decision is durable before it
 * is acknowledged or sent.  The hub sends the next one when the outcome is durable too.
 *
 * Ownership: the engine's.  Threads: the engine's.  All texts are untrusted input from the site. */
#ifndef SYNC_ENGINE_SITE_HOLDS_H
#define SYNC_ENGINE_SITE_HOLDS_H

#include "sync/core/engine/apply/decide.h"

#define SITE_DECISIONS_MAX 40 /* A new decision displaces the oldest one that has an outcome. */

struct site_holds_view {
	struct held_report report;
	int64_t reported_ms;		 /* The hub's date when the report arrived. */
	struct held_decision *decisions; /* the oldest first */
	size_t decision_count;
};

/* Never NULL.  The view is valid until the next call that changes the engine. */
const struct site_holds_view *site_holds_view(const struct engine *engine);
/* The configuration has the site's name, and the clock of the view's dates. */
const struct ledger_config *site_holds_config(const struct engine *engine);
/* Whether the site is connected, so that it would report a change. */
bool site_holds_is_current(const struct engine *engine);
/* Returns the decision on this set that has no outcome yet, or NULL. */
const struct held_decision *site_holds_waiting(const struct engine *engine, uint64_t id);

/* Stores a decision, which replaces a waiting one on the same set.  The errors and the callback are
 * those of engine_decide().  The callback gets AGAIN if SITE_DECISIONS_MAX are waiting. */
enum err site_holds_decide(struct engine *engine, const struct held_set *set, bool rejects,
			   decided_fn *fn, void *context);

/* --- for the engine --------------------------------------------------------------------------- */

enum err site_holds_load(struct engine *engine);
void site_holds_free(struct engine *engine);
void site_holds_tick(struct engine *engine);
void site_holds_pump(struct engine_peer *peer);

/* These two run at sites too. */
void site_holds_write_hello(const struct engine *engine, struct hello *hello);
void site_holds_read_hello(struct engine_peer *peer, const struct hello *hello);

void site_holds_receive_report(struct engine_peer *peer, const struct held_report *report);
void site_holds_receive_outcome(struct engine_peer *peer, const struct held_decision *outcome);

#endif
