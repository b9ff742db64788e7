/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/index/index_older.h"

#include "shim/base/limits.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#define WORDS_MAX (UINT32_MAX / 16) /* 2 GiB for one key, which also fits a 32-bit size_t */
#define DISTANCE_BYTES_MIN 2 /* nearly every key would outgrow one byte at once */

/* The low bits of a cell's details. */
enum { TOMBSTONE = 1, INVISIBLE = 2, MERGED = 4, HAS_META = 8, FLAG_BITS = 4 };

/* One version, relative to its run.  A cell stores both numbers in little-endian order, without the
 * high bytes that are zero in all cells of the block. */
struct packed {
	uint32_t distance; /* in main revisions, to its run's row */
	uint32_t details;  /* the flags, and above them value_bytes XOR the run's value_bytes */
};

struct cell_layout {
	uint8_t distance_bytes;
	uint8_t details_bytes;
};

/* What the versions from a place on have in common, until the next run. */
struct run {
	int64_t row; /* the distances are counted from it; its version may be gone */
	int64_t create_revision;
	int64_t version; /* of the one at `place`; one more for each after it */
	int64_t lease;
	uint32_t place;
	uint32_t value_bytes;
};

struct older {
	uint32_t count;
	uint32_t run_count;
	uint32_t word_count; /* room for cells and, from its end, for runs */
	struct cell_layout layout;
	uint64_t words[];
};

static struct run *run_at(const struct older *older, uint32_t number)
{
	return (struct run *)(void *)(older->words + older->word_count) - 1 - number;
}

static size_t cell_bytes(struct cell_layout layout)
{
	return (size_t)layout.distance_bytes + layout.details_bytes;
}

static uint8_t *cell_at(const struct older *older, struct cell_layout layout, uint32_t place)
{
	return (uint8_t *)older->words + place * cell_bytes(layout);
}

uint32_t older_count(const struct older *older)
{
	return older ? older->count : 0;
}

size_t older_bytes(const struct older *older)
{
	return older ? sizeof(*older) + older->word_count * sizeof(uint64_t) : 0;
}

void older_prefetch(const struct older *older)
{
	if (!older)
		return;
	__builtin_prefetch(cell_at(older, older->layout, older->count), 1);
	__builtin_prefetch(run_at(older, older->run_count - 1), 1);
}

/* --- one cell --------------------------------------------------------------------------------- */

static uint32_t low_bytes(uint64_t word, unsigned bytes)
{
	return (uint32_t)(word & ((UINT64_C(1) << 8 * bytes) - 1));
}

/* Reading and writing access a whole word, which may extend past the cell.  It stays inside the
 * block, because at least one run follows the cells. */
static struct packed cell_read(const struct older *older, uint32_t place)
{
	struct cell_layout layout = older->layout;
	uint64_t word;

	memcpy(&word, cell_at(older, layout, place), sizeof(word));
	word = le64toh(word);
	return (struct packed){
		.distance = low_bytes(word, layout.distance_bytes),
		.details = low_bytes(word >> 8 * layout.distance_bytes, layout.details_bytes),
	};
}

static void cell_write(struct older *older, struct cell_layout layout, uint32_t place,
		       struct packed packed)
{
	uint64_t mask = UINT64_MAX >> (64 - 8 * cell_bytes(layout));
	uint64_t bits = packed.distance | (uint64_t)packed.details << 8 * layout.distance_bytes;
	uint8_t *cell = cell_at(older, layout, place);
	uint64_t word;

	assert(bits <= mask);
	memcpy(&word, cell, sizeof(word));
	word = htole64((le64toh(word) & ~mask) | bits);
	memcpy(cell, &word, sizeof(word));
}

/* Returns the narrowest layout that holds both the block's cells and this one. */
static struct cell_layout layout_with(const struct older *older, struct packed packed)
{
	struct cell_layout layout =
		older ? older->layout : (struct cell_layout){.distance_bytes = DISTANCE_BYTES_MIN};

	while ((uint64_t)packed.distance >> 8 * layout.distance_bytes)
		layout.distance_bytes++;
	while ((uint64_t)packed.details >> 8 * layout.details_bytes)
		layout.details_bytes++;
	return layout;
}

/* Converts all cells in place, last one first.  The caller has reserved the room.  A layout never
 * narrows, so this happens at most six times in the life of a block. */
static void widen(struct older *older, struct cell_layout layout)
{
	for (uint32_t place = older->count; place > 0; place--)
		cell_write(older, layout, place - 1, cell_read(older, place - 1));
	older->layout = layout;
}

