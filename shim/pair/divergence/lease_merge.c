/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/divergence/lease_merge.h"

#include "shim/store/apply_lease.h"

#include <stdlib.h>

#define DELETION(cause) KEDGE__STREAM__PAIR_DELETION__PAIR_DELETION_##cause

/* --- the sender ------------------------------------------------------------------------------- */

static enum err is_common(struct store_reader *reader, const Kedge__Stream__PairMergeBatch *batch,
			  const struct lease_info *info, bool *ret_is_common)
{
	bool is = false;
	enum err e = ERR_OK;

	for (size_t i = 0; i < batch->n_changes && !is; i++)
		is = batch->changes[i]->before_lease == info->id;
	for (size_t i = 0; i < info->key_count && !is && !e; i++)
		e = divergence_log_shares_lease(reader, batch->fork, info->keys[i], info->id, &is);
	*ret_is_common = is;
	return e;
}

/* ttl_seconds stays 0 if the lease has ended meanwhile. */
static enum err describe(struct store *store, struct store_reader *reader,
			 const Kedge__Stream__PairMergeBatch *batch,
			 Kedge__Stream__PairLease *lease)
{
	struct lease_info info = {0};
	struct arena keys;
	bool is = false;
	enum err e;

	arena_init(&keys, SIZE_MAX);
	e = store_lease_info(store, lease->id, true, &keys, &info);
	if (!e && info.granted_seconds > 0) {
		lease->ttl_seconds = info.granted_seconds;
		e = is_common(reader, batch, &info, &is);
		lease->is_common = is;
	}
	arena_fini(&keys);
	return e == ERR_LEASE_NOT_FOUND ? ERR_OK : e;
}

enum err lease_merge_list(struct store *store, struct store_reader *reader, struct arena *arena,
			  Kedge__Stream__PairMergeBatch *batch)
{
	Kedge__Stream__PairLease *leases;
	int64_t *ids;
	size_t count = 0;
	enum err e = store_lease_list(store, arena, &ids, &count);

	if (e || !count)
		return e;
	leases = arena_calloc(arena, count, sizeof(*leases));
	batch->leases = arena_calloc(arena, count, sizeof(*batch->leases));
	if (!leases || !batch->leases)
		return fault(ERR_NOMEM, "%zu leases for the other member", count);
	for (size_t i = 0; i < count && !e; i++) {
		kedge__stream__pair_lease__init(&leases[i]);
		leases[i].id = ids[i];
		e = describe(store, reader, batch, &leases[i]);
		if (leases[i].ttl_seconds)
			batch->leases[batch->n_leases++] = &leases[i];
	}
	return e;
}

/* --- the receiver ----------------------------------------------------------------------------- */

static bool is_used(const Kedge__Stream__PairMergeBatch *batch, int64_t lease)
{
	for (size_t i = 0; i < batch->n_changes; i++)
		if (batch->changes[i]->is && batch->changes[i]->lease == lease)
			return true;
	return false;
}

static bool is_alive_at_sender(const Kedge__Stream__PairMergeBatch *batch, int64_t lease)
{
	for (size_t i = 0; i < batch->n_leases; i++)
		if (batch->leases[i]->id == lease)
			return true;
	return false;
}

/* Keys that the sender attached to an ended lease are written and then deleted with the lease.
 * Without the lease they would never expire. */
enum err lease_merge_begin(struct apply *apply, const Kedge__Stream__PairMergeBatch *batch,
			   struct ended_leases *ended)
{
	enum err e = ERR_OK;

	ended->ids = calloc(batch->n_leases + 1, sizeof(*ended->ids));
	if (!ended->ids)
		return fault(ERR_NOMEM, "%zu leases of the other member", batch->n_leases);
	for (size_t i = 0; i < batch->n_leases && !e; i++) {
		const Kedge__Stream__PairLease *lease = batch->leases[i];

		if (apply_has_lease(apply, lease->id) ||
		    (lease->is_common && !is_used(batch, lease->id)))
			continue;
		if (lease->is_common)
			ended->ids[ended->count++] = lease->id;
		e = apply_lease(apply, lease->id, lease->ttl_seconds);
	}
	return e;
}

enum err lease_merge_end(struct apply *apply, struct ended_leases *ended, enum err e)
{
	for (size_t i = 0; i < ended->count && !e; i++)
		e = apply_revoke(apply, ended->ids[i]);
	free(ended->ids);
	*ended = (struct ended_leases){0};
	return e;
}

struct deleted_key {
	const struct kv *here;
	bool is_unchanged; /* the value here is the one from before the members diverged */
};

/* The sender has deleted a key that exists here.  If the end of a lease caused that, the delete
 * applies only to a key that is unchanged here and that no living lease holds. */
static enum err judge_delete(struct apply *apply, const Kedge__Stream__PairMergeBatch *batch,
			     const Kedge__Stream__PairChange *change, const struct deleted_key *key,
			     bool *ret_is_ignored)
{
	const struct kv *here = key->here;
	bool is_held = apply_has_lease(apply, here->lease);

	if (change->deletion == DELETION(CLIENT))
		return ERR_OK;
	if (change->deletion == DELETION(UNKNOWN)) {
		*ret_is_ignored = is_held && !is_alive_at_sender(batch, here->lease);
		return ERR_OK;
	}
	if (change->deletion == DELETION(LEASE_REVOKED) && is_held &&
	    here->lease == change->ended_lease) {
		/* A client may have granted the same ID again since. */
		*ret_is_ignored = !is_alive_at_sender(batch, here->lease);
		return *ret_is_ignored ? apply_revoke(apply, here->lease) : ERR_OK;
	}
	*ret_is_ignored = is_held || !key->is_unchanged;
	return ERR_OK;
}

enum err lease_merge_judge(struct apply *apply, const Kedge__Stream__PairMergeBatch *batch,
			   const Kedge__Stream__PairChange *change, struct pair_change *taken,
			   bool *ret_is_ignored)
{
	struct apply_row here;
	enum err e;

	*ret_is_ignored = false;
	if (taken->is && (!change->before_lease || taken->lease == change->before_lease))
		return ERR_OK;
	e = apply_get(apply, taken->key, &here);
	if (e)
		return e;
	if (!taken->is && here.live) {
		const struct deleted_key key = {
			&here.kv, taken->was && bytes_equal(here.kv.value, taken->before)};

		return judge_delete(apply, batch, change, &key, ret_is_ignored);
	}
	/* The sender has moved the key off a lease that has ended here: the key counts as new. */
	if (taken->is && !here.live && !apply_has_lease(apply, change->before_lease)) {
		taken->was = false;
		taken->before = bytes_of(NULL, 0);
	}
	return ERR_OK;
}
