/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/removal.h"

#include "sync/core/engine/internal.h"
#include "sync/core/ledger/purge.h"
#include "tests/sim/clients.h"
#include "tests/sim/etcd.h"
#include "tests/sim/faults.h"
#include "tests/sim/kept.h"
#include "tests/sim/topology.h"

#include <stdlib.h>

#define CLEAN_UP_WRITES 12
#define CLEAN_UP_PAUSE_MS 60
#define RESTART_MS 3000 /* for a restored site to begin its incarnation */

/* --- purges ----------------------------------------------------------------------------------- */

/* What is known of the hub's twin begins anew, with the hub's identity. */
static void forget_twin(struct sim_site *hub)
{
	const struct oracle *oracle = &hub->world->oracle;

	site_drop_maybes(hub);
	net_forget(hub->world, hub->number);
	hub->self = (struct actor){.incarnation = 0};
	hub->undoes = false;
	for (unsigned i = 0; i < oracle->count; i++)
		if (oracle->writes[i].site == hub->number)
			known_add(&hub->forgotten, i);
	find_lost(hub->world);
	kept_note_set_back(hub);
}

/* The real purge deletes keys and records in one transaction, which leaves an empty etcd. */
static void purge_etcd(struct sim_site *hub)
{
	struct sim_etcd *etcd = hub->etcd;

	etcd_end_shades(etcd);
	etcd->snapshot = 1;
	etcd->owner_then = 0;
	for (size_t i = 0; i < etcd->key_count; i++)
		etcd->keys[i]->named_then = 0;
	etcd_set_back(etcd);
	etcd->is_set_back = false;
	history_fini(&hub->now);
	hub->seen_events = 0;
}

struct purging {
	struct sim_site *hub;
	struct purge_batch batch;
};

static enum err run_purge(struct apply *store, void *context)
{
	struct purging *purging = context;
	struct space_apply apply = {&purging->hub->space, store};

	return purging->batch.count ? purge_keys(&apply, &purging->batch) : purge_records(&apply);
}

static void on_commit(void *context, const struct store_commit *commit)
{
	site_note_events(context, commit);
	store_commit_publish(commit);
}

static void on_done(struct op *op)
{
	(void)op;
}

static enum err purge_batches(struct sim_site *hub, struct store *store)
{
	struct space_reader reader = {.space = &hub->space};
	struct purging purging = {.hub = hub};
	struct arena arena;
	enum err e = store_reader_new(store, &reader.store);

	arena_init(&arena, 64 * MIB);
	while (!e) {
		struct op op = {.kind = OP_APPLY,
				.arena = &arena,
				.on_done = on_done,
				.in.apply = {.fn = run_purge, .context = &purging}};

		e = purge_read_batch(&reader, bytes_of(NULL, 0), &arena, &purging.batch);
		e = e ? e : store_submit(store, &op);
		e = e ? e : store_turn(store);
		e = e ? e : op.err;
		if (!purging.batch.count)
			break;
	}
	arena_fini(&arena);
	store_reader_free(reader.store);
	return e;
}

/* The twin's watch stream goes on, with the deletes. */
static void purge_store(struct sim_site *hub)
{
	struct store_config config = {.data_dir = sim_disk_path(hub->host->disk),
				      .quota_bytes = -1,
				      .clock = &hub->host->clock,
				      .listener = {.on_commit = on_commit, .context = hub->host}};
	char problem[STORE_PROBLEM_BYTES] = "";
	struct history after = {.head = 0};
	struct store *store;
	enum err e = store_open(&config, &store, problem);

	if (!e)
		e = purge_batches(hub, store);
	if (e)
		world_fail(hub->world, "host", "%s cannot be purged: %s %s", site_name(hub),
			   err_name(e), problem);
	after.head = store_head(store);
	store_close(store);
	sim_disk_remove_file(hub->host->disk, hub->watermark_name);
	after.events = hub->now.events;
	hub->seen_events = after.event_count = hub->now.event_count;
	hub->now.events = NULL;
	history_fini(&hub->now);
	hub->now = after;
}

/* --- the step --------------------------------------------------------------------------------- */

