/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/site.h"

#include "shim/base/crc32c.h"
#include "shim/store/client_wait.h"
#include "sync/core/engine/gate/verdict.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/mistakes.h"
#include "sync/core/ledger/stamper.h"
#include "tests/sim/clients.h"
#include "tests/sim/etcd.h"
#include "tests/sim/slow_links.h"
#include "tests/sim/undo.h"

#include <assert.h>
#include <stdlib.h>

#define WALL_BASE_MS INT64_C(1790000000000) /* 2026 */
#define TICK_MS 1000

static struct sim_site *turning; /* whose ops are being done: one thread, one at a time */

const char *site_name(const struct sim_site *site)
{
	static const char *const names[SITES_MAX] = {"A", "B", "C", "D", "E", "F", "G", "H"};

	return names[site->number];
}

/* --- what the site's past is known by
 * --------------------------------------------------------- */

void history_fini(struct history *history)
{
	for (unsigned i = 0; i < KEYS_MAX; i++) {
		free((void *)history->held[i].value.data);
		facts_fini(&history->held[i].facts);
		facts_fini(&history->held[i].view.facts);
	}
	free(history->moments);
	free(history->events);
	*history = (struct history){0};
}

static void *copy_of(const void *data, size_t size)
{
	void *copy = malloc(size ? size : 1);

	assert(copy);
	if (size)
		memcpy(copy, data, size);
	return copy;
}

void history_copy(const struct history *history, struct history *ret_copy)
{
	*ret_copy = *history;
	ret_copy->moments =
		copy_of(history->moments, history->moment_count * sizeof(*history->moments));
	ret_copy->events =
		copy_of(history->events, history->event_count * sizeof(*history->events));
	for (unsigned i = 0; i < KEYS_MAX; i++) {
		struct held_key *held = &ret_copy->held[i];

		held->value.data = copy_of(held->value.data, held->value.size);
		facts_copy(&history->held[i].facts, &held->facts);
		held->view = (struct view){.is_known = false};
	}
}

const struct known *history_at(const struct history *history, int64_t revision)
{
	static const struct known nothing;
	const struct known *found = &nothing;

	for (size_t i = 0; i < history->moment_count; i++)
		if (history->moments[i].revision <= revision)
			found = &history->moments[i].known;
	return found;
}

/* --- the host of the engine
 * ------------------------------------------------------------------- */

static void host_send(void *context, struct engine_peer *peer, struct bytes message)
{
	struct sim_site *site = context;
	struct world *world = site->world;

	for (unsigned i = 0; i < world->link_count; i++)
		for (unsigned end = 0; end < 2; end++)
			if (world->links[i].ends[end] == site->number &&
			    world->links[i].ghosts[end] == peer)
				return; /* nobody hears it */
	for (unsigned i = 0; i < world->link_count; i++)
		for (unsigned end = 0; end < 2; end++)
			if (world->links[i].ends[end] == site->number && world->links[i].up &&
			    (world->links[i].peers[end] == peer ||
			     (site->connecting && site->connecting_link == i))) {
				site_check_sent(site, message);
				net_send(world, i, end, message);
				return;
			}
}

static void op_done(struct op *op)
{
	assert(turning);
	turning->done = realloc(turning->done, (turning->done_count + 1) * sizeof(op));
	assert(turning->done);
	turning->done[turning->done_count++] = op;
}

void site_plan_turn(struct sim_site *site, int64_t wait_ms)
{
	if (site->turn_due)
		return;
	site->turn_due = true;
	queue_put(&site->world->queue,
		  (struct sim_event){.at_ms = site->world->now_ms + wait_ms + site->slow_ms +
					      (site->under_way > 0),
				     .kind = EVENT_TURN,
				     .target = site->number,
				     .life = site->life});
}

void site_submit(struct sim_site *guest, struct op *op, struct client_op *client)
{
	struct sim_site *site = guest->host;

	op->on_done = op_done;
	site->waiting = realloc(site->waiting, (site->waiting_count + 1) * sizeof(*site->waiting));
	assert(site->waiting);
	site->waiting[site->waiting_count++] = (struct waiting){op, client, guest};
	site_plan_turn(site, 0);
}

static enum err host_submit(void *context, struct op *op)
{
	site_submit(context, op, NULL);
	return ERR_OK;
}

