/* SPDX-License-Identifier: Apache-2.0 */
/* restores.c - what operators do to disks: images of members and of the witness are taken and put
 * back, databases are deleted, directories are copied to new disks, and clones are booted.
 *
 * A fault may destroy the only copy of a write.  To tell that from a loss by the protocol, the
 * simulator opens copies of the disks at each such fault and reads which writes they hold. */
#include "tests/sim/pair/restores.h"

#include "shim/pair/pair_internal.h"
#include "shim/pair/replication/snapshot_install.h"
#include "sync/core/ledger/journal.h"

#define SEEN_NAME "kedge.seen" /* from seen.h, which clashes with the simulator */
#define WITNESS 2	     /* index of the witness's images */
#define NOTICE_MS 120000     /* several questions to the witness, by a slow clock */
#define BOOT_GAP_MS_MAX 20000 /* shorter than the policy `available` waits */

/* --- what a disk holds ------------------------------------------------------------------------ */

static enum err hold_row(void *context, const struct log_row *row)
{
	bool *holds = context;

	if (!row->tombstone)
		holds[write_number_of(row->value)] = true;
	return ERR_OK;
}

static bool hold_entry(void *context, struct bytes name, struct bytes value)
{
	struct journal_entry entry;
	bool *holds = context;

	(void)name;
	if (journal_decode(value, &entry) && entry.id.part != PART_TYPE)
		holds[write_number_of(entry.sibling.value)] = true;
	return true;
}

static void hold_values(struct store_reader *reader, int64_t revision, bool holds[BOXES_WRITES_MAX])
{
	const struct range_op all = {
		.key = BYTES_LITERAL("\0"), .end = BYTES_LITERAL("\0"), .revision = revision};
	struct range_result result = {0};
	struct arena arena;

	arena_init(&arena, MIB);
	assert(!store_range(reader, &all, &arena, &result));
	for (size_t i = 0; i < result.kv_count; i++)
		holds[write_number_of(result.kvs[i].value)] = true;
	arena_fini(&arena);
}

/* The values at the compaction, and every write since. */
static void read_store(struct store *store, bool holds[BOXES_WRITES_MAX])
{
	struct log_op op = {.from = store_swept(store),
			    .to = store_head(store),
			    .rows_max = 10000,
			    .bytes_max = SIZE_MAX};
	struct store_reader *reader;

	assert(!store_reader_new(store, &reader));
	hold_values(reader, store_compacted(store), holds);
	while (op.from < op.to && !store_log(reader, &op, hold_row, holds, &op.from))
		;
	assert(!store_state_scan(reader, BYTES_LITERAL("journal/"), BYTES_LITERAL("journal0"),
				 hold_entry, holds));
	store_reader_free(reader);
}

static void on_commit(void *context, const struct store_commit *commit)
{
	(void)context;
	store_commit_publish(commit);
}

static void on_fault(void *context, enum err e)
{
	boxes_fail(context, "host", "the copy of a disk fails: %s", err_text(e));
}

void restores_read_disk(struct boxes *world, struct sim_disk *disk, bool holds[BOXES_WRITES_MAX])
{
	struct sim_disk *copy = sim_disk_copy(disk, 1);
	const struct store_config config = {
		.data_dir = sim_disk_path(copy),
		.quota_bytes = -1,
		.clock = &world->members[0]->clock,
		.listener = {.on_commit = on_commit, .on_fault = on_fault, .context = world},
	};
	char problem[STORE_PROBLEM_BYTES] = "";
	struct store *store = NULL;

	sim_disk_remove_file(copy, SEEN_NAME);
	if (snapshot_install(config.data_dir, false, problem) ||
	    store_open(&config, &store, problem))
		boxes_fail(world, "host", "the copy of a disk does not open: %s", problem);
	read_store(store, holds);
	store_stop(store);
	store_close(store);
	sim_disk_free(copy);
}

/* --- faults ----------------------------------------------------------------------------------- */

/* From now on, both members may lead, and may assign the same revision to different writes. */
void restores_expect_divergence(struct boxes *world)
{
	world->forked = INT64_MAX / 2;
	world->was_restored = true;
}

