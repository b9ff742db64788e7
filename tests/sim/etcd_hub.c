/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_hub.c - hubs over an etcd: who takes the site, what the watch tells, and those that have
 * lost the site and have not heard of it. */
#include "shim/store/scratch.h"
#include "sync/core/ledger/mistakes.h"
#include "sync/core/ledger/stamper.h"
#include "sync/mirror/key_layout.h"
#include "tests/sim/etcd.h"
#include "tests/sim/etcd_instead.h"

#include <assert.h>
#include <stdlib.h>

#define SUSPEND_TURNS 7 /* the store is suspended after so many runs, as in a large hub */
#define LAG_MS 50 /* of the watch, mostly */
#define LAG_MS_MAX 4000
#define AGAIN_MS 100 /* the mirror asks an etcd that did not answer */
#define TAKE_AGAIN_MS 2000
#define EVENTS_MAX 1024
#define CUT 50 /* the watch breaks once in so many times */
#define AUDIT_MS 600000

static struct hold *opening; /* whose store is being made */

/* --- the mirror's store ----------------------------------------------------------------------- */

static enum err before_commit(void *context, const struct store_group *group)
{
	struct hold *hold = context;
	enum err e;

	hold->group = group;
	e = hold->consent.before_commit(hold->consent.context, group);
	hold->group = NULL;
	return e;
}

static enum err after_commit(void *context, enum err committed)
{
	struct hold *hold = context;

	hold->is_in_doubt |= committed != ERR_OK; /* the etcd has what the store has not */
	return hold->consent.after_commit(hold->consent.context, committed);
}

static void on_commit(void *context, const struct store_commit *commit)
{
	const struct hold *hold = context;

	if (!hold->is_reading && !hold->site->is_shade)
		site_note_events(hold->site, commit);
	hold->listener.on_commit(hold->listener.context, commit);
}

enum err etcd_store_open(const struct store_config *config, struct store **ret_store,
			 char problem[STORE_PROBLEM_BYTES])
{
	struct store_config own = *config;

	opening->consent = config->consent;
	opening->listener = config->listener;
	own.data_dir = sim_disk_path(opening->site->disk);
	own.consent.before_commit = before_commit;
	own.consent.after_commit = after_commit;
	own.consent.context = opening;
	own.listener.on_commit = on_commit;
	own.listener.context = opening;
	own.clock = &opening->site->clock;
	return store_open_scratch(&own, ret_store, problem);
}

/* The scratch of a hub is a new disk. */
DIR *etcd_opendir(const char *path)
{
	return (DIR *)path;
}

struct dirent *etcd_readdir(DIR *folder)
{
	(void)folder;
	return NULL;
}

int etcd_closedir(DIR *folder)
{
	(void)folder;
	return 0;
}

/* --- taking and leaving ----------------------------------------------------------------------- */

static void on_head(void *context)
{
	(void)context; /* who turned it looks */
}

static void on_work(void *context)
{
	struct hold *hold = context;

	if (hold->is_turning || hold->is_reading)
		return;
	if (hold->site->is_shade)
		etcd_tell_soon(hold->etcd);
	else
		site_plan_turn(hold->site, 0);
}

static void again(struct sim_site *site)
{
	queue_put(&site->world->queue,
		  (struct sim_event){.at_ms = site->world->now_ms + TAKE_AGAIN_MS,
				     .kind = EVENT_TAKE,
				     .target = site->number,
				     .life = site->life});
}

struct bytes etcd_watermark(const struct sim_site *site)
{
	struct buffer *buffer = &site->hold->watermark;

	buffer->size = 0;
	if (mirror_watermark(site->hold->mirror, buffer))
		abort();
	return buffer_bytes(buffer);
}

static void hold_free(struct hold *hold)
{
	buffer_fini(&hold->watermark);
	mirror_close(hold->mirror);
	free(hold);
}

/* Parts of a group may have arrived in any order. */
static int compare_applied(const void *a, const void *b)
{
	const struct log_row *x = &((const struct applied *)a)->row;
	const struct log_row *y = &((const struct applied *)b)->row;
	int order = (x->revision > y->revision) - (x->revision < y->revision);

	return order ? order : (x->sub > y->sub) - (x->sub < y->sub);
}

enum err etcd_take(struct sim_site *site, char problem[STORE_PROBLEM_BYTES])
{
	struct sim_etcd *etcd = site->etcd;
	struct hold *hold = calloc(1, sizeof(*hold));
	struct mirror_config config = {.site = site->space_names[0] + sizeof(LAYOUT_VALUES) - 1,
				       .stamp = stampers_hook(site->stampers),
				       .on_head = on_head,
				       .on_work = on_work,
				       .context = hold};
	enum err e;