static int64_t host_wall_ms(void *context)
{
	const struct sim_site *site = context;
	int64_t wall_ms = WALL_BASE_MS + site->world->now_ms + site->skew_ms;

	return site->clock_dead ? 0 : wall_ms < 1 ? 1 : wall_ms;
}

static int64_t host_now_ms(void *context)
{
	const struct sim_site *site = context;

	return site->world->now_ms;
}

static uint64_t host_random(void *context)
{
	struct sim_site *site = context;

	return chance_next(&site->chance);
}

static enum err host_watermark_write(void *context, struct bytes watermark)
{
	struct sim_site *site = context;

	if (site->etcd)
		return mirror_set_watermark(site->hold->mirror, watermark);
	if (sim_disk_write_file(site->disk, site->watermark_name, watermark))
		return ERR_OK;
	return sim_disk_is_dead(site->disk) ? ERR_STORAGE : ERR_NO_SPACE;
}

static void host_notice(void *context, const struct notice *notice)
{
	static const enum seen seen[NOTICE_KINDS] = {
		[NOTICE_PEER_REFUSED] = SEEN_REFUSED,
		[NOTICE_INCARNATION] = SEEN_INCARNATION,
		[NOTICE_CLOCK_AHEAD] = SEEN_CLOCK_AHEAD,
		[NOTICE_SESSION_DONE] = SEEN_SESSION,
		[NOTICE_SESSION_BROKEN] = SEEN_SESSION_BROKEN,
		[NOTICE_BARRIER] = SEEN_BARRIER,
		[NOTICE_WILDCARD_RELAYED] = SEEN_WILDCARD,
		[NOTICE_SIBLINGS] = SEEN_SIBLINGS,
		[NOTICE_CLOSED] = SEEN_CLOSED,
		[NOTICE_UID_CONFLICT] = SEEN_UID_CONFLICT,
		[NOTICE_ADOPTED] = SEEN_ADOPTED,
		[NOTICE_HELD] = SEEN_HELD,
		[NOTICE_COMPLETED] = SEEN_DELETION_DUE,
		[NOTICE_BAD_MESSAGE] = SEEN_BAD_MESSAGE,
		[NOTICE_BASE_UNKNOWN] = SEEN_BASE_UNKNOWN,
	};
	struct sim_site *site = context;

	if (notice->kind == NOTICE_MISMATCH)
		world_fail(site->world, "I26", "%s reports damage to %.*s: %s", site_name(site),
			   (int)notice->key.size, (const char *)notice->key.data, notice->text);
	if (notice->kind == NOTICE_ROLLBACK)
		undo_begins(site);
	if (seen[notice->kind])
		world_count(site->world, seen[notice->kind]);
	if (notice->text)
		world_tell(site->world, "    %s: %.*s %s", site_name(site), (int)notice->key.size,
			   (const char *)notice->key.data, notice->text);
}

/* --- life
 * -------------------------------------------------------------------------------------
 */

static int64_t clock_ns(void *context)
{
	return host_now_ms(context) * NS_PER_MS;
}

struct sim_site *site_new(struct world *world, unsigned number)
{
	struct sim_site *site = calloc(1, sizeof(*site));

	assert(site);
	site->world = world;
	site->number = number;
	site->chance = chance_of(world->plan->seed, 1000 + number);
	site->consent = consent_of(world->plan->seed, number);
	site->clock = (struct clock){clock_ns, clock_ns, site};
	site->host = site;
	snprintf(site->watermark_name, sizeof site->watermark_name, "witness");
	return site;
}

void site_keep_at(struct sim_site *site, struct sim_site *host)
{
	site->host = host;
	snprintf(site->space_names[0], sizeof site->space_names[0], "/sites/p%u", site->circle);
	snprintf(site->space_names[1], sizeof site->space_names[1], "p%u/", site->circle);
	snprintf(site->watermark_name, sizeof site->watermark_name, "witness-%u", site->circle);
	site->space = (struct space){.keys = bytes_of_string(site->space_names[0]),
				     .records = bytes_of_string(site->space_names[1])};
}

unsigned site_key_of(const struct sim_site *site, struct bytes key)
{
	const struct world *world = site->world;

	for (unsigned i = 0; i < world->key_count; i++)
		if (world->keys[i].circle == site->circle &&
		    bytes_equal(key, bytes_of_string(world->keys[i].text)))
			return i;
	return KEYS_MAX;
}

