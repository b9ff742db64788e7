/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/losses.h"

#include "shim/app/repair/own_writes.h"
#include "shim/store/db/sql.h"
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/reveal_record.h"
#include "tests/sim/etcd.h"
#include "tests/sim/faults.h"
#include "tests/sim/removal.h"
#include "tests/sim/topology.h"

#include <assert.h>

#define REPAIR_JUMP 100000000

bool losses_is_recovering(const struct sim_site *site)
{
	return site->engine->recovery.groups;
}

enum err losses_drop_lost(const struct world *world, struct vector *vector)
{
	struct vector lost = {0};
	enum err e = ERR_OK;

	for (unsigned i = 0; !e && i < world->oracle.count; i++) {
		const struct sim_write *write = &world->oracle.writes[i];

		if (write->lost && !world->keys[write->key].is_event)
			e = vector_add(&lost, &write->actor, write->revision, write->revision);
	}
	e = e ? e : vector_subtract(vector, &lost);
	vector_fini(&lost);
	return e;
}

static bool has_finished_reveal(const struct sim_site *site)
{
	struct space_reader reader = site_reader(site);
	struct reveal_record record = {0};
	bool found = false;
	enum err e = reveal_record_load(&record, &reader, &found);

	reveal_record_fini(&record);
	return !e && !found && !site->engine->reveal;
}

/* A reveal from before the current incarnation brings lost writes back, but ends no recovery. */
static enum err add_regained(const struct sim_site *site, enum group group, struct vector *vector)
{
	const struct world *world = site->world;
	struct known regained = site->now.known;
	enum err e = ERR_OK;

	if (has_finished_reveal(site))
		known_merge(&regained, &site->revealing);
	for (unsigned i = 0; !e && i < world->oracle.count; i++) {
		const struct sim_write *write = &world->oracle.writes[i];
		const struct dot dot = {write->actor, write->revision};

		if (known_has(&regained, i) && vector_has(&site->engine->recovery.own, &dot) &&
		    world->keys[write->key].is_event == (group == GROUP_EVENTS))
			e = vector_add(vector, &dot.actor, dot.revision, dot.revision);
	}
	return e;
}

void losses_vector(const struct sim_site *site, enum group group, struct vector *ret_vector)
{
	enum err e = engine_vector(site->engine, group, ret_vector);

	if (!e && site->engine->recovery.groups >> group & 1) {
		e = vector_subtract(ret_vector, &site->engine->recovery.own);
		e = e ? e : add_regained(site, group, ret_vector);
	}
	if (e)
		world_fail(site->world, "host", "engine_vector: %s", err_name(e));
}

/* --- the repair ------------------------------------------------------------------------------- */

/* The identity is the one that a repair rebuilds from the watermark. */
static enum err write_records(struct sync_spaces *spaces, const struct sim_site *site)
{
	const struct identity identity = {
		site->self.site, {{site->self.site, site->self.incarnation, 0}}, 1};
	struct stored_space space = {.recovery = {.revision = spaces->old_head + REPAIR_JUMP,
						  .groups = (1U << GROUPS) - 1,
						  .affects_all = true,
						  .may_lack_holds = true}};
	struct buffer values[] = {BUFFER_INIT(KIB), BUFFER_INIT(KIB)};
	bool fits = identity_encode(&identity, &values[0]);
	enum err e;

	snprintf(space.prefix, sizeof(space.prefix), "%s", site->space_names[1]);
	e = sync_spaces_set(spaces, space.prefix, record_named("identity"),
			    buffer_bytes(&values[0]));
	e = e ? e : own_writes_load(spaces, &space);
	space.recovery.own = space.own;
	e = e ? e : own_writes_put_loss(spaces, &space, 1);
	fits &= recovery_record_encode(&space.recovery, &values[1]);
	assert(fits);
	e = e ? e
	      : sync_spaces_set(spaces, space.prefix, record_named(RECOVERY_RECORD),
				buffer_bytes(&values[1]));
	vector_fini(&space.own);
	buffer_fini(&values[0]);
	buffer_fini(&values[1]);
	return e;
}

