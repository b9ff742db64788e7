/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/trial/admitted.h"

#include "sync/core/engine/gate/dependent.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/recovery/recovery.h"
#include "sync/core/engine/resync/stage.h"
#include "sync/core/reconcile/digest.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <sys/param.h>

#define RECORD "site-admitted"
#define REPORT_BYTES_MAX (256 * KIB)
#define FINGERPRINT_BYTES 8 /* a digest of the key, and then one byte with its admission */
#define DIGEST_BYTES (FINGERPRINT_BYTES - 1)

static uint64_t digest_of_report(struct bytes report)
{
	uint64_t digest;

	digest_of(&report, 1, sizeof(digest), (uint8_t *)&digest);
	return le64toh(digest) | 1;
}

static int compare_fingerprints(const void *left, const void *right)
{
	return memcmp(left, right, DIGEST_BYTES);
}

static enum err read_report(struct engine *engine, struct arena *arena, struct bytes *ret_report)
{
	return record_get(&engine->reader, record_named(RECORD), arena, ret_report);
}

/* --- the site --------------------------------------------------------------------------------- */

struct held_listing {
	const struct webhooks *webhooks;
	struct buffer *report;
	size_t count;
	bool fits;
};

/* The view of a held creation is empty.  An unfit key has no view at all. */
static enum entry_admission admission_of_hold(const struct webhooks *webhooks,
					      const struct held_record *held)
{
	const bool is_denied = webhooks_denier_fails_open(webhooks, UINT64_MAX, held->why);
	struct state view;
	struct arena arena;
	bool is_new;

	arena_init(&arena, KEY_ARENA_BYTES);
	is_new = held->cause != HELD_UNFIT && !held_record_view(held, &arena, &view) && !view.count;
	arena_fini(&arena);
	if (is_new)
		return is_denied ? ADMISSION_NEW_DENIED : ADMISSION_NEW;
	return is_denied ? ADMISSION_CHANGE_DENIED : ADMISSION_CHANGED;
}

/* A dependent change has had its trial. */
static bool add_held(void *context, struct bytes key, struct bytes record)
{
	struct held_listing *listing = context;
	uint8_t fingerprint[FINGERPRINT_BYTES];
	struct held_record held;

	if (!held_record_decode(record, &held) || ignore_is_reason(held.why) ||
	    dependent_is_held(&held))
		return true;
	digest_of(&key, 1, DIGEST_BYTES, fingerprint);
	fingerprint[DIGEST_BYTES] = (uint8_t)admission_of_hold(listing->webhooks, &held);
	listing->fits = ++listing->count <= ADMITTED_HELD_MAX &&
			buffer_append(listing->report, bytes_of(fingerprint, sizeof(fingerprint)));
	return listing->fits;
}

/* Without the site's own writes, the report changes only after a write in the twin. */
static enum err put_cloud_writes(const struct engine *engine, struct buffer *report)
{
	struct vector writes = {0};
	enum err e = engine_vector(engine, GROUP_CORE, &writes);

	for (size_t i = writes.count; !e && i--;) {
		const struct actor actor = writes.entries[i].actor;

		if (!engine_knows_hub(engine, &actor.site))
			vector_cut(&writes, &actor, 0);
	}
	if (!e && !vector_encode(&writes, report))
		e = ERR_REQUEST_TOO_LARGE;
	vector_fini(&writes);
	return e;
}

bool admitted_awaits_control_plane(const struct engine *engine)
{
	const struct engine_host *host = &engine->config.host;

	return engine->trials.is_reported && host->lacks_control_plane &&
	       host->lacks_control_plane(host->context);
}

/* A site without a credential lets changes pass untried, and so must the machine after it. */
static bool tries_changes(const struct engine *engine)
{
	const struct engine_host *host = &engine->config.host;
	const char *why;

	return json_array_size(engine->trials.webhooks.validating.webhooks) &&
	       (engine->trials.has_pending || atomic_load(&engine->trials.has_untried) ||
		host->api_state(host->context, &why) != API_ABSENT ||
		admitted_awaits_control_plane(engine));
}

/* The report stays empty unless the site tries changes. */
static enum err make_report(struct engine *engine, struct buffer *report)
{
	struct held_listing listing = {&engine->trials.webhooks, report, .fits = true};
	enum err e = webhooks_load(engine, &engine->trials.webhooks);

