/* SPDX-License-Identifier: Apache-2.0 */
/* check.c - what must hold of two boxes: boxes.h has the list.
 *
 * The truth is made of what the boxes show: each row that one of them publishes is noted, and must
 * be the same wherever and whenever it is seen again. */
#include "tests/sim/boxes/boxes.h"

#include "shim/pair/pair_internal.h"
#include "shim/store/sync.h"
#include "sync/ledger/journal.h"
#include "tests/sim/boxes/restores.h"

#include <stdlib.h>

struct observing {
	struct box *box;
	size_t found; /* rows that were known */
	int64_t from;
};

static const char *name_of(const struct box *box)
{
	return box->number ? "B" : "A";
}

uint32_t box_number_of(struct bytes value)
{
	uint32_t number = 0;

	for (size_t i = 0; i < value.size; i++)
		number = number * 10 + (value.data[i] - '0');
	return number;
}

/* --- the truth -------------------------------------------------------------------------------- */

/* The first row that is not before it. */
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
		world->rows = realloc(world->rows, world->row_room * sizeof(*world->rows));
		assert(world->rows);
	}
	memmove(world->rows + at + 1, world->rows + at, (world->row_count - at) * sizeof(*row));
	world->rows[at] = *row;
	world->row_count++;
}

static struct seen_row seen_of(const struct log_row *row)
{
	struct seen_row seen = {row->revision, row->sub, box_key_of(row->key), 0};

	if (!row->tombstone)
		seen.number = box_number_of(row->value);
	return seen;
}

static enum err see(void *context, const struct log_row *row)
{
	struct observing *observing = context;
	struct boxes *world = observing->box->world;
	struct seen_row seen = seen_of(row);
	size_t at = place_of(world, seen.revision, seen.sub);
	const struct seen_row *known = &world->rows[at];

	boxes_count(world, BOXES_ROWS);
	observing->box->has[seen.number] = true;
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
			   name_of(observing->box), seen.number, box_keys[seen.key],
			   (long long)seen.revision, known->number, box_keys[known->key]);
	return ERR_OK;
}

/* Rows that were compacted before anybody looked. */
static void see_live(struct box *box, int64_t revision)
{
	const struct range_op op = {
		.key = BYTES_LITERAL("\0"), .end = BYTES_LITERAL("\0"), .revision = revision};
	struct range_result result = {0};
	struct arena arena;

	arena_init(&arena, MIB);
	if (!store_range(box->reader, &op, &arena, &result))
		for (size_t i = 0; i < result.kv_count; i++)
			box->has[box_number_of(result.kvs[i].value)] = true;
	arena_fini(&arena);
}

static enum err have(void *context, const struct log_row *row)
{
	struct box *box = context;

	if (!row->tombstone)
		box->has[box_number_of(row->value)] = true;
	return ERR_OK;
}

void check_start(struct box *box)
{
	struct log_op op = {
		.from = store_swept(box->store), .rows_max = 10000, .bytes_max = SIZE_MAX};

	op.to = store_head(box->store);
	while (op.from < op.to && !store_log(box->reader, &op, have, box, &op.from))
		;
	if (box->world->has_restores && store_compacted(box->store) > 0)
		see_live(box, store_compacted(box->store));
}

/* Everything that clients can see at the box since the last look. */
static void observe(struct box *box)
{
	struct boxes *world = box->world;
	int64_t head = store_head(box->store);
	struct observing observing = {.box = box, .from = box->observed};

	while (box->observed < head) {
		const struct log_op op = {.from = box->observed,
					  .to = head,
					  .rows_max = 10000,
					  .bytes_max = SIZE_MAX};
		enum err e = store_log(box->reader, &op, see, &observing, &box->observed);

		if (e == ERR_COMPACTED) {
			box->observed = store_compacted(box->store);
			observing = (struct observing){.box = box, .from = box->observed};
			see_live(box, 0);
			if (world->has_restores)
				see_live(box, box->observed);
		} else if (e) {
			return; /* of a disk that died */
		}
	}
	if (observing.from < store_compacted(box->store) || world->forked)
		return;
	if (observing.found !=
	    place_of(world, head + 1, 0) - place_of(world, observing.from + 1, 0))
		boxes_fail(world, "P4", "%s has lost rows in (%lld, %lld] that clients saw",
			   name_of(box), (long long)observing.from, (long long)head);
}

/* --- after each event ------------------------------------------------------------------------- */

static bool goes_alone(const struct box *box)
{
	return box->is_running && box->role == PAIR_ALONE && !box->pair->rules.facts.unsure;
}