/* The member stops.  The writes that neither its peer nor the replacement holds are destroyed. */
static void destroy(struct member *member, struct sim_disk *replacement)
{
	struct boxes *world = member->world;
	bool before[BOXES_WRITES_MAX] = {false}, after[BOXES_WRITES_MAX] = {false};

	restores_expect_divergence(world);
	member_crash(member, true);
	sim_disk_crash_as(member->disk, SIM_CRASH_LOSES);
	restores_read_disk(world, member->disk, before);
	restores_read_disk(world, world->members[!member->number]->disk, after);
	if (replacement)
		restores_read_disk(world, replacement, after);
	for (uint32_t i = 0; i <= world->last_write; i++)
		world->kept[i] |= before[i] && !after[i];
	member->damage.kind = DAMAGE_NONE;
	member->diverged = 0;
	member->must_not_lead = false;
}

static struct sim_disk **some_image(struct boxes *world, unsigned whose)
{
	return &world->images[whose][chance_below(&world->chance, BOXES_IMAGES)];
}

void restores_take_image(struct boxes *world, unsigned whose)
{
	struct sim_disk **image = some_image(world, whose);

	sim_disk_free(*image);
	*image = sim_disk_copy(whose == WITNESS ? world->witness_disk : world->members[whose]->disk,
			       1);
	if (whose != WITNESS)
		member_trace(world->members[whose], "is imaged");
}

void restores_begin(struct boxes *world)
{
	for (int i = 0; i < BOXES_IMAGES; i++) {
		world->images[0][i] = sim_disk_copy(world->members[0]->disk, 1);
		world->images[1][i] = sim_disk_copy(world->members[1]->disk, 1);
		world->images[WITNESS][i] = sim_disk_copy(world->witness_disk, 1);
	}
}

void restores_end(struct boxes *world)
{
	for (int whose = 0; whose <= WITNESS; whose++)
		for (int i = 0; i < BOXES_IMAGES; i++)
			sim_disk_free(world->images[whose][i]);
}

void restores_put_back(struct member *member, struct sim_disk *image, bool is_new_disk)
{
	destroy(member, image);
	member_trace(member, "is restored from an image%s", is_new_disk ? ", on a new disk" : "");
	boxes_count(member->world, BOXES_RESTORED);
	sim_disk_restore(member->disk, image, is_new_disk);
}

void restores_restore_member(struct member *member)
{
	struct sim_disk *image = *some_image(member->world, member->number);

	restores_put_back(member, image, chance_one_in(&member->world->chance, 3));
}

void restores_restore_witness(struct boxes *world)
{
	if (!world->has_witness)
		return;
	restores_expect_divergence(world);
	member_trace(world->members[0], "(the witness is restored from an image)");
	boxes_count(world, BOXES_WITNESS_RESTORED);
	witness_stop(world);
	sim_disk_restore(world->witness_disk, *some_image(world, WITNESS), false);
	witness_start(world, false);
}

void restores_delete_database(struct member *member)
{
	destroy(member, NULL);
	member_trace(member, "loses its database");
	boxes_count(member->world, BOXES_DELETED);
	sim_disk_remove_file(member->disk, STORE_DB_NAME);
	sim_disk_remove_file(member->disk, STORE_DB_NAME "-wal");
	sim_disk_remove_file(member->disk, STORE_DB_NAME "-shm");
	sim_disk_remove_file(member->disk, COPY_NAME);
	if (chance_one_in(&member->world->chance, 2))
		sim_disk_remove_file(member->disk, SEEN_NAME);
	member->must_not_lead = true;
}

void restores_move_both(struct boxes *world)
{
	restores_expect_divergence(world);
	boxes_count(world, BOXES_MOVED);
	for (int i = 0; i < 2; i++) {
		struct member *member = world->members[i];
		struct sim_disk *copy;

		member_crash(member, true);
		member_trace(member, "is copied to a new disk");
		copy = sim_disk_copy(member->disk, 1);
		sim_disk_restore(member->disk, copy, true);
		sim_disk_free(copy);
	}
}

/* A clone that cannot reach the peer asks the witness, and is then shut down.  A clone that does
 * take the member's place is a restore on a new disk. */
void restores_boot_clone(struct member *member)
{
	struct boxes *world = member->world;
	struct witness_request question = {.kind = WITNESS_VOTE, .member = member->number};
	struct sim_disk *clone;
	char problem[PAIR_PROBLEM_BYTES];
	struct pair_state state;

	if (!world->has_witness)
		return;
	clone = sim_disk_copy(member->disk, 1);
	assert(!pair_state_open(sim_disk_path(clone), &state, problem));
	memcpy(question.pair, state.member.pair, sizeof(question.pair));
	question.epoch = state.member.facts.epoch;
	question.nonce = chance_next(&world->chance) | 1;
	if (state.member.facts.in_sync && !state.member.facts.degraded &&
	    witness_votes(world, &question)) {
		member_trace(member, "has a clone, which wins the vote for turn %d",
			     (int)question.epoch + 1);
		boxes_count(world, BOXES_CLONED);
		restores_expect_divergence(world);
		world->vote_was_used = true;
	}
	pair_state_close(&state);
	sim_disk_free(clone);
}