struct space_reader site_reader(const struct sim_site *site)
{
	return (struct space_reader){.space = &site->space, .store = site->reader};
}

void site_drop_maybes(struct sim_site *site)
{
	while (site->maybes) {
		struct client_op *op = site->maybes;

		site->maybes = op->next;
		client_op_free(op);
	}
}

void site_drop_images(struct sim_site *host)
{
	for (int kind = 0; kind < IMAGE_KINDS; kind++) {
		if (host->images[kind].disk)
			sim_disk_free(host->images[kind].disk);
		host->images[kind].disk = NULL;
	}
}

void site_free(struct sim_site *site)
{
	if (!site)
		return;
	site_drop_maybes(site);
	history_fini(&site->now);
	for (int kind = 0; kind < IMAGE_KINDS; kind++)
		history_fini(&site->images[kind].history);
	if (site->disk && site->host == site)
		sim_disk_free(site->disk);
	site_drop_images(site);
	if (!site->is_shade)
		etcd_free(site->etcd);
	free(site->waiting);
	free(site->done);
	free(site);
}

void site_add_event(struct sim_site *site, int64_t revision, struct bytes key, bool deleted,
		    struct bytes value)
{
	struct history *now = &site->now;

	now->events = realloc(now->events, (now->event_count + 1) * sizeof(*now->events));
	assert(now->events);
	now->events[now->event_count++] = (struct seen_event){
		.revision = revision,
		.key = site_key_of(site, key),
		.deleted = deleted,
		.sum = crc32c(0, value),
	};
}

static void note_event(struct sim_site *host, const struct event *event)
{
	uint8_t room[SPACE_NAME_BYTES];

	for_each_guest (site, host)
		if (space_holds(&site->space, event->kv.key))
			site_add_event(site, event->kv.mod_revision,
				       space_inside(&site->space, event->kv.key, room),
				       event->type == EVENT_DELETE, event->kv.value);
}

void site_note_events(struct sim_site *host, const struct store_commit *commit)
{
	for (size_t i = 0; i < commit->batch_count; i++)
		for (size_t j = 0; j < event_batch_count(commit->batches[i]); j++)
			note_event(host, event_batch_at(commit->batches[i], j));
}

static void on_commit(void *context, const struct store_commit *commit)
{
	site_note_events(context, commit);
	store_commit_publish(commit);
}

static struct engine_config config_of(struct sim_site *site)
{
	struct bytes watermark = {0};

	if (site->hold)
		watermark = etcd_watermark(site);
	else if (site->disk)
		sim_disk_read_file(site->disk, site->watermark_name, &watermark);
	return (struct engine_config){
		.ledger =
			{
				.context = site,
				.wall_ms = host_wall_ms,
				.watermark_write = host_watermark_write,
				.disk = bytes_of(&site->disk_id,
						 site->etcd ? 0 : sizeof(site->disk_id)),
				.rules = site->world->rules[site->rule_set],
				.gates = site->gates,
				.readable = {.is_moved = true},
				.twin = bytes_of_string(site->twin_name),
				.is_hub = site->is_hub,
				.space = site->space.keys,
				.records = site->space.records,
				.mistakes = site->world->plan->mistakes,
			},
		.host =
			{
				.context = site,
				.send = host_send,
				.submit = host_submit,
				.now_ms = host_now_ms,
				.random = host_random,
				.quiet_ms = slow_link_quiet_ms,
				.notice = host_notice,
			},
		.cluster = {{7, site->cluster}},
		.watermark = watermark,
		.one_change = site_changes_alone(site),
		.compare_every_ms = site->compare_every_ms,
		.window_bytes = site->window_bytes,
		.batch_bytes_first = site->world->plan->slow_links ? 8192 / SLOW_SCALE : 0,
		.page_keys = site->page_keys,
		.reveal_keys = site->page_keys,
		.slice_reads = site->world->plan->seed % 4 == 2 ? 2 + site->number : 0,
		.page_bytes = site->page_bytes,
		.hold_revisions = site->hold_revisions,
		.stampers = site->host->stampers,
	};
}

