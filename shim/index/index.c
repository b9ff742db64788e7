/* SPDX-License-Identifier: Apache-2.0 */
/* index.c - changes.  In a group commit each transaction must see those before it, and readers none
 * of them.  Keys have several versions here anyway, so the writer adds those of the group above the
 * published head, and one store to the head publishes all.  The price: a group that finds no room
 * on the disk is undone here, too.  An overlay would be merged into every lookup of the writer. */
#include "shim/index/index.h"

#include "shim/index/index_internal.h"

#include <assert.h>
#include <stdlib.h>

static_assert(sizeof(struct version) == 40, "the index counts on compact versions");
static_assert(REV_SUB_BITS == 23, "row_main()");

/* --- the versions of one key ------------------------------------------------------------------ */

static bool key_append(struct index *index, struct index_key *key, const struct version *version)
{
	size_t before = older_bytes(key->older);

	if (!older_push(&key->older, &key->newest))
		return false;
	index->older_bytes += older_bytes(key->older) - before;
	key->newest = *version;
	return true;
}

/* Leaves the first `count` versions, at least one. */
static void key_cut(struct index *index, struct index_key *key, uint32_t count)
{
	size_t before = older_bytes(key->older);

	if (count == key_version_count(key))
		return;
	key->newest = older_at(key->older, count - 1);
	older_cut(&key->older, count - 1);
	index->older_bytes -= before - older_bytes(key->older);
}

static struct index_key *key_new(struct index *index, struct bytes bytes,
				 const struct version *version)
{
	struct index_key *key;

	if (bytes.size > UINT32_MAX - sizeof(*key))
		return NULL;
	key = pool_alloc(&index->pool, offsetof(struct index_key, key) + bytes.size);
	if (!key)
		return NULL;
	key->newest = *version;
	key->older = NULL;
	key->key_bytes = (uint32_t)bytes.size;
	if (bytes.size)
		memcpy(key->key, bytes.data, bytes.size);
	return key;
}

static void key_free(struct index *index, struct index_key *key)
{
	recent_forget(&index->recent, key);
	pool_free(&index->pool, key, offsetof(struct index_key, key) + key->key_bytes);
}

/* --- birth and death -------------------------------------------------------------------------- */

enum err index_new(struct index **ret_index)
{
	struct index *index = calloc(1, sizeof(*index));

	if (!index || !tree_init(&index->tree)) {
		free(index);
		return fault(ERR_NOMEM, "no memory for the index of keys");
	}
	pool_init(&index->pool);
	*ret_index = index;
	return ERR_OK;
}

void index_free(struct index *index)
{
	struct tree_place place;

	if (!index)
		return;
	recent_fini(&index->recent);
	place = place_settle(tree_lower(&index->tree, bytes_of(NULL, 0)));
	while (place.slot < place.leaf->node.count) {
		struct index_key *key = place.leaf->keys[place.slot];

		older_cut(&key->older, 0);
		key_free(index, key);
		place.slot++;
		place = place_settle(place);
	}
	tree_fini(&index->tree);
	pool_fini(&index->pool);
	free(index);
}

/* --- changes ---------------------------------------------------------------------------------- */

static enum err index_nomem(const struct index *index)
{
	return fault(ERR_NOMEM, "no memory for one more row in the index (%zu bytes so far)",
		     index_bytes(index));
}

static void note_live(struct index *index, const struct tree_path *path, int change, int64_t row)
{
	index->live_key_count += change;
	tree_note_live(path, change, row);
}

enum err index_key_add(struct index *index, struct index_key *key, const struct version *version)
{
	int was_live = key_is_live(key);
	struct tree_path path;

	assert(key->newest.row < version->row);
	if (!key_append(index, key, version))
		return index_nomem(index);
	/* An update changes no count, so it needs no search for the leaf. */
	if (key_is_live(key) != was_live) {
		tree_seek(&index->tree, index_key_bytes(key), &path);
		note_live(index, &path, was_live ? -1 : 1, version->row);
	}
	return ERR_OK;
}

enum err index_add(struct index *index, struct bytes bytes, const struct version *version)
{
	struct tree_path path;
	struct index_key *key = tree_seek(&index->tree, bytes, &path);

	if (key)
		return index_key_add(index, key, version);
	key = key_new(index, bytes, version);
	if (!key)
		return index_nomem(index);
	if (!tree_insert(&index->tree, &path, key)) {
		key_free(index, key);
		return index_nomem(index);
	}
	note_live(index, &path, key_is_live(key), version->row);
	return ERR_OK;
}

