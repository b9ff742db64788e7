/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_check.c - what hubs may do to an etcd, by the letters in etcd.h, and which rows of theirs it
 * has. */
#include "shim/base/crc32c.h"
#include "sync/core/ledger/journal.h"
#include "sync/etcd/txn.h"
#include "sync/mirror/audit.h"
#include "sync/mirror/reference.h"
#include "tests/sim/etcd.h"

#include <assert.h>
#include <stdlib.h>

#define CHECK_ARENA_BYTES (64 * MIB)
#define ROUND_MS 1000
#define ROUNDS_MAX 60
#define ROUNDS_MAX_AUDIT 900 /* where only an audit finds it, which comes within 600 */

static const char *name_of(const struct sim_etcd *etcd)
{
	return etcd->world->sites[etcd->site]->space_names[0] + sizeof(LAYOUT_VALUES) - 1;
}

static bool begins_with(struct bytes name, const char *prefix)
{
	return name.size >= strlen(prefix) && !memcmp(name.data, prefix, strlen(prefix));
}

static void check_range(const struct sim_etcd *etcd, struct bytes name)
{
	if (bytes_compare(name, BYTES_LITERAL("/sites")) < 0 ||
	    bytes_compare(name, BYTES_LITERAL("/sitet")) >= 0)
		world_fail(etcd->world, "B8", "a hub asks for %.*s", (int)name.size,
			   (const char *)name.data);
}

void etcd_check_read(const struct hold *hold, const struct range_op *op)
{
	check_range(hold->etcd, op->key);
	if (op->end.size && bytes_compare(op->end, BYTES_LITERAL("/sitet")) > 0)
		world_fail(hold->etcd->world, "B8", "a hub reads up to %.*s", (int)op->end.size,
			   (const char *)op->end.data);
}

/* The record that the value is or refers to; valid until the next call. */
static struct bytes whole_of(const struct sim_etcd *etcd, struct bytes value)
{
	static uint8_t whole[MIB];
	struct reference reference;
	struct arena arena;
	size_t size = 0;

	if (!reference_decode(value, &reference))
		return value;
	arena_init(&arena, CHECK_ARENA_BYTES);
	for (unsigned i = 0; i < reference.count; i++) {
		const struct content *piece;
		struct bytes name;

		if (!reference_piece_name(name_of(etcd), &reference, i, &arena, &name))
			abort();
		piece = etcd_newest(etcd_find(etcd, name));
		if (!piece)
			break;
		assert(size + piece->value.size <= sizeof(whole));
		memcpy(whole + size, piece->value.data, piece->value.size);
		size += piece->value.size;
	}
	arena_fini(&arena);
	if (crc32c(0, bytes_of(whole, size)) != reference.crc)
		world_fail(etcd->world, "B10", "pieces of record %s are missing", reference.id);
	return bytes_of(whole, size);
}

static void check_pieces(const struct sim_etcd *etcd)
{
	for (size_t i = 0; i < etcd->key_count; i++) {
		const struct content *record = etcd_newest(etcd->keys[i]);

		if (record)
			whole_of(etcd, record->value);
	}
}

/* --- before it is applied --------------------------------------------------------------------- */

/* The newest version that hubs made, or have named. */
static const struct content *taken_in(const struct stored *stored)
{
	for (size_t i = stored->count; i-- > 0;)
		if (!stored->versions[i].is_outside ||
		    stored->versions[i].mod_revision <= stored->named)
			return &stored->versions[i];
	return NULL;
}

/* A value that came and went again between two looks is nobody's loss. */
static void check_loss(const struct sim_etcd *etcd, struct bytes name)
{
	const struct stored *stored = etcd_find(etcd, name);
	const struct content *known, *newest;

	if (!stored || !stored->count || !begins_with(name, LAYOUT_VALUES))
		return;
	known = taken_in(stored);
	newest = &stored->versions[stored->count - 1];
	if (known == newest || (newest->is_deleted && (!known || known->is_deleted)))
		return;
	world_fail(etcd->world, "B3", "a hub writes over %.*s:%lld, which it has not taken in",
		   (int)name.size, (const char *)name.data, (long long)newest->mod_revision);
}