/* Its clients list anew: what they know lies behind the compaction of the history that it has. */
static void check_relist(struct box *box)
{
	if (box->role == PAIR_FOLLOWS && !box->world->was_restored &&
	    store_compacted(box->store) < box->apart)
		boxes_fail(box->world, "P4",
			   "%s had revision %lld apart, and follows a history that is compacted at"
			   " %lld: its clients would read on",
			   name_of(box), (long long)box->apart,
			   (long long)store_compacted(box->store));
	if (box->role == PAIR_FOLLOWS || box->role == PAIR_ALONE)
		box->apart = 0; /* or it went on with what it had */
}

/* The other may give out those before, too. */
static void check_jump(const struct box *box)
{
	const struct pair_facts *facts = &box->pair->state.box.facts;

	if (box->role == PAIR_ALONE && facts->unsure && store_head(box->store) < facts->fork)
		boxes_fail(box->world, "P4",
			   "%s went on without a yes, and counts on from revision %lld",
			   name_of(box), (long long)store_head(box->store));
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

static void check_incidents(struct box *box)
{
	struct boxes *world = box->world;
	unsigned incidents = box->pair->state.box.history.incidents;

	if (world->result->seen[BOXES_TWINS])
		incidents &= ~(unsigned)INCIDENT_CLONE;
	if (incidents & ~allowed_incidents(world))
		boxes_fail(world, "P8", "%s reports the incidents 0x%x, and nothing was restored",
			   name_of(box), incidents);
	if (box->owes_incident && box->role == PAIR_JOINS && !(incidents & INCIDENT_DATA_KEPT))
		boxes_fail(world, "P8", "%s saved data to a file, and does not report it",
			   name_of(box));
	if (box->must_not_lead && (box->role == PAIR_ALONE || box->role == PAIR_LEADS))
		boxes_fail(world, "P9", "%s lost its database, and leads", name_of(box));
	if (box->pair->state.box.facts.level && !box->pair->state.box.facts.alone &&
	    box->pair->rules.other.role == PAIR_LEADS)
		box->must_not_lead = false;
}

void check_box(struct box *box)
{
	struct boxes *world = box->world;

	if (!box->store)
		return;
	if (box->pair->state.box.facts.apart && !box->apart) {
		box->apart = store_head(box->store);
		check_overwritten(box);
	}
	if (box->apart)
		check_relist(box);
	check_jump(box);
	check_incidents(box);
	box->is_alone = box->pair->state.box.facts.alone;
	box->is_level = box->pair->state.box.facts.level;
	if (pair_is_sure(box->pair) && store_head(box->store) > box->observed)
		observe(box);
	if (pair_is_sure(box->pair) && store_head(box->store) > world->known)
		world->known = store_head(box->store);
	if (!world->forked && goes_alone(world->boxes[0]) && goes_alone(world->boxes[1]))
		boxes_fail(world, "P2", "both boxes went on alone");
}

/* --- what clients are told -------------------------------------------------------------------- */

void check_answered(struct box *port, int64_t revision, int64_t least)
{
	if (revision < least && !port->world->forked)
		boxes_fail(port->world, "P3",
			   "%s answers with revision %lld, and %lld was known to clients before",
			   name_of(port), (long long)revision, (long long)least);
}

void check_read(struct box *port, int64_t revision, unsigned key, uint32_t number)
{
	const struct boxes *world = port->world;
	uint32_t wanted = 0;

	for (size_t i = place_of(world, revision + 1, 0); i-- > 0;)
		if (world->rows[i].key == key) {
			wanted = world->rows[i].number;
			break;
		}
	if (number != wanted && !world->forked)
		boxes_fail(port->world, "P3", "%s reads %u in %s at revision %lld, where %u is",
			   name_of(port), number, box_keys[key], (long long)revision, wanted);
}

static bool has_alone(const struct box *box, int64_t revision)
{
	return box->is_alone && box->stored >= revision;
}

void check_acked(struct box *port, uint32_t number, int64_t revision)
{
	struct boxes *world = port->world;
	const struct box *a = world->boxes[0], *b = world->boxes[1];

	if (!world->forked && !has_alone(a, revision) && !has_alone(b, revision) &&
	    (a->stored < revision || b->stored < revision))
		boxes_fail(
			world, "P1",
			"%s answers write %u as revision %lld; A has %lld on its disk, B %lld, and"
			" neither is alone",
			name_of(port), number, (long long)revision, (long long)a->stored,
			(long long)b->stored);
	port->has[number] = true;
	box_tell(port, "answers write %u: revision %lld", number, (long long)revision);
	world->acked = realloc(world->acked, (world->acked_count + 1) * sizeof(*world->acked));
	assert(world->acked);
	world->acked[world->acked_count++] = (struct acked){number, revision};
}

void check_granted(struct box *port, uint32_t lease)
{
	struct boxes *world = port->world;

	boxes_count(world, BOXES_GRANTED);
	box_tell(port, "grants lease %u", lease);
	world->leases = realloc(world->leases, (world->lease_count + 1) * sizeof(*world->leases));
	assert(world->leases);
	world->leases[world->lease_count++] = lease;
}

void check_level(struct box *box)
{
	if (!box->world->has_restores)
		memcpy(box->has, box->world->boxes[!box->number]->has, sizeof(box->has));
}

/* --- in the end ------------------------------------------------------------------------------- */

void check_kept_apart(struct box *box)
{
	if (box->world->has_restores)
		restores_read_disk(box->world, box->disk, box->world->kept);
	for (uint32_t i = 0; i <= box->world->last_write; i++)
		box->world->kept[i] |= box->has[i];
}

static void note_overwritten(struct box *box, bool is_apart)
{
	const struct range_op op = {.key = BYTES_LITERAL("\0"), .end = BYTES_LITERAL("\0")};
	struct boxes *world = box->world;
	struct range_result result = {0};
	bool is_shown[BOXES_WRITES_MAX] = {false};
	struct arena arena;

	arena_init(&arena, MIB);
	if (!store_range(box->reader, &op, &arena, &result))
		for (size_t i = 0; i < result.kv_count; i++)
			is_shown[box_number_of(result.kvs[i].value)] = true;
	arena_fini(&arena);
	for (uint32_t i = 0; i <= world->last_write; i++) {
		world->kept[i] |= box->has[i] && !is_shown[i];
		world->shown_apart[i] |= is_apart && box->has[i] && is_shown[i];
	}
}

void check_overwritten(struct box *box)
{
	note_overwritten(box, true);
}

void check_superseded(struct box *box)
{
	note_overwritten(box, false);
}

/* What either wrote apart and is not shown. */
static bool see_journal(void *context, struct bytes name, struct bytes value)
{
	struct boxes *world = context;
	struct journal_entry entry;

	(void)name;
	if (!journal_decode(value, &entry))
		boxes_fail(world, "P7", "the journal cannot be read");
	boxes_count(world, BOXES_JOURNAL);
	if (entry.id.part != PART_TYPE) /* else it says of what kind the value is */
		world->kept[box_number_of(entry.sibling.value)] = true;
	return true;
}

struct counting {
	struct box *box;
	unsigned char rows[BOXES_WRITES_MAX];
};

static enum err count_row(void *context, const struct log_row *row)
{
	struct counting *counting = context;
	uint32_t number = row->tombstone ? 0 : box_number_of(row->value);

	if (number && counting->rows[number]++)
		boxes_fail(counting->box->world, "P7",
			   "write %u is in the log of %s twice: it came back", number,
			   name_of(counting->box));
	return ERR_OK;
}

/* Nobody writes a number again: what was told twice must not be taken in twice. */
static void check_once(struct box *box)
{
	struct counting counting = {.box = box};
	struct log_op op = {
		.from = store_swept(box->store), .rows_max = 10000, .bytes_max = SIZE_MAX};

	op.to = store_head(box->store);
	while (op.from < op.to && !store_log(box->reader, &op, count_row, &counting, &op.from))
		;
}

static void check_leases(const struct box *box)
{
	const struct boxes *world = box->world;
	struct lease_info info;
	struct arena arena;

	arena_init(&arena, MIB);
	for (size_t i = 0; i < world->lease_count && !world->forked; i++)
		if (store_lease_info(box->store, world->leases[i], false, &arena, &info) ||
		    info.remaining_seconds < 0)
			boxes_fail(box->world, "P1", "lease %u was granted, and %s has not got it",
				   world->leases[i], name_of(box));
	arena_fini(&arena);
}

void check_pair(struct boxes *world)
{
	for (int i = 0; i < 2; i++) {
		struct box *box = world->boxes[i];

		boxes_current = box;
		box->observed = 0;
		check_box(box);
		check_kept_apart(box);
		if (store_state_scan(box->reader, BYTES_LITERAL("journal/"),
				     BYTES_LITERAL("journal0"), see_journal, world))
			boxes_fail(world, "P7", "the journal cannot be read");
		if (!world->was_restored)
			check_once(box);
		check_leases(box);
	}
	if (store_head(world->boxes[0]->store) != store_head(world->boxes[1]->store))
		boxes_fail(world, "P6", "A has revision %lld, B %lld",
			   (long long)store_head(world->boxes[0]->store),
			   (long long)store_head(world->boxes[1]->store));
	for (size_t i = 0; i < world->acked_count && !world->has_lost; i++)
		if (!world->kept[world->acked[i].number])
			boxes_fail(world, world->forked ? "P7" : "P1",
				   "write %u, answered as revision %lld, is nowhere",
				   world->acked[i].number, (long long)world->acked[i].revision);
	for (uint32_t i = 1; i <= world->last_write && !world->has_lost; i++)
		if (world->shown_apart[i] && !world->kept[i])
			boxes_fail(world, "P7", "write %u, shown while both were alone, is nowhere",
				   i);
}
