/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/decision/held_reporter.h"

#include "sync/core/engine/decision/held_sets.h"
#include "sync/core/engine/decision/hub_decision.h"

#include <stdlib.h>

#define PAUSE_MS_MIN 1000
#define PAUSE_MS_MAX 60000
#define CHANGES_PER_MS 10 /* limits the scans to about a twentieth of the thread's time */
#define RESCAN_MS 600000 /* Who may decide also depends on objects that are not held. */

struct held_reporter {
	/* The result of the newest scan, and what it depended on. */
	uint64_t digest;
	uint64_t notes_changed;
	const struct rules *rules; /* NULL: the scan must be repeated */
	int64_t unsettled;	   /* a client's write that the scan could not read yet, or 0 */
	int64_t scanned_ms;

	int64_t next_scan_ms;
	int64_t sent_ms;
	int64_t pause_ms;

	struct held_decision decision; /* Its number is 0 if none is waiting. */
	uint8_t decision_key[HELD_TEXT_BYTES_MAX];
	int64_t next_attempt_ms;
};

static struct engine_peer *find_hub(const struct engine *engine)
{
	if (engine->config.ledger.is_hub)
		return NULL;
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (peer->is_hub && peer->is_ready && peer->is_answered)
			return peer;
	}
	return NULL;
}

static struct held_reporter *reporter_of(struct engine *engine)
{
	if (!engine->held_reporter)
		engine->held_reporter = calloc(1, sizeof(*engine->held_reporter));
	if (!engine->held_reporter)
		engine_die(engine, fault(ERR_NOMEM, "the report of held changes"));
	return engine->held_reporter;
}

/* --- reports ---------------------------------------------------------------------------------- */

static bool needs_scan(const struct held_reporter *reporter, const struct engine_peer *hub)
{
	const struct engine *engine = hub->engine;

	return reporter->rules != engine->config.ledger.rules ||
	       reporter->digest != hub->held_sent ||
	       reporter->notes_changed != atomic_load(&engine->stamper->notes_changed) ||
	       (reporter->unsettled && reporter->unsettled <= store_settled(engine->store)) ||
	       (reporter->digest && engine_now(engine) - reporter->scanned_ms > RESCAN_MS);
}

static void begin_scan(struct held_reporter *reporter, const struct engine *engine)
{
	uint64_t notes_changed = atomic_load(&engine->stamper->notes_changed);
	int64_t written = atomic_load(&engine->stamper->written[GROUP_CORE]);
	bool is_unsettled = (notes_changed != reporter->notes_changed ||
			     reporter->unsettled > store_settled(engine->store)) &&
			    written > store_settled(engine->store);

	reporter->unsettled = is_unsettled ? written : 0;
	reporter->notes_changed = notes_changed;
	reporter->rules = engine->config.ledger.rules;
	reporter->scanned_ms = engine_now(engine);
	reporter->next_scan_ms = reporter->scanned_ms + PAUSE_MS_MIN;
}

static void send_report(struct held_reporter *reporter, struct engine_peer *hub,
			struct message *message)
{
	bool was_quiet =
		reporter->scanned_ms - reporter->sent_ms > 2 * (reporter->pause_ms + PAUSE_MS_MIN);

	reporter->pause_ms = was_quiet ? 0 : 2 * reporter->pause_ms + PAUSE_MS_MIN / 2;
	if (reporter->pause_ms > PAUSE_MS_MAX)
		reporter->pause_ms = PAUSE_MS_MAX;
	reporter->sent_ms = reporter->scanned_ms;
	reporter->next_scan_ms += reporter->pause_ms;
	hub->held_sent = reporter->digest;
	engine_send(hub, message);
}

static void report(struct held_reporter *reporter, struct engine_peer *hub)
{
	struct message message = {.kind = MESSAGE_HELD_REPORT};
	struct arena arena;
	enum err e;

	begin_scan(reporter, hub->engine);
	arena_init(&arena, MIB);
	e = held_sets_report(hub->engine, &arena, &message.as.held_report);
	if (e) {
		reporter->rules = NULL;
	} else {
		reporter->digest = held_report_digest(&message.as.held_report);
		reporter->next_scan_ms += message.as.held_report.count / CHANGES_PER_MS;
		if (reporter->digest != hub->held_sent)
			send_report(reporter, hub, &message);
	}
	arena_fini(&arena);
	if (e && err_is_fault(e))
		engine_die(hub->engine, e);
}

/* --- decisions -------------------------------------------------------------------------------- */

void held_reporter_receive(struct engine_peer *peer, const struct held_decision *decision)
{
	struct held_reporter *reporter;

	if (!peer->is_hub || !peer->is_ready)
		return;
	reporter = reporter_of(peer->engine);
	if (!reporter)
		return;
	memcpy(reporter->decision_key, decision->set.key.data, decision->set.key.size);
	reporter->decision = (struct held_decision){
		.number = decision->number,
		.rejects = decision->rejects,
		.set = {.name = decision->set.name,
			.id = decision->set.id,
			.revision = decision->set.revision,
			.count = decision->set.count,
			.key = bytes_of(reporter->decision_key, decision->set.key.size)},
	};
}

/* What the hub wrote during an outage comes first, because it may outdate the decision. */
static void decide(struct held_reporter *reporter, struct engine_peer *hub)
{
	struct engine *engine = hub->engine;

	if (engine_has_jobs(engine) || engine_now(engine) < reporter->next_attempt_ms ||
	    !engine_has(engine, GROUP_CORE, &hub->pushes[GROUP_CORE].has))
		return;
	if (!hub_decision_advance(hub, &reporter->decision)) {
		reporter->next_attempt_ms = engine_now(engine) + PAUSE_MS_MIN / 2;
		reporter->next_scan_ms = engine_now(engine) + PAUSE_MS_MIN;
		return;
	}
	reporter->decision.number = 0;
	reporter->sent_ms = reporter->pause_ms = 0;
	report(reporter, hub);
}

/* --- both ------------------------------------------------------------------------------------- */

void held_reporter_pump(struct engine *engine)
{
	struct engine_peer *hub = find_hub(engine);
	struct held_reporter *reporter = hub ? reporter_of(engine) : NULL;

	/* The hub repeats its decision after a reconnect, unless an operator has replaced it. */
	if (list_is_empty(&engine->peers) && engine->held_reporter)
		engine->held_reporter->decision.number = 0;
	if (!reporter || !engine_is_ready(engine))
		return;
	if (reporter->decision.number)
		decide(reporter, hub);
	if (!engine->running && engine_now(engine) >= reporter->next_scan_ms &&
	    needs_scan(reporter, hub))
		report(reporter, hub);
}

bool held_reporter_is_busy(const struct engine *engine)
{
	const struct held_reporter *reporter = engine->held_reporter;
	const struct engine_peer *hub = find_hub(engine);

	return hub && reporter && (reporter->decision.number || needs_scan(reporter, hub));
}