void etcd_check_txn(struct hold *hold, const struct etcd_txn *txn)
{
	struct sim_etcd *etcd = hold->etcd;

	for (size_t i = 0; i < txn->put_count; i++) {
		check_range(etcd, txn->puts[i].key);
		check_loss(etcd, txn->puts[i].key);
	}
	for (size_t i = 0; i < txn->delete_count; i++) {
		check_range(etcd, txn->deletes[i]);
		check_loss(etcd, txn->deletes[i]);
	}
	if (hold->is_reading)
		etcd->owner = hold->take;
	else if (etcd->owner != hold->take)
		world_fail(etcd->world, "B4", "%s commits to what h%u has taken", hold->leader,
			   etcd->owner);
}

/* --- names for apiservers' writes ------------------------------------------------------------- */

static bool writes(const struct etcd_txn *txn, struct bytes name)
{
	bool found = false;

	for (size_t i = 0; i < txn->put_count; i++)
		found |= bytes_equal(txn->puts[i].key, name);
	for (size_t i = 0; i < txn->delete_count; i++)
		found |= bytes_equal(txn->deletes[i], name);
	return found;
}

static bool is_it(const struct content *version, const struct log_row *row)
{
	return version->is_outside && version->is_deleted == row->tombstone &&
	       (row->tombstone || bytes_equal(version->value, row->value));
}

/* Where an object goes first because another one comes in its place, and the hub ends in between,
 * the next one names that as a client's delete (close_gap()). */
static bool is_left_over(const struct stored *stored, const struct log_row *row)
{
	for (size_t i = 0; stored && row->tombstone && i < stored->count; i++)
		if (stored->versions[i].is_deleted && !stored->versions[i].is_outside &&
		    stored->versions[i].mod_revision > stored->named)
			return true;
	return false;
}

/* What a hub wrote over came and went between two looks (check_loss()): nobody names it later. */
static size_t after_hubs(const struct stored *stored)
{
	size_t i = stored ? stored->count : 0;

	while (i > 0 && stored->versions[i - 1].is_outside)
		i--;
	return i;
}

static void note_name(const struct sim_etcd *etcd, struct stored *stored, const struct log_row *row)
{
	for (size_t i = after_hubs(stored); stored && i < stored->count; i++) {
		const struct content *version = &stored->versions[i];

		if (version->mod_revision <= stored->named || !is_it(version, row))
			continue;
		stored->named = version->mod_revision;
		return;
	}
	if (is_left_over(stored, row))
		return;
	world_fail(etcd->world, "B5",
		   "revision %lld names a write of %.*s that no apiserver made,"
		   " or one that has a name",
		   (long long)row->revision, (int)row->key.size, (const char *)row->key.data);
}

/* --- gaps ------------------------------------------------------------------------------------- */

static bool is_in_journal(const struct sim_etcd *etcd, struct bytes tail, int64_t revision)
{
	for (size_t i = 0; i < etcd->key_count; i++) {
		const struct content *record = etcd_newest(etcd->keys[i]);
		struct journal_entry entry;
		enum layout_part part;
		struct bytes name;

		if (record && layout_part_of(name_of(etcd), etcd->keys[i]->name, &part, &name) &&
		    begins_with(name, "journal/") &&
		    journal_decode(whole_of(etcd, record->value), &entry) &&
		    bytes_equal(entry.key, tail) && entry.by.revision == revision)
			return true;
	}
	return false;
}

/* The first write that is named after it closes the gap; true: it is the hub's own delete, or an
 * apiserver's that looks the same. */
static bool close_gap(const struct sim_etcd *etcd, const struct log_row *row, struct bytes tail)
{
	struct stored *stored = etcd_find(etcd, row->key);
	size_t after = after_hubs(stored);

	if (!after || !stored->versions[after - 1].is_gap)
		return false;
	stored->versions[after - 1].is_gap = false;
	if (!is_in_journal(etcd, tail, row->revision))
		world_fail(etcd->world, "B9", "a hub deleted %.*s, and no journal has it",
			   (int)row->key.size, (const char *)row->key.data);
	return row->tombstone;
}

static void note_gap(const struct sim_etcd *etcd, const struct etcd_txn *txn, struct bytes name)
{
	struct stored *stored = etcd_find(etcd, name);
	char record[256];
	size_t prefix = sizeof(LAYOUT_VALUES) - 1 + strlen(name_of(etcd));

	if (!stored || !stored->count || !begins_with(name, LAYOUT_VALUES))
		return;
	snprintf(record, sizeof record, LAYOUT_STATES "%s/k%.*s", name_of(etcd),
		 (int)(name.size - prefix), (const char *)name.data + prefix);
	stored->versions[stored->count - 1].is_gap = !writes(txn, bytes_of_string(record));
}