/* --- one version ------------------------------------------------------------------------------ */

static struct run run_from(const struct version *version, uint32_t place)
{
	return (struct run){
		.row = version->row,
		.create_revision = version->create_revision,
		.version = version->version,
		.lease = version->lease,
		.place = place,
		.value_bytes = version->value_bytes,
	};
}

static struct packed pack(const struct run *run, const struct version *version)
{
	return (struct packed){
		.distance = (uint32_t)(row_main(version->row) - row_main(run->row)),
		.details = (version->value_bytes ^ run->value_bytes) << FLAG_BITS |
			   (version->tombstone ? TOMBSTONE : 0) |
			   (version->invisible ? INVISIBLE : 0) | (version->merged ? MERGED : 0) |
			   (version->has_meta ? HAS_META : 0),
	};
}

/* Packs a version that begins a run. */
static struct packed pack_first(const struct version *version)
{
	struct run run = run_from(version, 0);

	return pack(&run, version);
}

static int64_t unpack_row(const struct run *run, struct packed packed)
{
	return run->row + ((int64_t)packed.distance << REV_SUB_BITS);
}

static struct version unpack(const struct run *run, struct packed packed, uint32_t place)
{
	struct version version = {
		.row = unpack_row(run, packed),
		.value_bytes = run->value_bytes ^ packed.details >> FLAG_BITS,
		.tombstone = packed.details & TOMBSTONE,
		.invisible = packed.details & INVISIBLE,
		.merged = packed.details & MERGED,
		.has_meta = packed.details & HAS_META,
	};

	if (!version.tombstone) {
		version.create_revision = run->create_revision;
		version.version = run->version + (place - run->place);
		version.lease = run->lease;
	}
	return version;
}

/* Whether the run tells all of the version at the place. */
static bool run_fits(const struct run *run, const struct version *version, uint32_t place)
{
	struct version told = unpack(run, pack(run, version), place);

	return told.row == version->row && told.create_revision == version->create_revision &&
	       told.version == version->version && told.lease == version->lease &&
	       told.value_bytes == version->value_bytes;
}

/* --- reading ---------------------------------------------------------------------------------- */

static uint32_t run_number(const struct older *older, uint32_t place)
{
	uint32_t low = 0;
	uint32_t high = older->run_count;

	while (high - low > 1) {
		uint32_t middle = low + (high - low) / 2;

		if (run_at(older, middle)->place <= place)
			low = middle;
		else
			high = middle;
	}
	return low;
}

struct version older_at(const struct older *older, uint32_t place)
{
	return unpack(run_at(older, run_number(older, place)), cell_read(older, place), place);
}