/* Whether the simulator knows all that the site and those in its process have. */
static bool is_settled(const struct sim_site *site)
{
	for_each_guest (guest, site->host)
		if (site_may_hold_more(guest) || guest->may_reuse)
			return false;
	return !site->host->full && !(site->etcd && site->etcd->is_set_back);
}

void removal_write_and_delete(struct sim_site *site, struct chance *chance)
{
	struct plan *plan = site->world->plan;
	bool deletes = plan->deletes;

	plan->deletes = true;
	for (unsigned i = 0; i < CLEAN_UP_WRITES; i++) {
		client_write(site, chance_next(chance));
		world_pass(site->world, CLEAN_UP_PAUSE_MS);
	}
	plan->deletes = deletes;
}

/* The oracle forgets the deletes that the hub takes back, so the hub must not return to them. */
static void drop_backup(struct sim_site *hub)
{
	if (hub->etcd)
		hub->etcd->snapshot = 0;
	site_drop_images(hub->host);
}

/* Returns 0 unless the site's current machine is the one that acknowledged last. */
static int64_t acked_of(const struct sim_site *hub)
{
	const struct site *machine = &hub->world->sites[hub->circle]->self.site;
	int64_t own = 0, others = 0;

	for (size_t i = 0; i < hub->engine->record_count; i++) {
		const struct peer_record *record = &hub->engine->records[i];

		if (!memcmp(&record->site, machine, SITE_BYTES))
			own = record->acked[GROUP_CORE];
		else if (record->acked[GROUP_CORE] > others)
			others = record->acked[GROUP_CORE];
	}
	return own >= others ? own : 0;
}

/* Whether a client of the hub ended an object of the key after the revision.  `among` limits the
 * writes that count; NULL: all. */
static bool is_ended_after(const struct sim_site *hub, unsigned key, int64_t revision,
			   const struct known *among)
{
	const struct oracle *oracle = &hub->world->oracle;

	for (unsigned i = 0; i < oracle->count; i++) {
		const struct sim_write *write = &oracle->writes[i];

		if (write->key == key && write->site == hub->number && write->revision > revision &&
		    (among ? write->deleted && known_has(among, i)
			   : write->deleted || write->birth_count))
			return true;
	}
	return false;
}

static bool must_stay(const struct sim_site *site, const struct sim_site *hub, unsigned key)
{
	if (!site->now.held[key].facts.count || hub->now.held[key].facts.count)
		return false;
	return !hub->is_readmitting || !site->was_restored || site->world->keys[key].is_event ||
	       is_ended_after(hub, key, hub->acked_at_removal, &hub->now.known);
}

static void join_again(struct sim_site *site, struct sim_site *hub, bool purges)
{
	struct world *world = site->world;

	world_tell(world, "    %s joins again%s", site_name(site), purges ? " after a purge" : "");
	world_count(world, purges ? SEEN_PURGED : SEEN_READMITTED);
	if (purges) {
		(hub->etcd ? purge_etcd : purge_store)(hub);
		forget_twin(hub);
	}
	drop_backup(hub);
	if (site->images[IMAGE_KEPT]
		    .disk) /* An image of the site may be newer, and have them too. */
		site_drop_images(site);
	net_forget(world, site->number);
	hub->cluster = ++site->cluster;
	hub->is_readmitting = !purges;
	hub->acked_at_join = 0;
	for (unsigned key = 0; key < world->key_count; key++)
		if (world->keys[key].circle == site->circle)
			world->keys[key].must_stay = must_stay(site, hub, key);
}

void removal_note_restore(const struct sim_site *target)
{
	struct world *world = target->world;

	for_each_guest (site, target->host) {
		site->was_restored = true;
		for (unsigned key = 0; key < world->key_count; key++)
			world->keys[key].must_stay &= world->keys[key].circle != site->circle;
	}
}

void removal_restore(struct sim_site *site, struct chance *chance)
{
	const struct step step = {
		.kind = STEP_RESTORE, .target = site->number, .chance = chance_next(chance)};

	removal_note_restore(site);
	if (!etcd_step(site->world, &step))
		step_do(site->world, &step);
	if (!site->running)
		site_start(site);
}