/* --- rows ------------------------------------------------------------------------------------- */

/* After a restore a hub that had lost the site may find the head its own again, and go on. */
static void drop_seen(struct sim_etcd *etcd)
{
	const struct sim_site *site = etcd->world->sites[etcd->site];
	int64_t head = etcd->is_set_back ? site->images[IMAGE_BACKUP].history.head : site->now.head;
	size_t left = 0;

	for (size_t i = 0; i < etcd->applied_count; i++)
		if (etcd->applied[i].row.revision > head)
			etcd->applied[left++] = etcd->applied[i];
		else
			free(etcd->applied[i].bytes);
	etcd->applied_count = left;
}

/* With a copy of its bytes, and the key as the site names it. */
static void keep(struct sim_etcd *etcd, const struct log_row *row)
{
	size_t prefix = strlen(etcd->world->sites[etcd->site]->space_names[0]);
	struct bytes key = bytes_of(row->key.data + prefix, row->key.size - prefix);
	uint8_t *bytes = malloc(key.size + row->value.size + row->meta.size + 1);
	struct applied *applied;

	etcd->applied =
		reallocarray(etcd->applied, etcd->applied_count + 1, sizeof(*etcd->applied));
	assert(etcd->applied && bytes);
	applied = &etcd->applied[etcd->applied_count++];
	*applied = (struct applied){.row = *row, .bytes = bytes};
	memcpy(bytes, key.data, key.size);
	if (row->value.size)
		memcpy(bytes + key.size, row->value.data, row->value.size);
	if (row->meta.size)
		memcpy(bytes + key.size + row->value.size, row->meta.data, row->meta.size);
	applied->row.key = bytes_of(bytes, key.size);
	applied->row.value = bytes_of(bytes + key.size, row->value.size);
	applied->row.meta = bytes_of(bytes + key.size + row->value.size, row->meta.size);
}

/* All that the group says of a key whose record the transaction has; true: it names a write. */
static bool note_rows(const struct hold *hold, const struct etcd_txn *txn, struct bytes tail)
{
	struct sim_etcd *etcd = hold->etcd;
	size_t prefix = strlen(etcd->world->sites[etcd->site]->space_names[0]);
	bool names = false;

	for (size_t i = 0; i < hold->group->row_count; i++) {
		struct log_row row;

		hold->group->row(hold->group, i, &row);
		if (row.key.size <= prefix ||
		    !bytes_equal(bytes_of(row.key.data + prefix, row.key.size - prefix), tail))
			continue;
		if (!row.merged && !writes(txn, row.key)) {
			if (!close_gap(etcd, &row, tail))
				note_name(etcd, etcd_find(etcd, row.key), &row);
			names = true;
		}
		keep(etcd, &row);
		if (!row.merged)
			etcd_note_asked(etcd->world->sites[etcd->site],
					&etcd->applied[etcd->applied_count - 1].row);
	}
	return names;
}

/* --- records ---------------------------------------------------------------------------------- */

static const struct content *find_version(const struct stored *stored, int64_t mod_revision)
{
	for (size_t i = 0; stored && i < stored->count; i++)
		if (stored->versions[i].mod_revision == mod_revision)
			return &stored->versions[i];
	return NULL;
}

/* Of a long value. */
static void find_copy(const struct sim_etcd *etcd, struct bytes tail, struct arena *arena,
		      struct key_record *record)
{
	const struct content *copy;
	struct bytes name;

	if (!layout_key(name_of(etcd), record->copy, tail, arena, &name))
		abort();
	copy = etcd_newest(etcd_find(etcd, name));
	if (!copy || key_copy_decode(copy->value, arena, &record->value))
		world_fail(etcd->world, "B2", "the copy of %.*s cannot be read", (int)name.size,
			   (const char *)name.data);
}

