/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/settle.h"

#include "sync/core/engine/decision/held_sets.h"
#include "sync/core/engine/decision/lost_edit_sync.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/peer/twin_state.h"
#include "tests/sim/clients.h"
#include "tests/sim/edits.h"
#include "tests/sim/faults.h"
#include "tests/sim/kept.h"
#include "tests/sim/machines.h"
#include "tests/sim/reading.h"
#include "tests/sim/slow_links.h"
#include "tests/sim/tokens.h"

#include <stdlib.h>

#define ROUND_MS 1000
#define ROUNDS_MAX 900	 /* until silence: values may come in tiny pieces */
#define MESSAGES_EACH 60 /* of each link, and a few for each write */
#define MESSAGES_PER_WRITE 12
#define QUIET_MS 90000
#define META_BYTES_BASE 80 /* of a key without siblings */
#define META_BYTES_FACT 40 /* ... and for each column, if a site of its own wrote it */

static bool is_link_silent(const struct link *link)
{
	return link->is_barred || (link->up && !link->under_way);
}

/* A site pauses between its reports of held changes, so the last one can follow the last window. */
static bool owes_held_report(struct engine_peer *peer)
{
	struct held_report report = {.count = 0};
	struct arena arena;
	bool owes;

	if (!peer || !peer->is_hub)
		return false;
	arena_init(&arena, MIB);
	owes = held_sets_report(peer->engine, &arena, &report) ||
	       held_report_digest(&report) != peer->held_sent;
	arena_fini(&arena);
	return owes;
}

static bool is_silent(const struct world *world)
{
	for (unsigned i = 0; i < world->link_count; i++)
		if (!is_link_silent(&world->links[i]))
			return false;
	for (unsigned i = 0; i < world->site_count; i++) {
		const struct sim_site *site = world->sites[i];

		if (!site_is_ready(site) || site->waiting_count ||
		    !engine_is_silent(site->engine) || lost_edit_sync_is_busy(site->engine))
			return false;
	}
	for (unsigned i = 0; i < 2 * world->link_count; i++)
		if (owes_held_report(world->links[i / 2].peers[i % 2]))
			return false;
	return true;
}

/* A new connection or a periodic comparison would hide a stall. */
static void stop_faults(struct world *world)
{
	world->settling = true;
	for (unsigned i = 0; i < world->link_count; i++) {
		struct link *link = &world->links[i];

		if (link->is_garbled)
			net_break(world, i);
		link->cut = link->blocked[0] = link->blocked[1] = link->wild = false;
	}
	for (unsigned i = 0; i < world->site_count; i++) {
		struct sim_site *site = world->sites[i];

		site->slow_ms = site->compare_every_ms = 0;
		if (site->running)
			site->engine->config.compare_every_ms = 0;
		site->rule_set = 0;
		sim_disk_kill_after(site->disk, 0);
		if (site->full)
			sim_disk_full(site->disk, -1);
		site->full = false;
		site_set_rules(site);
		site_start(site);
		client_clear_alarm(site);
		net_try_site(world, i);
	}
}

/* Segments and their acknowledgments do not count: some runs have very small ones. */
static uint64_t messages(const struct world *world)
{
	return world->result->seen[SEEN_MESSAGES] - 2 * world->result->seen[SEEN_SEGMENTS];
}

static void fail_loud(struct world *world, const char *what)
{
	for (unsigned i = 0; i < world->link_count; i++)
		if (!is_link_silent(&world->links[i]))
			world_fail(world, "I13", "%s: the link %s-%s is %s", what,
				   site_name(world->sites[world->links[i].ends[0]]),
				   site_name(world->sites[world->links[i].ends[1]]),
				   world->links[i].up ? "busy" : "down");
	for (unsigned i = 0; i < world->site_count; i++) {
		const struct sim_site *site = world->sites[i];

		if (!site_is_ready(site) || site->waiting_count || !engine_is_silent(site->engine))
			world_fail(world, "I13", "%s: %s is %s", what, site_name(site),
				   !site_is_ready(site)	 ? "not ready"
				   : site->waiting_count ? "waiting for its disk"
							 : "not silent");
	}
	world_fail(world, "I13", "%s", what);
}

static void wait_for_silence(struct world *world);

/* What is held is known everywhere and shown elsewhere; now a person lets it in here. */
static void let_all_in(struct world *world)
{
	bool any = false;

	for (unsigned i = 0; i < world->site_count; i++)
		any |= site_let_in(world->sites[i]);
	if (any)
		wait_for_silence(world);
	for (unsigned i = 0; i < world->site_count; i++)
		if (site_let_in(world->sites[i]))
			world_fail(world, "I21", "%s goes on holding what was let in",
				   site_name(world->sites[i]));
}

