/* SPDX-License-Identifier: Apache-2.0 */
/* volume_guard.c - the keeper's checks of client writes. */
#include "shim/base/slice.h"
#include "sync/undo/keeper_internal.h"
#include "sync/undo/object_edit.h"

#define CLAIM_KEYS "/persistentvolumeclaims/"
#define REFUSED_MAX 4096 /* Beyond that, a volume is kept after the controller's next attempt. */

/* A key that has no readable value gives a zeroed object. */
static enum err read_stored(struct apply *apply, struct bytes key, struct arena *arena,
			    struct bytes *ret_value, struct lifecycle *ret_object)
{
	struct apply_row row;
	enum err e = apply_get_or_lost(apply, key, &row);

	*ret_value = !e && row.live ? row.kv.value : bytes_of(NULL, 0);
	return e ? e : lifecycle_read(*ret_value, arena, ret_object);
}

static enum err refuse_release(struct volume_keeper *keeper, struct bytes key)
{
	pthread_mutex_lock(&keeper->lock);
	if (json_object_size(keeper->refused) < REFUSED_MAX)
		json_object_setn_new_nocheck(keeper->refused, (const char *)key.data, key.size,
					     json_true());
	if (keeper->is_running)
		ticker_wake(&keeper->ticker);
	pthread_mutex_unlock(&keeper->lock);
	return ERR_VOLUME_NOT_KEPT_YET;
}

/* A refusal that the keeper cannot end would be permanent. */
static bool can_retain(struct workspace *work, const struct lifecycle *volume, struct bytes value)
{
	struct lifecycle rewritten;

	return volume_can_be_kept(volume, value) &&
	       !lifecycle_read(object_edit_policy(work, value, "Retain"), &work->arena,
			       &rewritten) &&
	       rewritten.is_retained;
}

static enum err check_put(struct volume_keeper *keeper, struct apply *apply, const struct kv *put,
			  struct workspace *work)
{
	const struct volume_keeper_config *config = &keeper->config;
	struct lifecycle before, after;
	struct volume_record record;
	struct bytes stored;
	enum err e = read_stored(apply, put->key, &work->arena, &stored, &before);

	if (!e)
		e = lifecycle_read(put->value, &work->arena, &after);
	if (e || !bytes_equal(before.uid, after.uid))
		return e;
	if (after.is_terminating && volume_must_stay(&before))
		return ERR_VOLUME_KEPT;
	if (!config->has_controllers(config->context, put->key))
		return ERR_OK; /* The site judges the change when it arrives. */
	e = volume_record_get(apply, put->key, volume_binding(before.claim.uid), &record);
	if (e || !volume_change_destroys(&before, &after, &record))
		return e;
	if (volume_is_kept(&before))
		return before.is_terminating ? ERR_OK : ERR_VOLUME_KEPT;
	if (!config->term_ms_max || before.is_retained || !can_retain(work, &before, stored))
		return ERR_OK;
	return refuse_release(keeper, put->key);
}

enum err volume_keeper_check_put(struct volume_keeper *keeper, struct apply *apply,
				 struct bytes key, struct bytes value)
{
	struct workspace work;
	struct bytes registry;
	enum err e;

	if (!volume_registry(key, &registry))
		return ERR_OK;
	workspace_init(&work);
	e = check_put(keeper, apply, &(struct kv){.key = key, .value = value}, &work);
	workspace_fini(&work);
	return e;
}

/* Only the claim shows that a volume is ephemeral, and it is gone when the volume is released. */
static enum err note_ephemeral(struct apply *apply, struct bytes registry,
			       const struct lifecycle *claim, struct workspace *work)
{
	struct bytes key =
		WORKSPACE_JOIN(work, registry, BYTES_LITERAL(VOLUME_KEYS), claim->volume);
	struct lifecycle volume;
	struct bytes stored;
	enum err e;

	if (!volume_registry(key, &registry))
		return ERR_OK;
	e = read_stored(apply, key, &work->arena, &stored, &volume);
	if (e || volume.is_retained || !bytes_equal(volume.claim.uid, claim->uid))
		return e;
	return volume_record_put(apply, key,
				 &(struct volume_record){.binding = volume_binding(claim->uid),
							 .marks = VOLUME_EPHEMERAL});
}

enum err volume_keeper_check_delete(struct volume_keeper *keeper, struct apply *apply,
				    struct bytes key)
{
	const uint8_t *claims = memmem(key.data, key.size, CLAIM_KEYS, strlen(CLAIM_KEYS));
	struct bytes registry, stored;
	struct lifecycle object;
	struct workspace work;
	enum err e;

	if (!claims && !volume_registry(key, &registry))
		return ERR_OK;
	workspace_init(&work);
	e = read_stored(apply, key, &work.arena, &stored, &object);
	if (!e && volume_must_stay(&object))
		e = ERR_VOLUME_KEPT;
	if (!e && claims && lifecycle_is_ephemeral(&object) &&
	    keeper->config.has_controllers(keeper->config.context, key))
		e = note_ephemeral(apply, bytes_of(key.data, (size_t)(claims - key.data)), &object,
				   &work);
	workspace_fini(&work);
	return e;
}