static void check_record(const struct sim_etcd *etcd, struct bytes tail, struct bytes value,
			 bool names)
{
	struct stored *stored;
	char name[256];
	struct key_record record;
	const struct content *version;
	struct arena arena;

	snprintf(name, sizeof name, LAYOUT_VALUES "%s%.*s", name_of(etcd), (int)tail.size,
		 (const char *)tail.data);
	arena_init(&arena, CHECK_ARENA_BYTES);
	if (key_record_decode(whole_of(etcd, value), &arena, &record))
		world_fail(etcd->world, "B2", "the record of %s cannot be read", name);
	if (record.is_separate)
		find_copy(etcd, tail, &arena, &record);
	stored = etcd_find(etcd, bytes_of_string(name));
	version = find_version(stored, record.mod_revision ? record.mod_revision : etcd->revision);
	if (record.live && (!version || !bytes_equal(version->value, record.value)))
		world_fail(etcd->world, "B2", "the record of %s is not about its version %lld",
			   name, (long long)record.mod_revision);
	/* Of several that are equal it is this one. */
	if (names && stored && stored->named < record.mod_revision)
		stored->named = record.mod_revision;
	arena_fini(&arena);
}

/* --- revisions -------------------------------------------------------------------------------- */

static unsigned key_of(const struct sim_etcd *etcd, struct bytes name)
{
	for (unsigned i = 0; i < etcd->world->key_count; i++)
		if (bytes_equal(name, bytes_of_string(etcd->world->keys[i].outside)))
			return i;
	return KEYS_MAX;
}

static bool share_write(const struct oracle *oracle, unsigned a, unsigned b)
{
	for (unsigned i = 0; i < oracle->count; i++)
		for (unsigned j = 0; j < oracle->count && oracle->writes[i].key == a; j++)
			if (oracle->writes[j].key == b &&
			    oracle->writes[j].site == oracle->writes[i].site &&
			    oracle->writes[j].revision == oracle->writes[i].revision)
				return true;
	return false;
}

/* The key whose value it is, or whose record; KEYS_MAX: none. */
static unsigned touched_key(const struct sim_etcd *etcd, struct bytes name, bool *ret_is_value)
{
	char value[256];
	enum layout_part part;
	struct bytes tail;

	*ret_is_value = begins_with(name, LAYOUT_VALUES);
	if (*ret_is_value)
		return key_of(etcd, name);
	if (!layout_part_of(name_of(etcd), name, &part, &tail) || part != LAYOUT_KEYS)
		return KEYS_MAX;
	snprintf(value, sizeof value, LAYOUT_VALUES "%s%.*s", name_of(etcd), (int)tail.size,
		 (const char *)tail.data);
	return key_of(etcd, bytes_of_string(value));
}

/* An informer that has one of two may never hear of the other.  What one write of the site touched
 * has to go together, with what the window has between. */
static void check_revision(const struct sim_etcd *etcd, const struct etcd_txn *txn)
{
	const struct world *world = etcd->world;
	bool seen[KEYS_MAX] = {false}, touched[KEYS_MAX] = {false};
	bool alike = false, shared = false, is_value;

	for (size_t i = 0; i < txn->put_count + txn->delete_count; i++) {
		struct bytes name =
			i < txn->put_count ? txn->puts[i].key : txn->deletes[i - txn->put_count];
		unsigned key = touched_key(etcd, name, &is_value);

		if (key == KEYS_MAX)
			continue;
		touched[key] = true;
		seen[key] |= is_value;
	}
	for (unsigned i = 0; i < world->key_count; i++)
		for (unsigned j = 0; j < i; j++) {
			alike |= seen[i] && seen[j] && world->keys[i].kind == world->keys[j].kind;
			shared |= touched[i] && touched[j] && share_write(&world->oracle, i, j);
		}
	if (alike && !shared)
		world_fail(etcd->world, "B7", "etcd:%lld changes several objects of one resource",
			   (long long)etcd->revision);
}

void etcd_check_applied(struct hold *hold, const struct etcd_txn *txn)
{
	struct sim_etcd *etcd = hold->etcd;
	enum layout_part part;
	struct bytes tail;

	if (!hold->group)
		return;
	if (txn->delete_count && !txn->put_count)
		check_pieces(etcd);
	drop_seen(etcd);
	check_revision(etcd, txn);
	for (size_t i = 0; i < txn->put_count; i++)
		if (layout_part_of(name_of(etcd), txn->puts[i].key, &part, &tail) &&
		    part == LAYOUT_KEYS) {
			bool names = note_rows(hold, txn, tail);

			check_record(etcd, tail, txn->puts[i].value, names);
		}
	for (size_t i = 0; i < txn->delete_count; i++)
		if (layout_part_of(name_of(etcd), txn->deletes[i], &part, &tail) &&
		    part == LAYOUT_KEYS)
			note_rows(hold, txn, tail);
		else
			note_gap(etcd, txn, txn->deletes[i]);
}