/* Sites that undo what came after their backup write meanwhile. */
static uint64_t allowed(const struct world *world)
{
	/* After slow links, all first resyncs and their barriers may still be to come. */
	uint64_t each = world->plan->slow_links ? 3 * MESSAGES_EACH : MESSAGES_EACH;
	/* Even without writes, the first dot of each site must spread, and can set barriers. */
	uint64_t news =
		world->oracle.count > world->site_count ? world->oracle.count : world->site_count;

	return world->link_count * (each + news * MESSAGES_PER_WRITE);
}

static void wait_for_silence(struct world *world)
{
	uint64_t before = messages(world);
	unsigned rounds = 0;

	do {
		world_pass(world, ROUND_MS);
		if (++rounds > ROUNDS_MAX)
			fail_loud(world, "no silence after a quarter of an hour");
		if (messages(world) > before + allowed(world))
			world_fail(world, "I13", "%llu messages, and no silence",
				   (unsigned long long)(messages(world) - before));
	} while (!is_silent(world));
}

/* --- equal and complete
 * ----------------------------------------------------------------------- */

static void check_complete(struct world *world, const struct sim_site *site)
{
	for (unsigned i = 0; i < world->oracle.count; i++) {
		const struct sim_write *write = &world->oracle.writes[i];

		if (world->keys[write->key].circle == site->circle && !write->lost &&
		    !site_has_heard(site, i))
			world_fail(world, "I13", "silent, but %s never heard of %s at %s:%lld",
				   site_name(site), world->keys[write->key].text,
				   site_name(world->sites[write->site]),
				   (long long)write->revision);
	}
}

static void check_pair(struct world *world, const struct sim_site *a, const struct sim_site *b)
{
	for (unsigned key = 0; key < world->key_count; key++) {
		const struct held_key *left = &a->now.held[key], *right = &b->now.held[key];

		if (!world->keys[key].travels)
			continue;
		if (!facts_equal(&left->facts, &right->facts))
			world_fail(world, "I2", "%s and %s know the same and hold %s otherwise",
				   site_name(a), site_name(b), world->keys[key].text);
		if (left->live != right->live ||
		    (left->live && !bytes_equal(left->value, right->value)))
			world_fail(world, "I2", "%s and %s hold the same and show %s otherwise",
				   site_name(a), site_name(b), world->keys[key].text);
	}
}

static size_t siblings(const struct fact_set *facts)
{
	size_t count = 0;

	for (size_t i = 0; i < facts->count; i++)
		for (size_t j = 0; j < i; j++)
			count += facts->list[i].column == facts->list[j].column;
	return count;
}

/* A value of another storage version is a sibling too, although its column differs. */
static bool has_foreign_value(const struct held_key *held)
{
	struct fact_set shown = {0};
	bool is_foreign = false;

	if (held->live)
		read_values(held->value, &shown);
	for (size_t i = 0; shown.count && !is_foreign && i < held->facts.count; i++) {
		is_foreign = !held->facts.list[i].is_marker;
		for (size_t j = 0; j < shown.count; j++)
			is_foreign &= shown.list[j].layout != held->facts.list[i].layout;
	}
	facts_fini(&shown);
	return is_foreign;
}

static void check_sizes(struct world *world, const struct sim_site *site)
{
	for (unsigned key = 0; key < world->key_count; key++) {
		const struct held_key *held = &site->now.held[key];

		if (held->seen && !siblings(&held->facts) && !has_foreign_value(held) &&
		    held->state_bytes > META_BYTES_BASE + held->facts.count * META_BYTES_FACT)
			world_fail(world, "I18", "%s: %zu bytes of state for %zu values of %s",
				   site_name(site), held->state_bytes, held->facts.count,
				   world->keys[key].text);
	}
}

static void check_equal(struct world *world)
{
	for (unsigned i = 0; i < world->site_count; i++) {
		if (machines_is_away(world->sites[i]))
			continue;
		check_complete(world, world->sites[i]);
		check_sizes(world, world->sites[i]);
		for (unsigned key = 0; key < world->key_count; key++)
			world->sites[i]->now.held[key].due = true;
		site_check(world->sites[i]);
		for (unsigned j = 0; j < i; j++)
			if (world->sites[j]->circle == world->sites[i]->circle &&
			    !machines_is_away(world->sites[j])) {
				check_pair(world, world->sites[j], world->sites[i]);
				break;
			}
	}
}