	if (e || !tries_changes(engine))
		return e;
	e = put_cloud_writes(engine, report);
	if (!e)
		e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), add_held,
				   &listing);
	if (e || !listing.fits)
		return e ? e : ERR_REQUEST_TOO_LARGE;
	qsort(buffer_end(report) - listing.count * FINGERPRINT_BYTES, listing.count,
	      FINGERPRINT_BYTES, compare_fingerprints);
	return ERR_OK;
}

static bool needs_scan(const struct engine_peer *peer)
{
	const struct engine *engine = peer->engine;

	return trials_apply(engine) && peer->is_hub && peer->is_ready && peer->admitted.digest &&
	       (peer->admitted.head != store_settled(engine->store) + 1 ||
		peer->admitted.notes_changed != atomic_load(&engine->stamper->notes_changed));
}

/* A new or restored machine must not replace the report before its resync has used it. */
static bool has_twin(const struct engine_peer *hub)
{
	return hub->pulls[GROUP_CORE].on && !hub->pulls[GROUP_CORE].wanted &&
	       !recovery_is_due(hub->engine, GROUP_CORE) && !recovery_lacks_holds(hub->engine);
}

static enum err send_report(struct engine_peer *hub)
{
	struct admitted_exchange *exchange = &hub->admitted;
	struct engine *engine = hub->engine;
	struct message message = {.kind = MESSAGE_ADMITTED};
	struct buffer report = BUFFER_INIT(REPORT_BYTES_MAX);
	enum err e;

	exchange->due_ms = engine_now(engine) + ADMITTED_PAUSE_MS;
	exchange->head = store_settled(engine->store) + 1;
	exchange->notes_changed = atomic_load(&engine->stamper->notes_changed);
	e = make_report(engine, &report);
	message.as.admitted = buffer_bytes(&report);
	if (!e && exchange->digest != digest_of_report(message.as.admitted)) {
		exchange->digest = digest_of_report(message.as.admitted);
		engine_send(hub, &message);
	}
	buffer_fini(&report);
	return e;
}

void admitted_read_hello(struct engine_peer *peer, const struct hello *hello)
{
	peer->admitted.digest = hello->admitted_digest;
	peer->admitted.head = 0;
	if (hello->admitted_digest)
		peer->engine->trials.is_reported =
			hello->admitted_digest != digest_of_report(BYTES_LITERAL(""));
}

/* --- the hub ---------------------------------------------------------------------------------- */

struct report_job {
	struct job job;
	struct bytes report;
};

enum err admitted_write_hello(struct engine *engine, struct arena *arena, struct hello *hello)
{
	struct bytes report;
	enum err e;

	if (!engine->config.ledger.is_hub)
		return ERR_OK;
	e = read_report(engine, arena, &report);
	if (!e)
		hello->admitted_digest = digest_of_report(report);
	return e;
}

static enum err put_report(struct job *base, struct space_apply *apply)
{
	const struct bytes report = container_of(base, struct report_job, job)->report;

	return report.size ? space_set_state(apply, record_named(RECORD), report)
			   : space_delete_state(apply, record_named(RECORD));
}

static enum err save_report(struct engine_peer *site)
{
	static const struct job_steps steps = {.run = put_report, .is_due = true};
	struct report_job *job = job_new(site->engine, &steps, sizeof(*job));

	if (!job)
		return ERR_OK;
	if (!arena_copy(&job->job.arena, buffer_bytes(&site->admitted.received), &job->report)) {
		job_free(&job->job);
		return fault(ERR_NOMEM, "the report of admitted changes");
	}
	site->admitted.is_unsaved = false;
	buffer_fini(&site->admitted.received);
	job_add(&job->job);
	return ERR_OK;
}

void admitted_receive(struct engine_peer *peer, struct bytes report)
{
	struct admitted_exchange *exchange = &peer->admitted;

	buffer_fini(&exchange->received);
	exchange->received = BUFFER_INIT(REPORT_BYTES_MAX);
	exchange->is_unsaved = peer->is_ready && peer->engine->config.ledger.is_hub &&
			       buffer_append(&exchange->received, report);
}

