/* SPDX-License-Identifier: Apache-2.0 */
/* corruption.c - a model of damage, in place of the verifier, the rebuild and the files of a
 * repair.  The bytes of the database stay intact, and the model says which copy can repair it.  The
 * comparison, the decisions, the transfer and the stored state are those of the product. */
#include "tests/sim/pair/corruption.h"

#include "shim/pair/pair_internal.h"
#include "shim/pair/repair/offline.h"
#include "shim/store/files/backup.h"
#include "tests/sim/pair/restores.h"

#define DONOR_PARTS 3
#define STOP_MS 10000

enum damage_kind corruption_of(const struct member *member)
{
	uint8_t file[PAIR_DISK_BYTES];

	if (!member->damage.kind)
		return DAMAGE_NONE;
	pair_state_disk(sim_disk_path(member->disk), file);
	return memcmp(file, member->damage.file, sizeof(file)) ? DAMAGE_NONE : member->damage.kind;
}

/* --- finding and repairing damage ------------------------------------------------------------- */

struct verifier_state boxes_verifier_state(struct verifier *verifier)
{
	bool is_damaged = corruption_of((struct member *)verifier);

	return (struct verifier_state){.is_damaged = is_damaged,
				       .is_confirmed = is_damaged,
				       .is_repairable = is_damaged,
				       .passed = !is_damaged};
}

uint64_t boxes_verifier_request(struct verifier *verifier)
{
	(void)verifier;
	return 1;
}

static unsigned find_losses(const struct member *member, const struct rebuild_options *options)
{
	const struct damage *damage = &member->damage;
	int64_t common = options->donor_count ? options->donors->common_revision : 0;

	if (damage->kind == DAMAGE_RECORDS)
		return LOSS_RECORDS;
	if (damage->kind != DAMAGE_ROW)
		return 0;
	if (!options->donor_count || member->donor_gap == damage->revision)
		return LOSS_ROWS;
	return common >= damage->revision || (!common && damage->is_shared) ? 0 : LOSS_ROWS;
}

enum err boxes_rebuild(const struct rebuild_options *options, struct check_report *report,
		       struct rebuild_outcome *ret_outcome, char problem[PROBLEM_BYTES])
{
	struct member *member = boxes_current;
	struct sim_disk *copy = sim_disk_copy(member->disk, 1);
	struct schema_numbers numbers;
	struct conn conn = {0};
	char path[PATH_MAX];
	enum err e;

	(void)report;
	*ret_outcome = (struct rebuild_outcome){.losses = find_losses(member, options)};
	snprintf(path, sizeof(path), "%s/" STORE_DB_NAME, sim_disk_path(copy));
	assert(!conn_open(&conn, path, CONN_WRITE, false));
	assert(!backup_moment(&conn, 0, &numbers, &ret_outcome->head));
	if (ret_outcome->losses & LOSS_RECORDS)
		assert(!conn_exec(&conn, "DELETE FROM state"));
	e = options->finish(options->context, NULL, &conn, ret_outcome, problem);
	conn_close(&conn);
	sim_disk_free(copy);
	if (e)
		return e;
	boxes_count(member->world, options->donor_count ? BOXES_DONATED : BOXES_REBUILT);
	member->damage.kind = DAMAGE_NONE;
	return ERR_OK;
}

bool boxes_may_lack(const struct rebuild *rebuild, struct bytes prefix)
{
	(void)rebuild;
	(void)prefix;
	return boxes_current->damage.kind == DAMAGE_RECORDS;
}

/* --- shim/pair/repair/files.h ----------------------------------------------------------------- */

bool repair_files_have_room(const char *data_dir, int64_t more_bytes)
{
	(void)data_dir;
	(void)more_bytes;
	return !boxes_current->is_full;
}

int repair_files_count(const char *data_dir)
{
	(void)data_dir;
	return 0;
}

/* The kept file counts as a copy of its writes only if the member reports that they are missing. */
enum err repair_files_set_aside(const char *data_dir, char problem[PROBLEM_BYTES])
{
	struct member *member = boxes_current;
	struct pair_state state;

	assert(!pair_state_open(data_dir, &state, problem));
	if (state.member.history.incidents & INCIDENT_WRITES_MISSING)
		restores_read_disk(member->world, member->disk, member->world->kept);
	pair_state_close(&state);
	member_trace(member, "sets its database aside");
	boxes_count(member->world, BOXES_SET_ASIDE);
	sim_disk_remove_file(member->disk, STORE_DB_NAME);
	sim_disk_remove_file(member->disk, STORE_DB_NAME "-wal");
	sim_disk_remove_file(member->disk, STORE_DB_NAME "-shm");
	member->damage.kind = DAMAGE_NONE;
	member->diverged = 0;
	return ERR_OK;
}

void repair_files_clean(const char *data_dir)
{
	(void)data_dir;
}

enum err donor_file_open(struct donor_file *file, const char *data_dir, enum donor_source source,
			 atomic_bool *is_cancelled)
{
	(void)source;
	(void)is_cancelled;
	file->database_bytes = file->total_bytes = DONOR_PARTS * sizeof(int64_t);
	return donor_file_create(file, data_dir);
}

enum err donor_file_create(struct donor_file *file, const char *data_dir)
{
	file->is_open = repair_files_have_room(data_dir, 0);
	return file->is_open ? ERR_OK : ERR_NO_SPACE;
}