/* Unless one is under way that comes before it. */
static void plan_tick(struct sim_site *site)
{
	int64_t next_ms = site->world->now_ms + TICK_MS;

	if (next_ms >= site->next_tick_ms)
		return;
	site->next_tick_ms = next_ms;
	queue_put(&site->world->queue, (struct sim_event){.at_ms = next_ms,
							  .kind = EVENT_TICK,
							  .target = site->number,
							  .life = site->life});
}

/* Records of a group are seen from its COMMIT on, its rows when others agree: so who reads both, to
 * see what waits for a person, has others agree before. */
static struct store_consent consent_at(struct sim_site *host)
{
	for_each_guest (site, host)
		if (site->waits && host->consent.when == CONSENT_AFTER)
			host->consent.when = CONSENT_BEFORE;
	return consent_hook(&host->consent);
}

static enum err open_store(struct sim_site *host, char problem[STORE_PROBLEM_BYTES])
{
	struct store_config store = {
		.data_dir = sim_disk_path(host->disk),
		.quota_bytes = -1,
		.clock = &host->clock,
		.listener = {.on_commit = on_commit, .context = host},
		.stamp = host->stampers ? stampers_hook(host->stampers)
					: stamper_hook(host->stamper),
		.consent = consent_at(host),
	};

	return host->etcd ? etcd_take(host, problem) : store_open(&store, &host->store, problem);
}

static enum err open_site(struct sim_site *site)
{
	struct engine_config config = config_of(site);
	enum err e = site->stamper ? ERR_OK : stamper_new(&config.ledger, &site->stamper);

	site->store = site->host->store;
	if (!e)
		e = store_reader_new(site->store, &site->reader);
	if (!e && site->etcd)
		etcd_observe(site); /* needs the reader, and must precede the engine's writes */
	if (!e)
		e = engine_open(&config, site->store, site->stamper, &site->engine);
	if (e || !engine_is_dead(site->engine))
		return e;
	engine_close(site->engine);
	site->engine = NULL;
	return ERR_STORAGE;
}

static enum err open_parts(struct sim_site *host, char problem[STORE_PROBLEM_BYTES])
{
	struct engine_config config = config_of(host);
	enum err e = host->space.keys.size ? stampers_new(&host->stampers)
					   : stamper_new(&config.ledger, &host->stamper);

	if (!e)
		e = open_store(host, problem);
	for_each_guest (site, host)
		if (!e)
			e = open_site(site);
	for_each_guest (site, host)
		if (!e)
			e = engine_start(site->engine);
	return e;
}

void site_set_rules(struct sim_site *site)
{
	enum err e = ERR_OK;

	if (site->running)
		e = engine_set_rules(site->engine, site->world->rules[site->rule_set]);
	if (e)
		world_fail(site->world, "host", "engine_set_rules: %s", err_name(e));
	if (site->running)
		site_after_input(site);
}

/* Nobody hears what became of it; it may be on the disk. */
static void drop_waiting(struct sim_site *host)
{
	for (size_t i = 0; i < host->waiting_count; i++) {
		struct client_op *client = host->waiting[i].client;
		struct sim_site *site = host->waiting[i].site;

		if (!client)
			continue;
		client->next = site->maybes;
		site->maybes = client;
	}
	host->waiting_count = host->under_way = 0;
	host->done_count = 0;
}

/* Others have not agreed yet: the store answers what it has begun, and nobody hears it. */
static void stop_asking(struct sim_site *host)
{
	turning = host;
	if (host->hold)
		etcd_rest(host);
	turning = NULL;
	if (!host->under_way || host->etcd)
		return;
	for_each_guest (site, host)
		site->crashed = true; /* the disk may hold more than was seen */
	host->consent.is_gone = true;
	turning = host;
	store_stop(host->store);
	turning = NULL;
}

static void close_site(struct sim_site *site)
{
	if (site->engine)
		site->crashed = site_may_hold_more(site);
	site->running = false;
	site->life++;
	if (site->vanishes)
		net_vanish_site(site->world, site->number);
	else
		net_break_site(site->world, site->number);
	site->vanishes = false;
	if (site->engine)
		engine_close(site->engine);
	if (site->reader)
		store_reader_free(site->reader);
	site->engine = NULL;
	site->reader = NULL;
}