void removal_back_up(struct sim_site *site, struct chance *chance)
{
	const struct step step = {
		.kind = STEP_BACKUP, .target = site->number, .chance = chance_next(chance)};

	if (!removal_step(site->world, &step))
		step_do(site->world, &step);
}

static void remove_site(struct world *world, unsigned circle, struct chance chance)
{
	struct sim_site *site = world->sites[circle], *hub = world->sites[world->circles + circle];
	struct link *link = &world->links[circle];
	bool purges = chance_one_in(&chance, 3), restores = chance_one_in(&chance, 2);

	if (restores) {
		removal_back_up(site, &chance);
		removal_write_and_delete(site, &chance);
	}
	world_tell(world, "%3u remove %s", world->step, site_name(site));
	link->cut = true;
	net_break(world, circle);
	removal_write_and_delete(hub, &chance);
	/* The site then has objects whose deletes it has forgotten, besides the clean-up. */
	if (restores) {
		removal_restore(site, &chance);
		world_pass(world, RESTART_MS);
	}
	sim_disk_kill_after(hub->host->disk, 0);
	if (site_is_ready(site) && site_is_ready(hub)) {
		hub->acked_at_removal = acked_of(hub);
		site_stop(site);
		site_stop(hub);
		if (is_settled(site) && is_settled(hub))
			join_again(site, hub, purges);
		site_start(hub);
		site_start(site);
	}
	link->cut = false;
	net_try(world, circle);
}

bool removal_step(struct world *world, const struct step *step)
{
	const struct sim_site *target = world->sites[step->target % world->site_count];

	if (step->kind == STEP_REMOVE) {
		if (!topology_has_third(world, target->circle))
			remove_site(world, target->circle, chance_of(step->chance, 0));
		return true;
	}
	if (step->kind == STEP_RESTORE)
		removal_note_restore(target);
	for_each_guest (site, target->host)
		if (step->kind == STEP_BACKUP && site->is_readmitting)
			return true;
	return false;
}

/* --- what comes of it ------------------------------------------------------------------------- */

/* The hub takes an object back as the site has it.  If the site was restored, that version lacks
 * writes which the hub had received before the object was deleted. */
static void note_taken_back(struct sim_site *hub, unsigned key, const struct fact_set *facts)
{
	const struct sim_site *site = hub->world->sites[hub->circle];
	struct oracle *oracle = &hub->world->oracle;
	struct known heard = {0}, missing = {0};
	bool is_allowed = hub->world->keys[key].is_event ||
			  hub->acked_at_join < hub->now.repaired_at ||
			  is_ended_after(hub, key, hub->acked_at_join, NULL);

	for (unsigned i = 0; i < oracle->count; i++) {
		if (oracle->writes[i].key != key ||
		    (oracle->writes[i].site != hub->number && !site_has_heard(hub, i)))
			continue;
		known_add(&heard, i);
		if (!known_has(&site->now.known, i))
			known_add(&missing, i);
	}
	for (unsigned i = 0; i < oracle->count; i++) {
		if (!known_has(&heard, i) || !oracle_give_back(oracle, i, facts, &missing))
			continue;
		world_count(hub->world, SEEN_TAKEN_BACK);
		if (!is_allowed && known_has(&hub->now.known, i)) /* else a purge has lost it */
			world_fail(hub->world, "I23",
				   "%s has taken back %s, which was really deleted", site_name(hub),
				   hub->world->keys[key].text);
	}
}

void removal_note_row(struct sim_site *site, unsigned key, const struct log_row *row,
		      const struct reading *reading)
{
	if (!row->merged) {
		site->world->keys[key].must_stay = false;
		return;
	}
	if (!site->is_hub && site->world->keys[key].must_stay && !reading->facts.count)
		world_fail(site->world, "I23", "%s has lost %s by joining its hub again",
			   site_name(site), site->world->keys[key].text);
	if (site->is_readmitting)
		note_taken_back(site, key, &reading->facts);
}

void removal_look(struct sim_site *site)
{
	bool is_pending = false;

	for (int group = 0; group < GROUPS; group++)
		is_pending |= site->engine->cover.is_readmitted[group];
	site->is_readmitting &= is_pending;
	if (site->engine->cover.is_readmitted[GROUP_CORE])
		site->acked_at_join = acked_of(site);
}
