/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/held_check.h"

#include "sync/engine/apply/decide.h"
#include "sync/engine/gate/ignore.h"
#include "sync/engine/key_report.h"
#include "sync/engine/peer/twin_state.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/records/receipt.h"

#define RECEIPTS "/registry/" RECEIPT_KEYS
#define RECEIPTS_END BYTES_LITERAL(RECEIPTS "\xff")
#define PASS_BYTES_MAX (4 * 1024 * 1024) /* of values; a site can fill the namespace */
#define SKIPS_MAX 30 /* The look may have found nothing because a read failed. */

/* One look at all receipts. */
struct check_pass {
	struct held_check *check;
	struct engine *engine;
	int64_t covered; /* the result applies to receipts that are unchanged since this revision */
	bool has_held;
	bool has_work; /* Some receipt needs a result. */
	int64_t count; /* of keys in the namespace */
	size_t bytes;
};

static void on_written(void *context, enum err e)
{
	(void)e;
	((struct held_check *)context)->writes--;
}

/* Changes that are held later do not concern the delivery, so a clean result is final. */
static bool needs_result(const struct receipt *receipt, bool has_held)
{
	return receipt_confirms(receipt, receipt->revision) &&
	       (!receipt_is_checked(receipt) || (receipt->has_held && !has_held));
}

static void check_receipt(struct check_pass *pass, struct workspace *work, struct bytes key)
{
	struct space_reader *reader = engine_own_reader(pass->engine);
	struct decision decision = {.kind = DECISION_PUT, .key = key, .is_automatic = true};
	struct held_record held;
	struct receipt receipt;
	struct apply_row row;

	if (space_key_at(reader, key, engine_revision(pass->engine), &work->arena, &row) ||
	    !row.live)
		return;
	pass->bytes += row.kv.value.size;
	if (row.visible_revision > pass->covered || !receipt_read(work, row.kv.value, &receipt) ||
	    !needs_result(&receipt, pass->has_held))
		return;
	pass->has_work = true;
	/* A local write can override a change of the receipt that is waiting for approval. */
	if (held_record_read(reader, key, &work->arena, &held) || held.why.size)
		return;
	decision.seen = row.newest_revision;
	decision.value = receipt_write_check(work, &receipt, row.kv.value, pass->has_held);
	if (work->failed || !decision.value.size)
		return;
	pass->check->writes++;
	if (engine_decide(pass->engine, &decision, on_written, pass->check))
		pass->check->writes--;
}

/* Returns the first key of a receipt that is not before `from`, or empty bytes. */
static struct bytes find_receipt(struct engine *engine, struct workspace *work, struct bytes from)
{
	struct bytes key;

	if (space_find(engine_own_reader(engine), from, RECEIPTS_END, &work->arena, &key))
		return BYTES_LITERAL("");
	return key;
}

/* Returns whether there is anything to do.  A server without receipts stops here. */
static bool begin_pass(struct check_pass *pass)
{
	struct workspace work;
	enum err e;

	if (pass->check->writes)
		return false;
	workspace_init(&work);
	e = space_count(engine_own_reader(pass->engine), BYTES_LITERAL(RECEIPTS), RECEIPTS_END,
			&work.arena, &pass->count);
	workspace_fini(&work);
	return !e && pass->count && pass->count <= RECEIPTS_MAX;
}

static void check_receipts(struct check_pass *pass)
{
	struct bytes from = BYTES_LITERAL(RECEIPTS);
	struct workspace keys;

	workspace_init(&keys);
	for (int64_t i = 0; i < pass->count && pass->bytes < PASS_BYTES_MAX && !keys.failed; i++) {
		struct bytes key = find_receipt(pass->engine, &keys, from);
		struct workspace work;

		if (!key.size)
			break;
		workspace_init(&work);
		check_receipt(pass, &work, key);
		workspace_fini(&work);
		from = WORKSPACE_JOIN(&keys, key, bytes_of("", 1));
	}
	workspace_fini(&keys);
}

static bool note_held(void *has_held, struct bytes key, struct bytes record)
{
	(void)key;
	*(bool *)has_held = !ignore_is_record(record);
	return !*(bool *)has_held;
}

void held_check_at_site(struct held_check *check, struct engine *engine,
			const struct engine_peer *hub)
{
	/* The revision is taken first, so that the held changes are read after the receipts. */
	struct check_pass pass = {check, engine, .covered = engine_revision(engine)};
	struct peer_status status;

	if (check->skips > 0 && engine_last_write(engine) <= check->idle_revision) {
		check->skips--;
		return;
	}
	check->skips = 0;
	/* During a full resync, the changes that will be held are not all known yet. */
	engine_peer_status(hub, &status);
	if (!status.ready || status.is_comparing || status.has_more || check->writes)
		return;
	if (begin_pass(&pass) && !engine_records(engine_own_reader(engine), RECORD_HELD,
						 BYTES_LITERAL(""), note_held, &pass.has_held))
		check_receipts(&pass);
	check->idle_revision = pass.covered;
	check->skips = pass.has_work || pass.has_held ? 0 : SKIPS_MAX;
}

/* Such a site reports a count that it made some time after its previous report.  The count thus
 * covers the answers that had reached the twin before that previous report. */
void held_check_at_hub(struct held_check *check, struct engine *engine,
		       struct held_reports *reports, bool reports_held)
{
	struct check_pass pass = {check, engine, reports->revision, .has_held = reports_held};

	reports->revision = engine_revision(engine);
	if (fleet_mistake(OLD_COUNT))
		pass.covered = reports->revision;
	if (pass.covered && twin_state_of(engine) != TWIN_PARTIAL && begin_pass(&pass))
		check_receipts(&pass);
}