uint32_t older_upto(const struct older *older, int64_t limit)
{
	uint32_t low = 0;
	uint32_t high = older_count(older);

	while (low < high) {
		uint32_t middle = low + (high - low) / 2;
		const struct run *run = run_at(older, run_number(older, middle));

		if (unpack_row(run, cell_read(older, middle)) <= limit)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

uint32_t older_visible(const struct older *older, uint32_t place)
{
	while (place > 0 && cell_read(older, place - 1).details & INVISIBLE)
		place--;
	return place;
}

/* --- memory ----------------------------------------------------------------------------------- */

static uint64_t words_for(struct cell_layout layout, uint64_t count, uint64_t run_count)
{
	uint64_t bytes = count * cell_bytes(layout) + run_count * sizeof(struct run);

	return (bytes + sizeof(uint64_t) - 1) / sizeof(uint64_t);
}

/* The runs move with the end of the block: before it shrinks, after it has grown. */
static bool resize(struct older **older, uint32_t word_count)
{
	struct older *old = *older;
	size_t runs_bytes = old ? old->run_count * sizeof(struct run) : 0;
	uint32_t before = old ? old->word_count : 0;
	struct older *block;

	if (word_count < before)
		memmove((uint8_t *)(old->words + word_count) - runs_bytes,
			(uint8_t *)(old->words + before) - runs_bytes, runs_bytes);
	block = realloc(old, sizeof(*block) + word_count * sizeof(uint64_t));
	if (!block && word_count >= before)
		return false;
	if (!block) /* the old block is as good */
		block = old;
	if (!before)
		memset(block, 0, sizeof(*block));
	block->word_count = word_count;
	if (word_count > before)
		memmove((uint8_t *)(block->words + word_count) - runs_bytes,
			(uint8_t *)(block->words + before) - runs_bytes, runs_bytes);
	*older = block;
	return true;
}

/* Makes room for more versions and runs, and converts the block to the layout. */
static bool reserve(struct older **older, struct cell_layout layout, uint32_t versions,
		    uint32_t runs)
{
	const struct older *old = *older;
	uint64_t needed = words_for(layout, (uint64_t)older_count(old) + versions,
				    (uint64_t)(old ? old->run_count : 0) + runs);
	uint64_t wanted = needed + needed / 4;

	if ((!old || needed > old->word_count) &&
	    (wanted > WORDS_MAX || !resize(older, (uint32_t)wanted)))
		return false;
	if (cell_bytes(layout) > cell_bytes((*older)->layout))
		widen(*older, layout);
	return true;
}

/* After a removal: memory that is mostly empty. */
static void give_back(struct older **older)
{
	uint64_t used = words_for((*older)->layout, (*older)->count, (*older)->run_count);

	if (!(*older)->count) {
		free(*older);
		*older = NULL;
	} else if (used <= (*older)->word_count / 4) {
		resize(older, (uint32_t)used);
	}
}

/* --- changes ---------------------------------------------------------------------------------- */

bool older_push(struct older **older, const struct version *version)
{
	uint32_t place = older_count(*older);
	const struct run *last = place ? run_at(*older, (*older)->run_count - 1) : NULL;
	bool fits = last && run_fits(last, version, place);
	struct packed packed = fits ? pack(last, version) : pack_first(version);
	struct older *block;

	if (place == UINT32_MAX || !reserve(older, layout_with(*older, packed), 1, !fits))
		return false;
	block = *older;
	if (!fits)
		*run_at(block, block->run_count++) = run_from(version, place);
	cell_write(block, block->layout, block->count++, packed);
	return true;
}

void older_cut(struct older **older, uint32_t count)
{
	struct older *left = *older;

	if (count >= older_count(left))
		return;
	left->count = count;
	while (left->run_count && run_at(left, left->run_count - 1)->place >= count)
		left->run_count--;
	give_back(older);
}

/* Takes the first `count` away.  The run that reaches over the cut begins behind it. */
static void cut_front(struct older *older, uint32_t count)
{
	uint32_t first = run_number(older, count);
	struct run *run = run_at(older, first);

	if (count == older->count) {
		older->count = older->run_count = 0;
		return;
	}
	if (run->place < count) {
		run->version += count - run->place;
		run->place = count;
	}
	for (uint32_t i = first; i < older->run_count; i++) {
		struct run moved = *run_at(older, i);

		moved.place -= count;
		*run_at(older, i - first) = moved;
	}
	older->run_count -= first;
	older->count -= count;
	memmove(older->words, cell_at(older, older->layout, count),
		older->count * cell_bytes(older->layout));
}

/* Puts a version before all others, with a run of its own; there is room.  The layout is wide
 * enough, because the version comes from this block and only its flags remain in the cell. */
static void push_front(struct older *older, const struct version *version)
{
	struct run run = run_from(version, 0);

	for (uint32_t i = older->run_count++; i > 0; i--) {
		struct run moved = *run_at(older, i - 1);

		moved.place++;
		*run_at(older, i) = moved;
	}
	*run_at(older, 0) = run;
	memmove(cell_at(older, older->layout, 1), older->words,
		older->count * cell_bytes(older->layout));
	cell_write(older, older->layout, 0, pack(&run, version));
	older->count++;
}

uint32_t older_sweep(struct older **older, uint32_t upto, uint32_t a, uint32_t b, int64_t *rows,
		     size_t room)
{
	struct version kept[2];
	uint32_t kept_count = 0;
	uint32_t removed = 0;
	uint32_t i;

	for (i = 0; i < upto && removed < room; i++) {
		struct version version = older_at(*older, i);

		if (i == a || (i == b && a != b))
			kept[kept_count++] = version;
		else
			rows[removed++] = version.row;
	}
	if (!removed)
		return 0;
	/* Those next to what stays anyway need not move. */
	while (kept_count && (i - 1 == a || i - 1 == b)) {
		kept_count--;
		i--;
	}
	if (kept_count && !reserve(older, (*older)->layout, kept_count, kept_count))
		return 0;
	cut_front(*older, i);
	while (kept_count)
		push_front(*older, &kept[--kept_count]);
	give_back(older);
	return removed;
}