/* --- at rest ---------------------------------------------------------------------------------- */

/* What came and went again is on its way, too. */
static bool is_told(const struct sim_etcd *etcd, const struct stored *stored)
{
	const struct hold *hold = etcd->world->sites[etcd->site]->hold;
	const struct content *last =
		stored && stored->count ? &stored->versions[stored->count - 1] : NULL;

	return !hold || !last || !last->is_outside || last->mod_revision <= hold->told;
}

/* Whether the hubs have imported the last write of an apiserver to the key. */
static bool is_known(const struct sim_etcd *etcd, unsigned key)
{
	const struct world *world = etcd->world;
	const struct stored *stored = etcd_find(etcd, bytes_of_string(world->keys[key].outside));
	const struct content *newest = etcd_newest(stored);
	const struct held_key *held = &world->sites[etcd->site]->now.held[key];

	if (!is_told(etcd, stored))
		return false;
	return newest ? !newest->is_outside || newest->mod_revision <= stored->named : !held->live;
}

static bool is_ours(const struct sim_etcd *etcd, unsigned key)
{
	const struct world *world = etcd->world;

	return world->keys[key].travels &&
	       world->keys[key].circle == world->sites[etcd->site]->circle;
}

/* A hub also imports most keys that do not replicate, to report the writes of users. */
static bool is_imported(const struct sim_site *site, unsigned key)
{
	const struct world *world = site->world;

	return is_ours(site->etcd, key) ||
	       (site->running && world->keys[key].circle == site->circle &&
		external_is_tracked(site->hold->mirror, bytes_of_string(world->keys[key].outside)));
}

/* Also while its watch is about to find that history is gone, which ends the hub's hold. */
static bool is_behind(const struct sim_site *site)
{
	const struct sim_etcd *etcd = site->etcd;

	for (unsigned key = 0; key < site->world->key_count; key++)
		if (is_imported(site, key) && !is_known(etcd, key))
			return true;
	return site->hold && etcd->is_watch_due && site->hold->told < etcd->compacted;
}

static const struct sim_site *find_behind(const struct world *world)
{
	for (unsigned i = 0; i < world->site_count; i++)
		if (world->sites[i]->etcd && is_behind(world->sites[i]))
			return world->sites[i];
	return NULL;
}

/* What its watch left out; and that it was set back, where that took nothing away but what the hub
 * had written itself, and would notice when it writes again. */
static unsigned rounds_max(const struct sim_etcd *etcd)
{
	return etcd->loses || etcd->is_set_back ? ROUNDS_MAX_AUDIT : ROUNDS_MAX;
}

void etcd_settle(struct world *world)
{
	const struct sim_site *behind;

	world->settling = true;
	for (unsigned rounds = 0; (behind = find_behind(world)); rounds++) {
		unsigned writes = world->oracle.count;

		if (rounds >= rounds_max(behind->etcd))
			world_fail(world, "B6", "%s does not hear of what apiservers wrote",
				   site_name(behind));
		site_start(world->sites[behind->number]);
		world_pass(world, ROUND_MS);
		if (world->oracle.count > writes) /* A slow etcd may need longer for a backlog. */
			rounds = 0;
	}
}

static void check(const struct sim_site *site)
{
	const struct world *world = site->world;

	for (unsigned key = 0; key < world->key_count; key++) {
		const struct held_key *held = &site->now.held[key];
		const struct content *newest = etcd_newest(
			etcd_find(site->etcd, bytes_of_string(world->keys[key].outside)));

		if (is_ours(site->etcd, key) &&
		    (held->live != (newest != NULL) ||
		     (newest && !bytes_equal(newest->value, held->value))))
			world_fail(site->world, "B6", "silent, but the etcd has another %s than %s",
				   world->keys[key].text, site_name(site));
	}
}

void etcd_check(const struct world *world)
{
	for (unsigned i = 0; i < world->site_count; i++)
		if (world->sites[i]->etcd)
			check(world->sites[i]);
}