/* --- nothing more happens
 * --------------------------------------------------------------------- */

static void note_heads(const struct world *world, int64_t heads[SITES_MAX])
{
	for (unsigned i = 0; i < world->site_count; i++)
		heads[i] = world->sites[i]->now.head;
}

static void check_heads(struct world *world, const int64_t heads[SITES_MAX], const char *after)
{
	for (unsigned i = 0; i < world->site_count; i++)
		if (world->sites[i]->now.head != heads[i])
			world_fail(world, "I13", "%s: %s went from %lld to %lld", after,
				   site_name(world->sites[i]), (long long)heads[i],
				   (long long)world->sites[i]->now.head);
}

static void check_quiet(struct world *world)
{
	uint64_t before = messages(world);
	int64_t heads[SITES_MAX];

	note_heads(world, heads);
	world_pass(world, QUIET_MS);
	check_heads(world, heads, "silent");
	if (messages(world) != before)
		world_fail(world, "I13", "silent, but %llu messages in %d s",
			   (unsigned long long)(messages(world) - before), QUIET_MS / 1000);
}

static void check_reports(struct world *world)
{
	for (unsigned i = 0; i < 2 * world->link_count; i++) {
		const struct link *link = &world->links[i / 2];
		const struct sim_site *site = world->sites[link->ends[i % 2]];
		struct peer_status status;

		if (link->is_barred)
			continue;
		engine_peer_status(link->peers[i % 2], &status);
		if (!status.is_even || twin_state_of(site->engine) != TWIN_WHOLE)
			world_fail(world, "I13", "silent, but %s reports %s", site_name(site),
				   status.is_even	    ? "an incomplete twin"
				   : status.is_transferring ? "a transfer"
							    : "a backlog");
	}
}

/* Equal sites find nothing, and say little. */
static void check_comparing(struct world *world)
{
	int64_t heads[SITES_MAX];

	note_heads(world, heads);
	for (unsigned i = 0; i < world->link_count; i++) {
		struct sim_site *site = world->sites[world->links[i].ends[0]];

		if (world->links[i].is_barred)
			continue;
		engine_compare(site->engine, world->links[i].peers[0]);
		site_after_input(site);
	}
	wait_for_silence(world);
	check_heads(world, heads, "equal sites compared");
}

/* What was in memory was on the disk.  A vector names revisions up to the head after a start, so
 * where logs are pruned a comparison may bring that, and a barrier takes a revision; but no key has
 * a new row. */
static void check_restarts(struct world *world)
{
	uint64_t rows[SITES_MAX];

	for (unsigned i = 0; i < world->site_count; i++)
		rows[i] = world->sites[i]->rows;
	for (unsigned i = 0; i < world->site_count; i++) {
		site_stop(world->sites[i]);
		site_start(world->sites[i]);
	}
	wait_for_silence(world);
	for (unsigned i = 0; i < world->site_count; i++)
		if (world->sites[i]->rows != rows[i])
			world_fail(world, "I13", "after a restart: %s has new rows",
				   site_name(world->sites[i]));
}

/* Each machine that is away returns and must agree with its peer.  The links that had the turn
 * follow, so the last machine of each circle has every write. */
static void take_turns(struct world *world)
{
	unsigned order[LINKS_MAX], count = 0;

	for (unsigned i = 0; i < world->link_count; i++)
		if (world->links[i].is_barred)
			order[count++] = i;
	if (!count)
		return;
	for (unsigned i = 0; i < world->link_count; i++)
		if (!world->links[i].is_barred)
			order[count++] = i;
	for (unsigned i = 0; i < count; i++) {
		const unsigned *ends = world->links[order[i]].ends;

		machines_give_turn(world, order[i]);
		wait_for_silence(world);
		let_all_in(world);
		check_pair(world, world->sites[ends[0]], world->sites[ends[1]]);
	}
}

void world_settle(struct world *world)
{
	world_tell(world, "faults stop");
	stop_faults(world);
	slow_links_drain(world);
	wait_for_silence(world);
	world_tell(world, "silence");
	let_all_in(world);
	take_turns(world);
	check_equal(world);
	kept_check(world);
	edits_check(world);
	tokens_check(world);
	check_quiet(world);
	check_reports(world);
	check_comparing(world);
	check_restarts(world);
	check_equal(world);
	world_count(world, SEEN_QUIET);
}