void index_undo(struct index *index, struct bytes bytes, int64_t row_from)
{
	struct tree_path path;
	struct index_key *key = tree_seek(&index->tree, bytes, &path);
	uint32_t kept;

	if (!key)
		return;
	note_live(index, &path, -key_is_live(key), 0);
	kept = key_upto(key, row_from);
	if (kept) {
		key_cut(index, key, kept);
		note_live(index, &path, key_is_live(key), 0);
		return;
	}
	index->older_bytes -= older_bytes(key->older);
	older_cut(&key->older, 0);
	tree_remove(&index->tree, &path);
	key_free(index, key);
}

int64_t index_key_count(const struct index *index)
{
	return index->live_key_count;
}

size_t index_bytes(const struct index *index)
{
	return sizeof(*index) + index->tree.held_bytes + index->pool.held_bytes +
	       index->older_bytes + (index->recent.places ? RECENT_BYTES : 0);
}

/* --- compaction ------------------------------------------------------------------------------- */

/* Which versions a compaction at `limit` leaves: all above it, the newest visible one at or below
 * it, and the newest of any kind, because it carries the key's merge state. */
struct sweep_plan {
	uint32_t upto;	  /* versions at or below the limit */
	uint32_t visible; /* the one to keep, or upto when there is none */
	uint32_t newest;  /* the newest of any kind, or upto when it goes too */
};

static bool must_keep_meta(struct version version)
{
	return version.has_meta && !version.is_meta_spent;
}

static struct sweep_plan sweep_plan(const struct index_key *key, int64_t revision)
{
	uint32_t upto = key_upto(key, row_limit(revision));
	uint32_t behind = key_visible_before(key, upto);
	struct sweep_plan plan = {upto, upto, upto};
	struct version version;

	if (behind) {
		version = key_version(key, behind - 1);
		if (!version.tombstone || row_main(version.row) == revision)
			plan.visible = behind - 1;
	}
	if (upto && (plan.visible < upto || must_keep_meta(key_version(key, upto - 1))))
		plan.newest = upto - 1;
	return plan;
}

/* Takes unneeded versions out, oldest first, until `room` is used up; the rest stays in order.
 * Sets ret_gone when none is left. */
static size_t key_sweep(struct index *index, struct index_key *key, int64_t revision, int64_t *rows,
			size_t room, bool *ret_gone)
{
	struct sweep_plan plan = sweep_plan(key, revision);
	uint32_t older = older_count(key->older);
	uint32_t upto = plan.upto < older ? plan.upto : older;
	size_t before = older_bytes(key->older);
	size_t removed = older_sweep(&key->older, upto, plan.visible, plan.newest, rows, room);

	index->older_bytes -= before - older_bytes(key->older);
	*ret_gone = false;
	if (plan.upto <= older || plan.visible == older || plan.newest == older || removed == room)
		return removed;
	assert(!key->older); /* where an older one stays, the newest does */
	rows[removed++] = key->newest.row;
	*ret_gone = true;
	return removed;
}

/* Remembers where to go on.  Without memory for it the cursor stays where it was: the next call
 * passes the same keys again and finds nothing more to remove in them. */
static void sweep_remember(struct index_sweep *sweep, struct bytes key)
{
	uint8_t *from = realloc(sweep->from, key.size ? key.size : 1);

	if (!from)
		return;
	if (key.size)
		memcpy(from, key.data, key.size);
	sweep->from = from;
	sweep->from_bytes = key.size;
}

size_t index_sweep(struct index *index, struct index_sweep *sweep, int64_t revision, int64_t *rows,
		   size_t rows_max, size_t keys_max)
{
	struct tree_place place =
		place_settle(tree_lower(&index->tree, bytes_of(sweep->from, sweep->from_bytes)));
	size_t removed = 0;

	for (size_t seen = 0; place.slot < place.leaf->node.count; seen++) {
		struct index_key *key = place.leaf->keys[place.slot];
		bool gone;

		if (seen == keys_max || removed == rows_max) {
			sweep_remember(sweep, index_key_bytes(key));
			return removed;
		}
		scan_prefetch(place, place.leaf->node.count);
		/* No count changes, because a tombstone goes only after the versions before it. */
		removed +=
			key_sweep(index, key, revision, rows + removed, rows_max - removed, &gone);
		if (!gone) {
			place.slot += removed < rows_max;
		} else {
			struct tree_path path;
			size_t size = key->key_bytes;

			tree_seek(&index->tree, index_key_bytes(key), &path);
			tree_remove(&index->tree, &path);
			/* Joining may have moved the place to another leaf. */
			place = tree_lower(&index->tree, bytes_of(key->key, size));
			key_free(index, key);
		}
		place = place_settle(place);
	}
	sweep->done = true;
	return removed;
}

void index_sweep_fini(struct index_sweep *sweep)
{
	free(sweep->from);
	*sweep = (struct index_sweep){0};
}