static void close_parts(struct sim_site *host)
{
	stop_asking(host);
	for_each_guest (site, host)
		close_site(site);
	if (host->store && !host->hold)
		store_close(host->store);
	stampers_free(host->stampers);
	host->stampers = NULL;
	for_each_guest (site, host) {
		stamper_free(site->stamper);
		site->stamper = NULL;
		site->store = NULL;
	}
	drop_waiting(host);
	if (host->hold)
		etcd_leave(host);
}

static void crash_disk(struct sim_site *site)
{
	enum sim_crash how = sim_disk_crash(site->disk);

	for_each_guest (guest, site)
		guest->crashed = true;
	world_count(site->world, SEEN_CRASHES);
	if (how != SIM_CRASH_KEEPS)
		world_count(site->world, SEEN_UNSYNCED_LOST);
	world_tell(site->world, "    %s crashes (%s)", site_name(site),
		   how == SIM_CRASH_KEEPS ? "the process dies" : "the power goes");
}

static void begin(struct sim_site *site)
{
	site->life++;
	site->turn_due = false;
	site->next_tick_ms = INT64_MAX;
	site->was_ready = false;
	site->running = true;
	world_tell(site->world, "    %s starts", site_name(site));
}

void site_start(struct sim_site *guest)
{
	struct sim_site *host = guest->host;
	char problem[STORE_PROBLEM_BYTES] = "";
	enum err e;

	if (host->running)
		return;
	for_each_guest (site, host)
		begin(site);
	/* As if each window went out before the disk had it. */
	sim_disk_lose_syncs(host->disk, host->world->plan->mistakes & MISTAKE_NOT_DURABLE);
	e = open_parts(host, problem);
	if (e) {
		world_tell(host->world, "    %s does not start: %s %s", site_name(host),
			   err_name(e), problem);
		close_parts(host);
		if (sim_disk_is_dead(host->disk))
			crash_disk(host);
		else if (!host->full && !host->etcd)
			world_fail(host->world, "I20", "%s does not start: %s %s", site_name(host),
				   err_name(e), problem);
		return;
	}
	for_each_guest (site, host)
		site_check_started(site);
	for_each_guest (site, host)
		plan_tick(site);
}

void site_stop(struct sim_site *guest)
{
	struct sim_site *host = guest->host;

	if (!host->running)
		return;
	for_each_guest (site, host) {
		world_tell(site->world, "    %s stops", site_name(site));
		net_break_site(site->world, site->number);
	}
	close_parts(host);
	if (sim_disk_is_dead(host->disk)) /* of its last operations */
		crash_disk(host);
}

void site_crash(struct sim_site *guest)
{
	struct sim_site *host = guest->host;

	if (!host->running)
		return;
	if (host->under_way)
		world_count(host->world, SEEN_CRASH_ASKING);
	for (size_t i = 0; i < host->waiting_count; i++)
		if (!host->waiting[i].client && sim_disk_is_dead(host->disk)) {
			world_count(host->world, SEEN_CRASH_IN_APPLY);
			break;
		}
	for_each_guest (site, host)
		site->vanishes = chance_one_in(&site->chance, 2);
	close_parts(host);
	crash_disk(host);
}

bool site_is_ready(const struct sim_site *site)
{
	return site->running && engine_is_ready(site->engine);
}

bool site_may_hold_more(const struct sim_site *site)
{
	return site->crashed || (site->running && !site_is_ready(site));
}

/* --- a person
 * ---------------------------------------------------------------------------------
 */

struct letting_in { /* one after the other */
	struct arena arena;
	struct bytes keys[KEYS_MAX];
	size_t count;
};

static bool take_held(void *context, struct bytes name, struct bytes value)
{
	struct letting_in *letting = context;

	(void)value;
	assert(letting->count < KEYS_MAX);
	if (!arena_copy(&letting->arena, name, &letting->keys[letting->count++]))
		abort();
	return true;
}

static void let_in(void *context, enum err e, const enum err *results)
{
	struct sim_site *site = context;

	(void)results;
	if (e && e != ERR_STOPPED && e != ERR_NO_SPACE)
		world_fail(site->world, "host", "%s: a verdict is answered %s", site_name(site),
			   err_name(e));
}