static void repair(struct sim_site *host, int64_t old_head)
{
	struct store_config config = {
		.data_dir = sim_disk_path(host->disk), .quota_bytes = -1, .clock = &host->clock};
	char problem[STORE_PROBLEM_BYTES] = "", path[256];
	struct conn conn = {0};
	struct sync_spaces spaces = {.conn = &conn, .old_head = old_head};
	struct store *store = NULL;
	enum err e = store_open(&config, &store, problem);

	store_close(store);
	snprintf(path, sizeof(path), "%s/" STORE_DB_NAME, config.data_dir);
	arena_init(&spaces.arena, MIB);
	e = e ? e : conn_open(&conn, path, CONN_WRITE, false);
	e = e ? e : conn_setting_set(&conn, SETTING_HEAD, old_head + REPAIR_JUMP);
	e = e ? e : conn_setting_set(&conn, SETTING_COMPACTED, old_head + REPAIR_JUMP);
	e = e ? e : conn_setting_set(&conn, SETTING_MOVED, old_head + REPAIR_JUMP);
	e = e ? e : conn_setting_set(&conn, SETTING_RESTORED, old_head);
	for_each_guest (site, host)
		e = e ? e : write_records(&spaces, site);
	sync_spaces_fini(&spaces);
	conn_close(&conn);
	if (e)
		world_fail(host->world, "host", "%s cannot be repaired: %s %s", site_name(host),
			   err_name(e), problem);
}

/* --- the steps -------------------------------------------------------------------------------- */

/* Only a peer can tell a machine that was rolled back which dots it has used, and a server recovers
 * from only one peer. */
static bool may_lose(const struct sim_site *host)
{
	const struct world *world = host->world;

	for (unsigned i = 0; i < world->site_count; i++)
		if (world->sites[i]->may_reuse ||
		    (world->sites[i]->etcd && world->sites[i]->etcd->is_set_back))
			return false;
	for_each_guest (site, host)
		if (world->sites[world->circles + site->circle]->is_readmitting ||
		    !site->self.incarnation || topology_only_peer(world, site->number) == SITES_MAX)
			return false;
	return !host->etcd && faults_may_copy(host);
}

static void lose(struct sim_site *host, bool recovers, uint64_t seed)
{
	struct sim_disk *empty = sim_disk_new(seed);
	int64_t old_head = host->now.head;

	faults_take_image(host, IMAGE_KEPT, seed);
	faults_stop_for_image(host);
	sim_disk_restore(host->disk, empty, true);
	sim_disk_free(empty);
	if (recovers)
		repair(host, old_head);
	for_each_guest (site, host) {
		site->disk_id = sim_disk_identity(host->disk);
		history_fini(&site->now);
		site->seen_events = 0;
		if (recovers)
			site->now.repaired_at = old_head + REPAIR_JUMP;
		else
			site->self = (struct actor){.incarnation = 0};
	}
	faults_forget(host);
	world_count(host->world, recovers ? SEEN_RECOVERED : SEEN_REPLACED);
}

static void exchange(struct sim_site *host, uint64_t seed)
{
	enum image_kind from = host->images[IMAGE_KEPT].disk ? IMAGE_KEPT : IMAGE_BACKUP;

	if (!host->images[from].disk)
		return;
	faults_take_image(host, IMAGE_SPARE, seed);
	faults_stop_for_image(host);
	faults_set_back(host, from, true);
	faults_forget(host);
	for_each_guest (site, host) {
		struct image replaced = site->images[IMAGE_SPARE];

		site->images[IMAGE_SPARE] = site->images[IMAGE_KEPT];
		site->images[IMAGE_KEPT] = replaced;
	}
	world_count(host->world, SEEN_RETURNED);
}

bool losses_step(struct world *world, const struct step *step)
{
	struct sim_site *host = world->sites[step->target % world->site_count]->host;

	if (step->kind != STEP_LOSE && step->kind != STEP_REPLACE && step->kind != STEP_RETURN)
		return false;
	if (!may_lose(host))
		return true;
	world_tell(world, "%3u %s %s", world->step, step_name(step->kind), site_name(host));
	removal_note_restore(host);
	if (step->kind == STEP_RETURN)
		exchange(host, step->chance);
	else
		lose(host, step->kind == STEP_LOSE, step->chance);
	site_start(host);
	return true;
}