/* Each part names the row that the donor lacks. */
enum err donor_file_read(const struct donor_file *file, int64_t offset, struct buffer *out)
{
	int64_t gap =
		corruption_of(boxes_current) == DAMAGE_ROW ? boxes_current->damage.revision : 0;

	assert(file->is_open && offset < file->total_bytes);
	assert(buffer_append(out, bytes_of(&gap, sizeof(gap))));
	return ERR_OK;
}

enum err donor_file_write(const struct donor_file *file, int64_t offset, struct bytes data)
{
	assert(file->is_open && offset < file->total_bytes);
	memcpy(&boxes_current->donor_gap, data.data, sizeof(int64_t));
	return ERR_OK;
}

void donor_file_close(struct donor_file *file)
{
	*file = (struct donor_file){0};
}

void donor_file_remove(const char *data_dir)
{
	(void)data_dir;
}

/* --- faults and operators --------------------------------------------------------------------- */

static void corrupt(struct member *member, enum damage_kind kind, int64_t revision)
{
	struct boxes *world = member->world;

	restores_expect_divergence(world);
	member->damage = (struct damage){.kind = kind,
					 .revision = revision,
					 .is_shared = world->is_unattended,
					 .stops_start = chance_one_in(&world->chance, 2)};
	pair_state_disk(sim_disk_path(member->disk), member->damage.file);
	member_trace(member, "has damage of kind %d at revision %lld", kind, (long long)revision);
}

static enum damage_kind some_kind(struct boxes *world)
{
	return (enum damage_kind)chance_between(&world->chance, DAMAGE_BIT, DAMAGE_RECORDS);
}

void corruption_strike(struct member *member)
{
	struct boxes *world = member->world;
	int64_t revision = member->stored - chance_below(&world->chance, 10);

	if (!member->is_running || member->stand_in || revision < 2)
		return;
	corrupt(member, some_kind(world), revision);
	if (member->damage.stops_start)
		member_crash(member, true);
}

void corruption_repair(struct member *member, bool is_requested)
{
	if (!sim_disk_is_dead(member->disk))
		repair_between_runs(sim_disk_path(member->disk),
				    &(struct repair_handoff){.is_requested = is_requested});
}

void corruption_mend(struct member *member)
{
	if (!member->damage.kind)
		return;
	member_trace(member, "is repaired by an operator");
	member->damage.kind = DAMAGE_NONE;
	member_start(member); /* uses up a pending suspension */
	member_crash(member, false);
}

void corruption_call_operator(struct boxes *world)
{
	for (int i = 0; i < 2 && !world->is_unattended; i++) {
		struct member *member = world->members[i];
		enum repair_step step =
			member->pair ? member->pair->core.status.repair : REPAIR_NONE;

		if (step != REPAIR_NO_COPY && step != REPAIR_PEER_BEHIND)
			continue;
		if (member->damage.kind)
			corruption_mend(member);
		else
			repair_acknowledge(&member->pair->repair);
	}
}

/* --- at the end of a run ---------------------------------------------------------------------- */

enum scenario { OVERNIGHT, WROTE_ALONE, PEER_RESTORED, BOTH_CORRUPT, SCENARIOS };

static void shut_down(struct member *member)
{
	member->stays_down = true;
	member_leave(member);
	boxes_pass(member->world, STOP_MS);
}

static void stage(struct member *member, struct member *peer, enum scenario scenario)
{
	struct boxes *world = member->world;
	struct sim_disk *image = sim_disk_copy(peer->disk, 1);
	enum damage_kind kind = scenario == OVERNIGHT ? some_kind(world) : DAMAGE_ROW;

	if (scenario == OVERNIGHT || scenario == WROTE_ALONE)
		shut_down(peer);
	for (int i = 0; i < 3 && scenario != OVERNIGHT; i++)
		boxes_write_once(member);
	/* The peer lacks the revisions that a leader without a vote has skipped. */
	if (member->pair->core.election.facts.unfenced)
		kind = DAMAGE_ROW;
	if (scenario == OVERNIGHT)
		shut_down(member);
	member_crash(member, true);
	member_crash(peer, true);
	if (scenario == PEER_RESTORED)
		restores_put_back(peer, image, false);
	if (scenario == BOTH_CORRUPT)
		corrupt(peer, DAMAGE_ROW, 3);
	corrupt(member, kind, 2);
	sim_disk_free(image);
}

void corruption_check_repair(struct boxes *world)
{
	struct member *member = world->members[chance_below(&world->chance, 2)];
	struct member *peer = world->members[!member->number];
	bool holds[BOXES_WRITES_MAX] = {false};
	uint32_t newest;

	boxes_serve_once(world);
	world->is_unattended = true;
	stage(member, peer, (enum scenario)chance_below(&world->chance, SCENARIOS));
	newest = world->acked[world->acked_count - 1].number;
	member->stays_down = peer->stays_down = false;
	member_start(member);
	member_start(peer);
	if (!boxes_until_pair(world))
		boxes_fail(world, "P13", "the pair does not repair itself");
	restores_read_disk(world, member->disk, holds);
	if (!holds[newest])
		boxes_fail(world, "P13", "the repair has lost write %u", newest);
}