struct site_report {
	const struct scope *scope;
	struct vector received;
	struct bytes held;
};

static bool is_unreceived(const struct site_report *report, const struct dot *dot)
{
	return ignore_is_cloud(report->scope, &dot->actor.site) &&
	       !vector_has(&report->received, dot);
}

static bool has_unreceived_write(const struct site_report *report, const struct birth *birth)
{
	for (size_t i = 0; i < birth->count; i++)
		for (size_t j = 0; j < birth->cells[i].count; j++)
			if (is_unreceived(report, &birth->cells[i].siblings[j].dot))
				return true;
	return false;
}

static enum entry_admission find_held(const struct site_report *report, struct bytes key)
{
	uint8_t digest[DIGEST_BYTES];
	const uint8_t *found;

	digest_of(&key, 1, DIGEST_BYTES, digest);
	found = bsearch(digest, report->held.data, report->held.size / FINGERPRINT_BYTES,
			FINGERPRINT_BYTES, compare_fingerprints);
	return found ? MIN(found[DIGEST_BYTES], ADMISSION_UNKNOWN) : ADMISSION_PASSED;
}

/* A denial does not count for a later version.  Under update-wins, each write is a birth. */
static enum entry_admission admission_of(const struct site_report *report, struct bytes key,
					 const struct state *state)
{
	const enum entry_admission held = find_held(report, key);
	struct key_policy policy;
	size_t new_births = 0;
	bool is_changed = false;

	assert(state->count);
	if (!ignore_is_from_cloud(report->scope, state))
		return ADMISSION_PASSED;
	for (size_t i = 0; i < state->count; i++) {
		new_births += is_unreceived(report, &state->births[i].dot);
		is_changed |= has_unreceived_write(report, &state->births[i]);
	}
	if (!is_changed)
		return held;
	if (held == ADMISSION_NEW || held == ADMISSION_NEW_DENIED)
		return ADMISSION_NEW;
	scope_policy(report->scope, key, &policy);
	return new_births == state->count && !policy.policy.update_wins ? ADMISSION_NEW
									: ADMISSION_CHANGED;
}

static enum err mark_entry(const struct site_report *report, struct entry *entry)
{
	struct state state = {0};
	struct arena arena;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = stage_state(entry, &arena, &state);
	if (!e && state.count)
		entry->admission = admission_of(report, entry->key, &state);
	arena_fini(&arena);
	return e;
}

/* The report is untrusted input.  One that cannot be decoded counts as none. */
enum err admitted_mark(struct engine *engine, struct entry *entries, size_t count)
{
	struct site_report report = {.scope = engine->stamper->scope};
	struct bytes record;
	struct arena arena;
	struct wire wire;
	enum err e;

	if (!engine->config.ledger.is_hub)
		return ERR_OK;
	arena_init(&arena, 2 * REPORT_BYTES_MAX);
	e = read_report(engine, &arena, &record);
	if (!e && record.size) {
		wire = wire_of(record);
		e = vector_decode(&wire, &report.received);
		report.held = bytes_of(wire.at, wire_left(&wire));
		for (size_t i = 0; !e && i < count; i++)
			e = mark_entry(&report, &entries[i]);
	}
	vector_fini(&report.received);
	arena_fini(&arena);
	return e == ERR_MALFORMED || e == ERR_REQUEST_TOO_LARGE ? ERR_OK : e;
}

/* --- both ------------------------------------------------------------------------------------- */

/* While no job runs, the vector and the held records agree.  On a full disk, jobs wait in `later`,
 * and no further ones may pile up. */
void admitted_tick(struct engine *engine)
{
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);
		enum err e = ERR_OK;

		if (!engine_is_ready(engine) || engine_has_jobs(engine))
			return;
		if (peer->admitted.is_unsaved && list_is_empty(&engine->later))
			e = save_report(peer);
		else if (needs_scan(peer) && has_twin(peer) &&
			 engine_now(engine) >= peer->admitted.due_ms)
			e = send_report(peer);
		if (err_is_fault(e)) {
			engine_die(engine, e);
			return;
		}
	}
}

bool admitted_is_busy(const struct engine *engine)
{
	list_for_each (node, &engine->peers) {
		const struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (peer->admitted.is_unsaved || needs_scan(peer))
			return true;
	}
	return false;
}
