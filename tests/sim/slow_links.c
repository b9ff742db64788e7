/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/slow_links.h"

#include "tests/sim/machines.h"

#define LOOK_EVERY_MS 20000
#define PROGRESS_WITHIN_MS 1800000 /* enough for a key with many large siblings */
#define BUSY_BYTES (4096 / SLOW_SCALE) /* these two are as in sync/link/link.c */
#define BUSY_MS 20000

void slow_links_begin(struct world *world)
{
	struct chance chance = chance_of(world->plan->seed, 20);

	for (unsigned i = 0; world->plan->slow_links && i < world->link_count; i++) {
		struct link *link = &world->links[i];

		if (i && chance_one_in(&chance, 4))
			continue;
		link->bytes_per_s = (chance_one_in(&chance, 3) ? 32000 : 8000) / SLOW_SCALE;
		link->lifetime_ms = chance_between(&chance, 15000, 30000);
		link->delay_ms = 800;
	}
}

int64_t slow_link_occupy(struct world *world, struct link *link, unsigned end, struct bytes message)
{
	unsigned kind = (message.data[0] >> 3) - 1; /* from the first field's tag */
	bool is_scaled =
		kind == MESSAGE_WINDOW || kind == MESSAGE_SESSION_PAGE || kind == MESSAGE_SEGMENT;
	int64_t bytes = (int64_t)(is_scaled ? message.size : message.size / SLOW_SCALE);

	if (!link->bytes_per_s)
		return world->now_ms;
	if (link->free_ms[end] < world->now_ms)
		link->free_ms[end] = world->now_ms;
	link->free_ms[end] += bytes * 1000 / link->bytes_per_s;
	if (bytes >= BUSY_BYTES)
		link->busy_until_ms = world->now_ms + BUSY_MS;
	return link->free_ms[end];
}

int64_t slow_link_quiet_ms(void *site, struct engine_peer *peer)
{
	const struct world *world = ((struct sim_site *)site)->world;

	for (unsigned i = 0; i < world->link_count; i++) {
		const struct link *link = &world->links[i];
		int64_t quiet_ms = world->now_ms - link->busy_until_ms;

		if (link->bytes_per_s && (link->peers[0] == peer || link->peers[1] == peer))
			return quiet_ms > 0 ? quiet_ms : 0;
	}
	return INT64_MAX;
}

/* Whether only machines that are away have the write. */
static bool is_out_of_reach(const struct world *world, unsigned write)
{
	bool is_away = false;

	for (unsigned i = 0; i < world->site_count; i++) {
		if (!known_has(&world->sites[i]->now.known, write))
			continue;
		if (!machines_is_away(world->sites[i]))
			return false;
		is_away = true;
	}
	return is_away;
}

/* Counts each write once for each site that lacks it. */
static unsigned count_backlog(const struct world *world)
{
	unsigned count = 0;

	for (unsigned i = 0; i < world->site_count; i++) {
		const struct sim_site *site = world->sites[i];

		for (unsigned j = 0; !machines_is_away(site) && j < world->oracle.count; j++) {
			const struct sim_write *write = &world->oracle.writes[j];

			count += world->keys[write->key].circle == site->circle && !write->lost &&
				 !is_out_of_reach(world, j) &&
				 !(site_is_ready(site) && site_has_heard(site, j));
		}
	}
	return count;
}

/* The backlog can also grow here, because a restored site writes keys again. */
void slow_links_drain(struct world *world)
{
	unsigned backlog = world->plan->slow_links ? count_backlog(world) : 0;
	int64_t shrank_ms = world->now_ms;

	while (backlog) {
		unsigned before = backlog;

		world_pass(world, LOOK_EVERY_MS);
		backlog = count_backlog(world);
		if (backlog < before)
			shrank_ms = world->now_ms;
		if (world->now_ms - shrank_ms > PROGRESS_WITHIN_MS)
			world_fail(world, "I24", "a backlog of %u writes does not shrink", backlog);
	}
	for (unsigned i = 0; i < world->link_count; i++)
		world->links[i].bytes_per_s = world->links[i].lifetime_ms = 0;
}