static bool judge(struct sim_site *site, enum verdict verdict)
{
	struct space_reader reader = site_reader(site);
	struct letting_in letting = {.count = 0};
	enum err e;

	if (!site->gates || !site_is_ready(site))
		return false;
	arena_init(&letting.arena, MIB);
	e = engine_records(&reader, RECORD_HELD, bytes_of(NULL, 0), take_held, &letting);
	if (!e && letting.count) {
		site->lets_in |= verdict == VERDICT_APPROVE;
		for (size_t i = 0; i < letting.count; i++) {
			struct held_key *key = &site->now.held[site_key_of(site, letting.keys[i])];

			key->rejected |= verdict == VERDICT_REJECT;
			key->approved |= verdict == VERDICT_APPROVE;
		}
		site->world->result
			->seen[verdict == VERDICT_APPROVE ? SEEN_LET_IN : SEEN_REJECTED] +=
			letting.count;
		world_tell(site->world, "    %s %s %zu keys", site_name(site),
			   verdict == VERDICT_APPROVE ? "lets in" : "rejects", letting.count);
		e = engine_give_verdict(site->engine, verdict, letting.keys, letting.count, let_in,
					site);
	}
	if (e)
		world_fail(site->world, "host", "%s: what is held: %s", site_name(site),
			   err_name(e));
	arena_fini(&letting.arena);
	return letting.count > 0;
}

bool site_let_in(struct sim_site *site)
{
	return judge(site, VERDICT_APPROVE);
}

bool site_reject(struct sim_site *site)
{
	return judge(site, VERDICT_REJECT);
}

/* --- input
 * ------------------------------------------------------------------------------------
 */

static void became_ready(struct sim_site *site)
{
	/* A new incarnation may wait for an etcd that is full, or for a slow scan. */
	site->was_ready &= site_is_ready(site);
	if (site->was_ready || !site_is_ready(site))
		return;
	site->was_ready = true;
	if (site->etcd)
		etcd_begin(site);
	net_try_site(site->world, site->number);
}

void site_after_input(struct sim_site *site)
{
	became_ready(site);
	plan_tick(site);
	site_check(site);
}

void site_connect(struct sim_site *site, unsigned number, unsigned end)
{
	struct link *link = &site->world->links[number];
	enum err e;

	site->connecting = true;
	site->connecting_link = number;
	e = engine_connected(site->engine, &link->peers[end]);
	site->connecting = false;
	if (e)
		world_fail(site->world, "host", "engine_connected: %s", err_name(e));
	site_after_input(site);
}

void site_disconnect(struct sim_site *site, unsigned number, unsigned end)
{
	struct link *link = &site->world->links[number];

	if (site->running && link->peers[end])
		engine_disconnected(site->engine, link->peers[end]);
	link->peers[end] = NULL;
	if (site->running)
		site_after_input(site);
}

void site_receive(struct sim_site *site, unsigned link, unsigned end, struct bytes message)
{
	struct engine_peer *peer = site->world->links[link].peers[end];

	if (!peer || !site->running)
		return;
	site_check_received(site, message);
	engine_receive(site->engine, peer, message);
	site_after_input(site);
}

/* As a server does: it ends when an engine has, which may only be for want of room on the disk or
 * in the etcd, or because the hub that it is at has lost the site. */
static void heed_death(struct sim_site *host)
{
	const char *why = NULL;

	if (!host->running)
		return;
	for_each_guest (site, host)
		if (engine_is_dead(site->engine))
			why = engine_why_dead(site->engine);
	if (!why)
		return;
	if (!host->full &&
	    !(host->hold && (host->hold->rest == MIRROR_LOST || host->etcd->is_full)))
		world_fail(host->world, "host", "%s: its engine is dead: %s", site_name(host), why);
	world_count(host->world, SEEN_ENDED);
	site_stop(host);
}

void site_tick(struct sim_site *site)
{
	site->next_tick_ms = INT64_MAX;
	engine_tick(site->engine);
	site_after_input(site);
	heed_death(site->host);
}

static void give_back(const struct waiting *waiting)
{
	if (waiting->client)
		client_done(waiting->site, waiting->client);
	else
		engine_done(waiting->site->engine, waiting->op);
}

/* A write of the engine's, to the store or to the mirror that has it. */
static enum err give(const struct sim_site *host, struct op *op)
{
	return host->hold ? mirror_submit(host->hold->mirror, op) : store_submit(host->store, op);
}