	assert(hold);
	if (site->disk)
		sim_disk_free(site->disk);
	site->disk = sim_disk_new(chance_next(&etcd->chance));
	site->full = false;
	*hold = (struct hold){.etcd = etcd,
			      .site = site,
			      .told = etcd->revision,
			      .pasts = etcd->pasts,
			      .is_reading = true,
			      .watermark = BUFFER_INIT(64 * KIB)};
	if (etcd->is_set_back)
		etcd_forget(site);
	etcd->is_set_back = false;
	hold->take = ++etcd->takes;
	snprintf(hold->leader, sizeof hold->leader, "h%u", hold->take);
	config.leader = hold->leader;
	config.sizes = &hold->sizes;
	config.folder = sim_disk_path(site->disk);
	opening = hold;
	e = mirror_new(&config, &hold->mirror);
	if (!e)
		e = mirror_acquire(hold->mirror, (struct etcd_client *)hold, problem);
	hold->is_reading = false;
	etcd->read_then = hold->told;

	site->hold = hold;
	site->store = mirror_store(hold->mirror);
	if (e)
		return e;
	world_tell(etcd->world, "    %s takes %s", hold->leader, site_name(site));
	if (etcd->applied_count)
		qsort(etcd->applied, etcd->applied_count, sizeof(*etcd->applied), compare_applied);
	return ERR_OK;
}

static void plan_audit(const struct sim_site *site, int64_t wait_ms)
{
	queue_put(&site->world->queue, (struct sim_event){.at_ms = site->world->now_ms + wait_ms,
							  .kind = EVENT_AUDIT,
							  .target = site->number,
							  .life = site->etcd->takes});
}

void etcd_begin(struct sim_site *site)
{
	if (site->hold->is_begun)
		return;
	site->hold->is_begun = true;
	plan_audit(site, chance_between(&site->etcd->chance, 1, AUDIT_MS));
	mirror_begin(site->hold->mirror);
}

enum err etcd_turn(struct sim_site *site)
{
	struct hold *hold = site->hold;

	hold->is_turning = true;
	hold->rest = mirror_run(hold->mirror, (struct etcd_client *)hold);
	hold->is_turning = false;
	if (++hold->turns % SUSPEND_TURNS == 0)
		mirror_suspend(hold->mirror);
	if (site->is_shade)
		etcd_tell_soon(hold->etcd);
	else if (hold->rest == MIRROR_RETRY || hold->rest == MIRROR_BUSY)
		site_plan_turn(site, hold->rest == MIRROR_RETRY ? AGAIN_MS : 0);
	return ERR_OK;
}

void etcd_rest(struct sim_site *site)
{
	site->hold->is_turning = true;
	site->crashed |= site->hold->is_in_doubt;
	mirror_end(site->hold->mirror);
}

void etcd_leave(struct sim_site *site)
{
	hold_free(site->hold);
	site->hold = NULL;
	site->store = NULL;
	if (!site->is_shade)
		again(site);
}

/* --- hubs that have lost the site ------------------------------------------------------------- */

void etcd_overtake(struct sim_site *old)
{
	struct sim_etcd *etcd = old->etcd;
	struct sim_site *site;

	if (!site_is_ready(old) || etcd->shade_count == SHADES_MAX)
		return;
	net_break_site(old->world, old->number);
	site = malloc(sizeof(*site));
	assert(site);
	*site = *old;
	site_become_next(site);
	site->crashed |= old->hold->is_in_doubt;
	old->now = old->images[IMAGE_BACKUP].history = (struct history){0};
	old->is_shade = true;
	old->world->sites[old->number] = site;
	etcd->shades[etcd->shade_count++] = old;
	site_start(site);
}

static void end_shade(struct sim_etcd *etcd, unsigned at)
{
	struct sim_site *shade = etcd->shades[at];

	etcd->shades[at] = etcd->shades[--etcd->shade_count];
	site_end_shade(shade);
	site_free(shade);
}

static void turn_shades(struct sim_etcd *etcd)
{
	for (unsigned i = etcd->shade_count; i-- > 0;) {
		site_turn_shade(etcd->shades[i]);
		if (etcd->shades[i]->hold->rest == MIRROR_LOST)
			end_shade(etcd, i);
	}
}

void etcd_end_shades(struct sim_etcd *etcd)
{
	while (etcd->shade_count)
		end_shade(etcd, 0);
}

/* --- the watch -------------------------------------------------------------------------------- */

void etcd_tell_soon(struct sim_etcd *etcd)
{
	int64_t most = chance_one_in(&etcd->chance, 20) ? LAG_MS_MAX : LAG_MS;

	if (etcd->is_watch_due)
		return;
	etcd->is_watch_due = true;
	etcd_tell_in(etcd, chance_between(&etcd->chance, 1, most));
}