/* --- at the end of a run ---------------------------------------------------------------------- */

/* If the newest copy is at a member that was rolled back, only an operator can let it lead, unless
 * its peer has lost writes of the same history too. */
void restores_call_operator(struct boxes *world)
{
	struct member *member = world->members[chance_below(&world->chance, 2)];
	const struct election *election = member->is_running ? &member->pair->core.election : NULL;

	if (election && election->facts.stale && election->comparison.is_known &&
	    !(election->other.stale && election->other.epoch && election->comparison.are_related) &&
	    (election->other.stale || !election->other.epoch ||
	     (election->comparison.own == SURPLUS_DATA &&
	      election->comparison.other != SURPLUS_DATA)))
		member_wish(member, INTENT_PROMOTE);
}

static void must_pair(struct boxes *world)
{
	if (!boxes_until_pair(world))
		boxes_fail(world, "P6", "the members do not serve as a pair again");
}

void restores_check_failover(struct boxes *world)
{
	struct member *leader, *follower;

	if (!world->vote_was_used)
		return;
	boxes_pass(world, NOTICE_MS);
	leader = world->members[world->members[1]->role == PAIR_LEADER];
	follower = world->members[!leader->number];
	leader->stays_down = true;
	member_crash(leader, true);
	boxes_pass(world, NOTICE_MS);
	if (follower->role != PAIR_DEGRADED)
		boxes_fail(world, "P11", "a clone has disabled failover");
	leader->stays_down = false;
	member_start(leader);
	must_pair(world);
}

/* In one run of two, the member leads alone when the image is taken. */
static struct sim_disk *image_of(struct member *member)
{
	struct boxes *world = member->world;
	struct member *peer = world->members[!member->number];
	struct sim_disk *image;

	if (chance_one_in(&world->chance, 2)) {
		peer->stays_down = true;
		member_leave(peer);
		boxes_pass(world, 10000);
		peer->stays_down = false;
	}
	image = sim_disk_copy(member->disk, 1);
	member_start(peer);
	must_pair(world);
	return image;
}

/* No client writes after the restore, so the peer's history descends from the restored one. */
void restores_check_descendant(struct boxes *world)
{
	struct member *member = world->members[chance_below(&world->chance, 2)];
	struct member *peer = world->members[!member->number];
	struct member *first = world->members[chance_below(&world->chance, 2)];
	struct sim_disk *image = image_of(member);
	bool holds[BOXES_WRITES_MAX] = {false};
	uint32_t newest;

	boxes_serve_once(world);
	newest = world->acked[world->acked_count - 1].number;
	member->stays_down = peer->stays_down = true;
	member_crash(peer, true);
	restores_put_back(member, image, false);
	sim_disk_free(image);
	first->stays_down = false;
	member_start(first);
	boxes_pass(world, chance_between(&world->chance, 0, BOOT_GAP_MS_MAX));
	member->stays_down = peer->stays_down = false;
	member_start(world->members[!first->number]);
	must_pair(world);
	restores_read_disk(world, member->disk, holds);
	if (!holds[newest])
		boxes_fail(world, "P10", "the pair went back to the image, and lacks write %u",
			   newest);
	if (!(member->pair->core.state.member.history.incidents |
	      peer->pair->core.state.member.history.incidents))
		boxes_fail(world, "P8", "a member was restored, and neither member reports it");
}

/* The image lacks exactly one commit, so at the peer that commit looks like one that was never
 * acknowledged.  The checks at the end of the run require that it still exists somewhere. */
void restores_check_last_commit(struct boxes *world)
{
	struct member *member = world->members[chance_below(&world->chance, 2)];
	struct member *peer = world->members[!member->number];
	struct sim_disk *image = sim_disk_copy(member->disk, 1);

	boxes_write_once(member);
	member->stays_down = peer->stays_down = true;
	member_crash(peer, true);
	restores_put_back(member, image, false);
	sim_disk_free(image);
	member->stays_down = false;
	member_start(member);
	boxes_pass(world, chance_between(&world->chance, 0, BOOT_GAP_MS_MAX));
	peer->stays_down = false;
	member_start(peer);
	must_pair(world);
}