/* Hands back what the turn did, the first of those that wait.  The rest, which others have not
 * agreed to or which came too late, waits for the next one. */
static void hand_back(struct sim_site *site)
{
	struct waiting *waiting = site->waiting;
	size_t count = site->done_count, late = site->waiting_count - count;

	site->waiting = calloc(late + 1, sizeof(*waiting));
	assert(site->waiting);
	memcpy(site->waiting, waiting + count, late * sizeof(*waiting));
	site->waiting_count = late;
	site->under_way -= count;
	if (late)
		site_plan_turn(site, 0);
	for (size_t i = 0; i < site->done_count; i++)
		for (size_t j = 0; j < count; j++)
			if (waiting[j].op == site->done[i]) {
				give_back(&waiting[j]);
				break;
			}
	free(waiting);
	site->done_count = 0;
}

/* A jump of the revisions sweeps what was before it: that must have been read,
 * so it goes alone. */
static size_t ops_of_turn(const struct sim_site *site)
{
	if (site->under_way)
		return site->under_way;
	for (size_t i = 0; i < site->waiting_count; i++)
		if (site->waiting[i].op->kind == OP_JUMP)
			return i ? i : 1;
	return site->waiting_count;
}

static void after_turn(struct sim_site *host, bool moved)
{
	for_each_guest (site, host) {
		if (moved)
			engine_head_moved(site->engine);
		site_after_input(site);
	}
}

void site_turn(struct sim_site *host)
{
	int64_t head = store_head(host->store);
	size_t count = ops_of_turn(host);
	bool jumps = count && host->waiting[0].op->kind == OP_JUMP;
	enum err e = ERR_OK;

	host->turn_due = false;
	host->clients_waited = client_wait_is_on(host->store);
	turning = host;
	host->consent.has_clients = false;
	for (size_t i = 0; i < count; i++)
		host->consent.has_clients |= host->waiting[i].client != NULL;
	for (size_t i = host->under_way; i < count && !e; i++)
		e = give(host, host->waiting[i].op);
	host->under_way = count;
	if (!e)
		e = host->etcd ? etcd_turn(host) : store_turn(host->store);
	turning = NULL;
	for_each_guest (site, host) {
		site->jumps = jumps;
		site_observe(site);
	}
	if (sim_disk_is_dead(host->disk)) {
		site_crash(host);
		return;
	}
	if (e)
		world_fail(host->world, "host", "%s: the store stops: %s", site_name(host),
			   err_name(e));
	hand_back(host);
	after_turn(host, store_head(host->store) != head);
	heed_death(host);
	if (host->hold && host->hold->rest == MIRROR_LOST) {
		world_tell(host->world, "    %s has lost %s: %s", host->hold->leader,
			   site_name(host), mirror_failure(host->hold->mirror));
		site_stop(host);
	}
}

/* --- hubs that have lost the site
 * ----------------------------------------------------------------
 */

void site_become_next(struct sim_site *site)
{
	site_keep_at(site, site);
	site->clock.context = site;
	site->running = site->was_ready = site->turn_due = false;
	site->life += 1000; /* what is planned for the other one is not for it */
	site->disk = sim_disk_new(chance_next(&site->etcd->chance));
	site->store = NULL;
	site->reader = NULL;
	site->stampers = NULL;
	site->stamper = NULL;
	site->engine = NULL;
	site->hold = NULL;
	site->waiting = NULL;
	site->done = NULL;
	site->maybes = NULL;
	site->waiting_count = site->under_way = site->done_count = 0;
}

void site_turn_shade(struct sim_site *shade)
{
	size_t given = shade->under_way, count = shade->waiting_count;

	turning = shade;
	while (given < count)
		if (give(shade, shade->waiting[given++].op))
			abort();
	shade->under_way = count;
	etcd_turn(shade);
	turning = NULL;
	if (shade->hold->rest != MIRROR_LOST)
		hand_back(shade);
}

void site_end_shade(struct sim_site *shade)
{
	stop_asking(shade);
	engine_close(shade->engine);
	store_reader_free(shade->reader);
	stampers_free(shade->stampers);
	stamper_free(shade->stamper);
	etcd_leave(shade);
}
