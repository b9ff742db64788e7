/* SPDX-License-Identifier: Apache-2.0 */
/* check.c - checks the invariants that boxes.h lists.
 *
 * The reference history is built from what the members publish.  Each published row is recorded,
 * and must be the same wherever and whenever it is seen again. */
#include "tests/sim/pair/boxes.h"

#include "shim/pair/pair_internal.h"
#include "shim/store/client_wait.h"
#include "shim/store/sync.h"
#include "sync/core/ledger/journal.h"
#include "tests/sim/pair/restores.h"

#include <stdlib.h>

struct observing {
	struct member *member;
	size_t found; /* rows that were known */
	int64_t from;
};

static void *resize(void *array, size_t count, size_t size)
{
	void *resized = reallocarray(array, count, size);

	assert(resized);
	return resized;
}

static const char *name_of(const struct member *member)
{
	return member->number ? "B" : "A";
}

uint32_t write_number_of(struct bytes value)
{
	uint32_t number = 0;

	for (size_t i = 0; i < value.size; i++)
		number = number * 10 + (value.data[i] - '0');
	return number;
}

/* --- the reference history -------------------------------------------------------------------- */

/* Returns the index of the first row at or after the position. */
static size_t place_of(const struct boxes *world, int64_t revision, int64_t sub)
{
	size_t low = 0, high = world->row_count;

	while (low < high) {
		size_t middle = (low + high) / 2;
		const struct seen_row *row = &world->rows[middle];

		if (row->revision < revision || (row->revision == revision && row->sub < sub))
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static void add(struct boxes *world, size_t at, const struct seen_row *row)
{
	if (world->row_count == world->row_room) {
		world->row_room = world->row_room ? 2 * world->row_room : 1024;
		world->rows = resize(world->rows, world->row_room, sizeof(*world->rows));
	}
	memmove(world->rows + at + 1, world->rows + at, (world->row_count - at) * sizeof(*row));
	world->rows[at] = *row;
	world->row_count++;
}

static struct seen_row seen_of(const struct log_row *row)
{
	struct seen_row seen = {row->revision, row->sub, key_index_of(row->key), 0};

	if (!row->tombstone)
		seen.number = write_number_of(row->value);
	return seen;
}

static enum err see(void *context, const struct log_row *row)
{
	struct observing *observing = context;
	struct boxes *world = observing->member->world;
	struct seen_row seen = seen_of(row);
	size_t at = place_of(world, seen.revision, seen.sub);
	const struct seen_row *known = &world->rows[at];

	boxes_count(world, BOXES_ROWS);
	observing->member->has[seen.number] = true;
	if (at == world->row_count || known->revision != seen.revision || known->sub != seen.sub) {
		add(world, at, &seen);
		observing->found++;
		return ERR_OK;
	}
	observing->found++;
	if ((known->key != seen.key || known->number != seen.number) &&
	    seen.revision > world->forked)
		boxes_fail(world, "P4",
			   "%s shows %u in %s as revision %lld, under which a client saw %u in %s",
			   name_of(observing->member), seen.number, test_keys[seen.key],
			   (long long)seen.revision, known->number, test_keys[known->key]);
	return ERR_OK;
}

/* Records the live values, for rows that were compacted before they were observed. */
static void see_live(struct member *member, int64_t revision)
{
	const struct range_op op = {
		.key = BYTES_LITERAL("\0"), .end = BYTES_LITERAL("\0"), .revision = revision};
	struct range_result result = {0};
	struct arena arena;

	arena_init(&arena, MIB);
	if (!store_range(member->reader, &op, &arena, &result))
		for (size_t i = 0; i < result.kv_count; i++)
			member->has[write_number_of(result.kvs[i].value)] = true;
	arena_fini(&arena);
}

static enum err have(void *context, const struct log_row *row)
{
	struct member *member = context;

	if (!row->tombstone)
		member->has[write_number_of(row->value)] = true;
	return ERR_OK;
}

/* A copy continues the peer's history, but its log no longer shows the compacted part.  The member
 * may be promoted before check_in_sync() records that history. */
static void inherit_compacted(struct member *member)
{
	const struct boxes *world = member->world;
	const struct member *peer = world->members[!member->number];

	for (size_t i = 0; i < world->acked_count; i++)
		if (world->acked[i].revision <= store_compacted(member->store))
			member->has[world->acked[i].number] |= peer->has[world->acked[i].number];
}

void check_start(struct member *member)
{
	struct log_op op = {
		.from = store_swept(member->store), .rows_max = 10000, .bytes_max = SIZE_MAX};

	op.to = store_head(member->store);
	while (op.from < op.to && !store_log(member->reader, &op, have, member, &op.from))
		;
	if (member->world->has_restores && store_compacted(member->store) > 0)
		see_live(member, store_compacted(member->store));
	if (member->installs_copy && !member->world->has_restores)
		inherit_compacted(member);
	member->installs_copy = false;
}

/* The log ends before the deferred revisions.  Each of them is a single put. */
static enum err see_deferred(struct observing *observing, int64_t revision)
{
	const struct range_op op = {
		.key = BYTES_LITERAL("\0"), .end = BYTES_LITERAL("\0"), .revision = revision};
	struct member *member = observing->member;
	struct range_result result = {0};
	struct arena arena;
	enum err e;

	arena_init(&arena, MIB);
	e = store_range(member->reader, &op, &arena, &result);
	for (size_t i = 0; !e && i < result.kv_count; i++) {
		const struct kv *kv = &result.kvs[i];
		const struct log_row row = {
			.revision = revision, .key = kv->key, .value = kv->value};

		if (kv->mod_revision == revision)
			see(observing, &row);
	}
	arena_fini(&arena);
	boxes_count(member->world, BOXES_DEFERRED);
	if (!e)
		member->observed = revision;
	return e;
}

/* Checks everything that the member has published since the last call. */
static void observe(struct member *member)
{
	struct boxes *world = member->world;
	int64_t head = store_head(member->store);
	struct observing observing = {.member = member, .from = member->observed};

	while (member->observed < head) {
		const struct log_op op = {.from = member->observed,
					  .to = head,
					  .rows_max = 10000,
					  .bytes_max = SIZE_MAX};
		enum err e =
			member->observed < store_settled(member->store)
				? store_log(member->reader, &op, see, &observing, &member->observed)
				: see_deferred(&observing, member->observed + 1);

		if (e == ERR_COMPACTED) {
			member->observed = store_compacted(member->store);
			observing = (struct observing){.member = member, .from = member->observed};
			see_live(member, 0);
			if (world->has_restores)
				see_live(member, member->observed);
		} else if (e) {
			return; /* the disk has failed */
		}
	}
	if (observing.from < store_compacted(member->store) || world->forked)
		return;
	if (observing.found !=
	    place_of(world, head + 1, 0) - place_of(world, observing.from + 1, 0))
		boxes_fail(world, "P4", "%s has lost rows in (%lld, %lld] that clients saw",
			   name_of(member), (long long)observing.from, (long long)head);
}

/* --- after each event ------------------------------------------------------------------------- */

static bool leads_with_vote(const struct member *member)
{
	return member->is_running && member->role == PAIR_DEGRADED &&
	       !member->pair->core.election.facts.unfenced;
}

/* After a merge, the clients of the member that gave way must relist.  Every revision that they
 * know must therefore be compacted. */
static void check_relist(struct member *member)
{
	if (member->role == PAIR_FOLLOWER && !member->world->was_restored &&
	    store_compacted(member->store) < member->diverged)
		boxes_fail(member->world, "P4",
			   "%s had revision %lld apart, and follows a history that is compacted at"
			   " %lld: its clients would read on",
			   name_of(member), (long long)member->diverged,
			   (long long)store_compacted(member->store));
	if (member->role == PAIR_FOLLOWER || member->role == PAIR_DEGRADED)
		member->diverged = 0; /* or it continued with its own history */
}

/* A member without a vote must jump, because its peer may assign the revisions before the jump. */
static void check_jump(const struct member *member)
{
	const struct election_facts *facts = &member->pair->core.state.member.facts;

	if (member->role == PAIR_DEGRADED && facts->unfenced &&
	    store_head(member->store) < facts->fork)
		boxes_fail(member->world, "P4",
			   "%s went on without a yes, and counts on from revision %lld",
			   name_of(member), (long long)store_head(member->store));
}

/* A witness that lost its disk may vote twice, and a member without a vote may lack data. */
static unsigned allowed_incidents(const struct boxes *world)
{
	if (world->was_restored)
		return ~0u;
	if (world->result->seen[BOXES_FORGOT] && world->forked)
		return ~(unsigned)(INCIDENT_PEER_RESTORED | INCIDENT_CLONE);
	if (world->forked)
		return INCIDENT_DATA_KEPT | INCIDENT_VOTE_USED;
	return 0;
}

static void check_incidents(struct member *member)
{
	struct boxes *world = member->world;
	unsigned incidents = member->pair->core.state.member.history.incidents;

	if (world->result->seen[BOXES_TWINS])
		incidents &= ~(unsigned)INCIDENT_CLONE;
	if (incidents & ~allowed_incidents(world))
		boxes_fail(world, "P8", "%s reports the incidents 0x%x, and nothing was restored",
			   name_of(member), incidents);
	if (member->owes_incident && member->role == PAIR_CATCHING_UP &&
	    !(incidents & INCIDENT_DATA_KEPT))
		boxes_fail(world, "P8", "%s saved data to a file, and does not report it",
			   name_of(member));
	if (member->must_not_lead && (member->role == PAIR_DEGRADED || member->role == PAIR_LEADER))
		boxes_fail(world, "P9", "%s lost its database, and leads", name_of(member));
	if (member->pair->core.state.member.facts.in_sync &&
	    !member->pair->core.state.member.facts.degraded &&
	    member->pair->core.election.other.role == PAIR_LEADER)
		member->must_not_lead = false;
}

void check_member(struct member *member)
{
	struct boxes *world = member->world;

	if (member->stand_in && member->role != PAIR_WAITING)
		boxes_fail(world, "P13", "a member serves from its stand-in");
	if (!member->store || member->stand_in)
		return;
	if (member->pair->core.state.member.facts.diverged && !member->diverged) {
		member->diverged = store_head(member->store);
		check_overwritten(member);
	}
	if (member->diverged)
		check_relist(member);
	check_jump(member);
	check_incidents(member);
	member->is_degraded = member->pair->core.state.member.facts.degraded;
	member->is_in_sync = member->pair->core.state.member.facts.in_sync;
	/* The jump after a loss of deferred writes compacts rows that no member has published. */
	if ((pair_is_readable(member->pair) || (world->defers && member->pair->core.is_jumping)) &&
	    store_head(member->store) > member->observed)
		observe(member);
	if (pair_is_readable(member->pair) && store_head(member->store) > world->known)
		world->known = store_head(member->store);
	if (!world->forked && leads_with_vote(world->members[0]) &&
	    leads_with_vote(world->members[1]))
		boxes_fail(world, "P2", "both boxes went on alone");
}

static bool see_staged(void *context, struct bytes name, struct bytes value)
{
	struct member *member = context;

	(void)value;
	if (!client_wait_is_on(member->store))
		boxes_fail(member->world, "P12", "%s shows a merge that still lacks %.*s",
			   name_of(member), (int)name.size, (const char *)name.data);
	boxes_count(member->world, BOXES_WAITED);
	return false;
}

void check_reveal(struct member *member)
{
	const struct divergence_apply *receiver = &member->pair->receiver;

	if (receiver->is_writing && receiver->written == MERGE_REVEAL && receiver->op.revision &&
	    !receiver->op.err)
		store_state_scan(member->reader, BYTES_LITERAL("pair/merge/staged/"),
				 BYTES_LITERAL("pair/merge/staged0"), see_staged, member);
}

/* --- responses to clients --------------------------------------------------------------------- */

void check_answered(struct member *port, int64_t revision, int64_t least)
{
	if (revision < least && !port->world->forked)
		boxes_fail(port->world, "P3",
			   "%s answers with revision %lld, and %lld was known to clients before",
			   name_of(port), (long long)revision, (long long)least);
}

static bool has_restarted(const struct boxes *world)
{
	return world->members[0]->life || world->members[1]->life;
}

void check_read(struct member *port, int64_t revision, unsigned key, uint32_t number)
{
	const struct boxes *world = port->world;
	uint32_t wanted = 0;

	for (size_t i = place_of(world, revision + 1, 0); i-- > 0;)
		if (world->rows[i].key == key) {
			wanted = world->rows[i].number;
			break;
		}
	if (world->defers && key < DEFERRED_KEYS && has_restarted(world))
		return;
	if (number != wanted && !world->forked)
		boxes_fail(port->world, "P3", "%s reads %u in %s at revision %lld, where %u is",
			   name_of(port), number, test_keys[key], (long long)revision, wanted);
}

static bool has_as_degraded(const struct member *member, int64_t revision)
{
	return member->is_degraded && member->stored >= revision;
}

void check_acked(struct member *port, uint32_t number, int64_t revision)
{
	struct boxes *world = port->world;
	const struct member *a = world->members[0], *b = world->members[1];

	if (!world->forked && !has_as_degraded(a, revision) && !has_as_degraded(b, revision) &&
	    (a->stored < revision || b->stored < revision))
		boxes_fail(
			world, "P1",
			"%s answers write %u as revision %lld; A has %lld on its disk, B %lld, and"
			" neither is alone",
			name_of(port), number, (long long)revision, (long long)a->stored,
			(long long)b->stored);
	port->has[number] = true;
	member_trace(port, "answers write %u: revision %lld", number, (long long)revision);
	world->acked = resize(world->acked, world->acked_count + 1, sizeof(*world->acked));
	world->acked[world->acked_count++] = (struct acked){number, revision};
}

void check_granted(struct member *port, uint32_t lease)
{
	struct boxes *world = port->world;

	boxes_count(world, BOXES_GRANTED);
	member_trace(port, "grants lease %u", lease);
	world->leases = resize(world->leases, world->lease_count + 1, sizeof(*world->leases));
	world->leases[world->lease_count++] = lease;
}

void check_in_sync(struct member *member)
{
	if (!member->world->has_restores)
		memcpy(member->has, member->world->members[!member->number]->has,
		       sizeof(member->has));
}

/* --- at the end of a run ---------------------------------------------------------------------- */

void check_kept_diverged(struct member *member)
{
	if (member->world->has_restores)
		restores_read_disk(member->world, member->disk, member->world->kept);
	for (uint32_t i = 0; i <= member->world->last_write; i++)
		member->world->kept[i] |= member->has[i];
}

static void note_overwritten(struct member *member, bool is_diverged)
{
	const struct range_op op = {.key = BYTES_LITERAL("\0"), .end = BYTES_LITERAL("\0")};
	struct boxes *world = member->world;
	struct range_result result = {0};
	bool is_shown[BOXES_WRITES_MAX] = {false};
	struct arena arena;

	arena_init(&arena, MIB);
	if (!store_range(member->reader, &op, &arena, &result))
		for (size_t i = 0; i < result.kv_count; i++)
			is_shown[write_number_of(result.kvs[i].value)] = true;
	arena_fini(&arena);
	for (uint32_t i = 0; i <= world->last_write; i++) {
		world->kept[i] |= member->has[i] && !is_shown[i];
		world->shown_diverged[i] |= is_diverged && member->has[i] && is_shown[i];
	}
}

void check_overwritten(struct member *member)
{
	note_overwritten(member, true);
}

void check_superseded(struct member *member)
{
	note_overwritten(member, false);
}

/* The journal has the split-brain writes that lost a conflict. */
static bool see_journal(void *context, struct bytes name, struct bytes value)
{
	struct boxes *world = context;
	struct journal_entry entry;

	(void)name;
	if (!journal_decode(value, &entry))
		boxes_fail(world, "P7", "the journal cannot be read");
	boxes_count(world, BOXES_JOURNAL);
	if (entry.id.part != PART_TYPE) /* that part names only the value's type */
		world->kept[write_number_of(entry.sibling.value)] = true;
	return true;
}

struct counting {
	struct member *member;
	unsigned char rows[BOXES_WRITES_MAX];
};

static enum err count_row(void *context, const struct log_row *row)
{
	struct counting *counting = context;
	uint32_t number = row->tombstone ? 0 : write_number_of(row->value);

	if (number && counting->rows[number]++)
		boxes_fail(counting->member->world, "P7",
			   "write %u is in the log of %s twice: it came back", number,
			   name_of(counting->member));
	return ERR_OK;
}

/* Each write has a unique number, so a change that was sent twice must appear only once. */
static void check_once(struct member *member)
{
	struct counting counting = {.member = member};
	struct log_op op = {
		.from = store_swept(member->store), .rows_max = 10000, .bytes_max = SIZE_MAX};

	op.to = store_settled(member->store);
	while (op.from < op.to && !store_log(member->reader, &op, count_row, &counting, &op.from))
		;
}

static void check_leases(const struct member *member)
{
	const struct boxes *world = member->world;
	struct lease_info info;
	struct arena arena;

	arena_init(&arena, MIB);
	for (size_t i = 0; i < world->lease_count && !world->forked; i++)
		if (store_lease_info(member->store, world->leases[i], false, &arena, &info) ||
		    info.remaining_seconds < 0)
			boxes_fail(member->world, "P1",
				   "lease %u was granted, and %s has not got it", world->leases[i],
				   name_of(member));
	arena_fini(&arena);
}

void check_pair(struct boxes *world)
{
	for (int i = 0; i < 2; i++) {
		struct member *member = world->members[i];

		boxes_current = member;
		member->observed = 0;
		check_member(member);
		check_kept_diverged(member);
		if (store_state_scan(member->reader, BYTES_LITERAL("journal/"),
				     BYTES_LITERAL("journal0"), see_journal, world))
			boxes_fail(world, "P7", "the journal cannot be read");
		if (!world->was_restored)
			check_once(member);
		check_leases(member);
	}
	if (store_head(world->members[0]->store) != store_head(world->members[1]->store))
		boxes_fail(world, "P6", "A has revision %lld, B %lld",
			   (long long)store_head(world->members[0]->store),
			   (long long)store_head(world->members[1]->store));
	for (size_t i = 0; i < world->acked_count && !world->has_lost; i++)
		if (!world->kept[world->acked[i].number])
			boxes_fail(world, world->forked ? "P7" : "P1",
				   "write %u, answered as revision %lld, is nowhere",
				   world->acked[i].number, (long long)world->acked[i].revision);
	for (uint32_t i = 1; i <= world->last_write && !world->has_lost; i++)
		if (world->shown_diverged[i] && !world->kept[i])
			boxes_fail(world, "P7", "write %u, shown while both were alone, is nowhere",
				   i);
}