void etcd_tell_in(struct sim_etcd *etcd, int64_t wait_ms)
{
	queue_put(&etcd->world->queue, (struct sim_event){.at_ms = etcd->world->now_ms + wait_ms,
							  .kind = EVENT_WATCH,
							  .target = etcd->site});
}

static int compare_events(const void *a, const void *b)
{
	const struct etcd_event *x = a, *y = b;

	return (x->kv.mod_revision > y->kv.mod_revision) -
	       (x->kv.mod_revision < y->kv.mod_revision);
}

/* All that happened to values after what the hub was told. */
static size_t gather(const struct hold *hold, struct etcd_event events[EVENTS_MAX])
{
	const struct sim_etcd *etcd = hold->etcd;
	bool echoes = etcd->world->plan->mistakes & MISTAKE_ECHO; /* it is no known one */
	size_t count = 0;

	for (size_t i = 0; i < etcd->key_count; i++) {
		const struct stored *stored = etcd->keys[i];

		if (memcmp(stored->name.data, LAYOUT_VALUES, sizeof(LAYOUT_VALUES) - 1) != 0)
			continue;
		for (size_t j = stored->count; j-- > 0;) {
			const struct content *version = &stored->versions[j];

			if (version->mod_revision <= hold->told)
				break;
			assert(count < EVENTS_MAX);
			events[count++] = (struct etcd_event){
				.is_delete = version->is_deleted,
				.kv = {.key = stored->name,
				       .value = version->value,
				       .mod_revision = version->mod_revision + echoes}};
		}
	}
	qsort(events, count, sizeof(*events), compare_events);
	return count;
}

void etcd_audit(struct sim_site *site, uint64_t take)
{
	if (!site->hold || take != site->etcd->takes ||
	    site->world->plan->mistakes & (MISTAKE_NO_AUDIT | MISTAKE_HOLE))
		return;
	site->hold->is_turning = true;
	(void)mirror_audit(site->hold->mirror, (struct etcd_client *)site->hold);
	site->hold->is_turning = false;
	site_plan_turn(site, 0);
	plan_audit(site, AUDIT_MS);
}

/* Some etcds left one out. */
static bool is_left_out(struct sim_etcd *etcd)
{
	return etcd->loses && !etcd->world->settling && chance_one_in(&etcd->chance, 20) &&
	       !(etcd->world->plan->mistakes & MISTAKE_HOLE);
}

/* The watch asks for the newest value that it told (sync/etcd/watch.h); that may be compacted. */
static bool has_another_past(struct hold *hold)
{
	struct sim_etcd *etcd = hold->etcd;
	bool is_seen = hold->pasts != etcd->pasts && !chance_one_in(&etcd->chance, 4);

	hold->pasts = etcd->pasts;
	return is_seen;
}

static void hear(struct hold *hold)
{
	static struct etcd_event events[EVENTS_MAX];
	struct sim_etcd *etcd = hold->etcd;
	size_t count;

	if (hold->told < etcd->compacted || hold->told > etcd->revision || has_another_past(hold)) {
		hold->told = etcd->revision;
		if (etcd->world->plan->mistakes & MISTAKE_HOLE)
			return;
		mirror_events_lost(hold->mirror);
		on_work(hold);
		return;
	}
	count = gather(hold, events);
	for (size_t i = 0; i < count; i++)
		if (!is_left_out(etcd) && mirror_event(hold->mirror, &events[i]))
			abort();
	hold->told = etcd->revision;
	if (count)
		on_work(hold);
}

static void doubt(struct hold *hold)
{
	mirror_watch_broke(hold->mirror);
	on_work(hold);
}

void etcd_disturb_audit(struct hold *hold)
{
	struct sim_etcd *etcd = hold->etcd;

	if (hold->is_reading || etcd->world->settling || !chance_one_in(&etcd->audit_chance, 2))
		return;
	etcd_write(etcd, &etcd->audit_chance);
	world_tell(etcd->world, "    the etcd's watch breaks during an audit");
	hear(hold);
	doubt(hold);
}

void etcd_cut(struct sim_etcd *etcd)
{
	const struct sim_site *site = etcd->world->sites[etcd->site];

	world_tell(etcd->world, "    the etcd's watch breaks");
	if (site->running)
		doubt(site->hold);
	for (unsigned i = 0; i < etcd->shade_count; i++)
		doubt(etcd->shades[i]->hold);
}

void etcd_hear(struct sim_etcd *etcd)
{
	struct sim_site *site = etcd->world->sites[etcd->site];

	etcd->is_watch_due = false;
	if (!etcd->world->settling && chance_one_in(&etcd->chance, CUT)) {
		etcd_cut(etcd);
		etcd_tell_soon(etcd);
		return;
	}
	if (site->running)
		hear(site->hold);
	for (unsigned i = 0; i < etcd->shade_count; i++)
		hear(etcd->shades[i]->hold);
	turn_shades(etcd);
}
