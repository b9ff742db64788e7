/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/divergence/common_base.h"

#include "shim/pair/divergence/change_record.h"
#include "shim/pair/replication/terms.h"

static const Kedge__Stream__PairChange *find_in(Kedge__Stream__PairChange *const *changes,
						size_t count,
						const Kedge__Stream__PairChange *change)
{
	for (size_t i = 0; i < count; i++)
		if (bytes_equal(bytes_in(changes[i]->key), bytes_in(change->key)))
			return changes[i];
	return NULL;
}

static const Kedge__Stream__PairChange *find(const Kedge__Stream__PairMergeBatch *previous,
					     const Kedge__Stream__PairChange *change)
{
	const Kedge__Stream__PairChange *found =
		previous ? find_in(previous->changes, previous->n_changes, change) : NULL;

	return found || !previous ? found : find_in(previous->carried, previous->n_carried, change);
}

/* Finds the newest revision that both members had.  It is -1 if the terms do not go back that far,
 * or if the peer's release sends no terms. */
static enum err find_common_revision(struct apply *apply,
				     const Kedge__Stream__PairMergeBatch *batch,
				     int64_t *ret_revision)
{
	struct terms own, other;
	struct bytes record;
	bool found = false;
	enum err e = apply_get_state(apply, TERMS_NAME, &found, &record);

	if (e)
		return e;
	found = found && terms_read(record, &own) && terms_read(bytes_in(batch->terms), &other);
	*ret_revision =
		found ? terms_common(&own, apply_revision(apply) - 1, &other, batch->fork) : -1;
	return ERR_OK;
}

static bool matches(const Kedge__Stream__PairInFlight *late, int64_t revision, bool is,
		    struct bytes value)
{
	return revision == late->revision && is == (bool)late->is &&
	       (!is || bytes_equal(value, bytes_in(late->value)));
}

/* Whether this member has or had the in-flight write.  If neither the divergence log nor the
 * store's log goes back that far, the write counts as the peer's only. */
static bool has_row(const struct received_batch *received, struct apply *apply, struct bytes key,
		    const Kedge__Stream__PairInFlight *late, struct arena *arena)
{
	struct store_reader *reader = NULL;
	struct divergence_log_base before;
	struct apply_row row = {0};
	bool has;

	if (!apply_get(apply, key, &row) &&
	    matches(late, row.visible_revision, row.live, row.kv.value))
		return true;
	if (!divergence_log_base(&received->core->divergence_log, apply, key, arena, &before) &&
	    matches(late, before.revision, before.was, before.value))
		return true;
	if (store_reader_new(received->core->store, &reader))
		return false;
	has = !store_key_at(reader, key, late->revision, arena, &row) &&
	      matches(late, row.visible_revision, row.live, row.kv.value);
	store_reader_free(reader);
	return has;
}

/* Whether a write that was in progress at the split reached this member.  If so, that write is the
 * common base, whatever has happened to the key since. */
static bool is_here(const struct received_batch *received, struct apply *apply,
		    const Kedge__Stream__PairChange *change, struct arena *arena)
{
	if (!change->late)
		return false;
	if (received->common_revision >= 0)
		return change->late->revision <= received->common_revision;
	return has_row(received, apply, bytes_in(change->key), change->late, arena);
}

/* This member may have been catching up when it lost its peer.  What it received from the peer is
 * then common, including the peer's writes during the split.  Such revisions lie between the jumps
 * of the two members. */
static enum err find_common(const struct received_batch *received, struct apply *apply,
			    struct arena *arena, Kedge__Stream__PairChange *change)
{
	int64_t from = received->batch->fork;
	int64_t until = received->diverged_from;
	struct divergence_log_base before;
	enum err e = until > from ? divergence_log_base(&received->core->divergence_log, apply,
							bytes_in(change->key), arena, &before)
				  : ERR_OK;

	if (e || until <= from || before.revision <= from || before.revision > until)
		return e;
	change->was = before.was;
	change->before = data_of(before.value);
	change->before_meta = data_of(before.meta);
	return ERR_OK;
}

void common_base_follow(const Kedge__Stream__PairChange *merged, Kedge__Stream__PairChange *change)
{
	change->was = merged->is;
	change->before = merged->after;
	change->before_meta = merged->after_meta;
}

enum err common_base_find(const struct received_batch *received, struct apply *apply,
			  struct arena *arena, Kedge__Stream__PairChange *change)
{
	const Kedge__Stream__PairChange *merged = find(received->told, change);

	if (merged) {
		common_base_follow(merged, change);
		return ERR_OK;
	}
	if (!is_here(received, apply, change, arena))
		return find_common(received, apply, arena, change);
	change->was = change->late->is;
	change->before = change->late->value;
	change->before_meta = change->late->meta;
	return ERR_OK;
}

enum err common_base_init(struct received_batch *received, struct apply *apply)
{
	struct bytes record;
	bool found = false;
	enum err e = apply_get_state(apply, LAST_BATCH_NAME, &found, &record);

	if (!e && found)
		received->told =
			kedge__stream__pair_merge_batch__unpack(NULL, record.size, record.data);
	if (received->told && received->told->fork != received->batch->fork)
		common_base_fini(received);
	return e ? e : find_common_revision(apply, received->batch, &received->common_revision);
}

void common_base_fini(struct received_batch *received)
{
	kedge__stream__pair_merge_batch__free_unpacked(received->told, NULL);
	received->told = NULL;
}
