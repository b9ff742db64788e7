/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/kept_volume.h"

#include "shim/base/slice.h"
#include "sync/core/codec/peek.h"
#include "sync/core/message/delta.h"

#include <assert.h>

#define VOLUME_KEY_BYTES_MAX SPACE_NAME_BYTES
#define VOLUME_BYTES_MAX MIB /* With its annotation, it must fit into one request. */

/* --- changes ---------------------------------------------------------------------------------- */

bool volume_registry(struct bytes key, struct bytes *ret_registry)
{
	const uint8_t *at = key.size && key.size <= VOLUME_KEY_BYTES_MAX
				    ? memmem(key.data, key.size, VOLUME_KEYS, strlen(VOLUME_KEYS))
				    : NULL;

	*ret_registry = bytes_of(key.data, at ? (size_t)(at - key.data) : 0);
	return at != NULL;
}

uint64_t volume_binding(struct bytes claim_uid)
{
	return value_digest(claim_uid);
}

static bool is_deletable(const struct lifecycle *volume)
{
	return slice_is(volume->reclaim_policy, "Delete");
}

bool volume_is_freed(const struct lifecycle *volume)
{
	return volume->kept_until.size && is_deletable(volume);
}

bool volume_can_be_kept(const struct lifecycle *volume, struct bytes value)
{
	return volume->reclaim_policy.size && !volume->is_terminating &&
	       value.size <= VOLUME_BYTES_MAX;
}

/* Applying a manifest again is a common reaction to a loss, and must not complete that loss. */
static bool frees(const struct lifecycle *after)
{
	return volume_is_freed(after) && !after->has_policy_of_manifest;
}

bool volume_change_destroys(const struct lifecycle *before, const struct lifecycle *after,
			    const struct volume_record *record)
{
	if (!is_deletable(after) || (record->marks & VOLUME_EPHEMERAL))
		return false;
	if (!before->reclaim_policy.size || !bytes_equal(before->uid, after->uid))
		return after->is_released && !volume_is_freed(after);
	if (volume_is_kept(before) || (before->is_retained && (record->marks & VOLUME_DUE)))
		return !frees(after) && (after->is_released || after->kept_until.size);
	return after->is_released && !before->is_released && !volume_is_freed(before);
}

/* An uninstallation must finish, and deletes the volumes that it has installed. */
bool volume_must_stay(const struct lifecycle *volume)
{
	return volume_is_kept(volume) && !volume->is_terminating && !volume->is_installed;
}

/* --- the record ------------------------------------------------------------------------------- */

static struct bytes name_of(struct bytes key, uint8_t *room)
{
	assert(key.size <= VOLUME_KEY_BYTES_MAX);
	memcpy(mempcpy(room, VOLUME_RECORD, strlen(VOLUME_RECORD)), key.data, key.size);
	return bytes_of(room, strlen(VOLUME_RECORD) + key.size);
}

struct volume_record volume_record_decode(struct bytes value, uint64_t binding)
{
	struct wire wire = wire_of(value);
	struct volume_record record;

	if (wire_take_number(&wire, UINT64_MAX, &record.binding) && record.binding == binding &&
	    wire_take_number(&wire, UINT64_MAX, &record.marks) &&
	    wire_take_number(&wire, INT64_MAX, &record.began) &&
	    wire_take_number(&wire, INT64_MAX / 2, &record.left_ms) &&
	    wire_take_number(&wire, INT64_MAX / MS_PER_SECOND, &record.until_s))
		return record;
	return (struct volume_record){.binding = binding};
}

enum err volume_record_get(struct apply *apply, struct bytes key, uint64_t binding,
			   struct volume_record *ret_record)
{
	uint8_t room[sizeof(VOLUME_RECORD) + VOLUME_KEY_BYTES_MAX];
	struct bytes value;
	bool found = false;
	enum err e = apply_get_state(apply, name_of(key, room), &found, &value);

	*ret_record = volume_record_decode(found ? value : bytes_of(NULL, 0), binding);
	return e;
}

enum err volume_record_put(struct apply *apply, struct bytes key,
			   const struct volume_record *record)
{
	uint8_t room[sizeof(VOLUME_RECORD) + VOLUME_KEY_BYTES_MAX];
	struct buffer value = BUFFER_INIT(KIB);
	enum err e;

	if (!record->marks && !record->began)
		return apply_delete_state(apply, name_of(key, room));
	if (wire_put_number(&value, record->binding) && wire_put_number(&value, record->marks) &&
	    wire_put_number(&value, record->began) && wire_put_number(&value, record->left_ms) &&
	    wire_put_number(&value, record->until_s))
		e = apply_set_state(apply, name_of(key, room), buffer_bytes(&value));
	else
		e = fault(ERR_NOMEM, "the record of a volume");
	buffer_fini(&value);
	return e;
}

/* --- changes that arrive by sync -------------------------------------------------------------- */

static bool has_annotation_of(const struct birth *birth, const struct dot *write)
{
	for (size_t i = 0; i < birth->count; i++)
		if (slice_is(birth->cells[i].id.sub, "annotations") &&
		    slice_is(birth->cells[i].id.entry, KEPT_UNTIL_ANNOTATION) &&
		    cell_has(&birth->cells[i], write))
			return true;
	return false;
}

/* Finds a version from another server that has Retain and is not kept.  A volume wins as a whole,
 * so all fields of one version have the same dot. */
static enum err find_retain(const struct birth *birth, const struct site *self,
			    enum object_format format, struct arena *arena, bool *is_found)
{
	const struct peek policy = {format, "persistentVolumeReclaimPolicy", 5};
	enum err e = ERR_OK;

	for (const struct cell *cell = birth->cells; cell < birth->cells + birth->count; cell++)
		for (size_t i = 0; !e && slice_is(cell->id.field, "spec") && i < cell->count; i++) {
			const struct sibling *version = &cell->siblings[i];
			struct peek_value found;

			e = peek_column(&policy, &(struct column){cell->id, version->value}, arena,
					&found);
			*is_found |= !e && slice_is(found.text, "Retain") &&
				     memcmp(&version->dot.actor.site, self, sizeof(*self)) != 0 &&
				     !has_annotation_of(birth, &version->dot);
		}
	return e;
}

static enum err has_hidden_retain(const struct stamper *stamper, const struct key_write *row,
				  const struct lifecycle *shown, struct arena *arena, bool *ret_has)
{
	const struct actor self = identity_self(stamper->identity);
	struct object object;
	enum err e = object_split(row->shown.value, arena, &object);

	*ret_has = false;
	if (shown->is_retained && !shown->kept_until.size)
		return e;
	for (size_t i = 0; !e && i < row->state->count; i++)
		if (bytes_equal(row->state->births[i].uid, shown->uid))
			e = find_retain(&row->state->births[i], &self.site, object.format, arena,
					ret_has);
	return e;
}

/* The two policies have the same length, so this works in every encoding. */
static enum err show_retained(const struct lifecycle *volume, struct arena *arena,
			      struct shown *shown)
{
	size_t at = (size_t)(volume->reclaim_policy.data - shown->value.data);
	uint8_t *copy = arena_alloc(arena, shown->value.size);

	assert(is_deletable(volume) && at + strlen("Retain") <= shown->value.size);
	if (!copy)
		return fault(ERR_NOMEM, "a volume of %zu bytes", shown->value.size);
	memcpy(copy, shown->value.data, shown->value.size);
	memcpy(copy + at, "Retain", volume->reclaim_policy.size);
	*shown = (struct shown){true, bytes_of(copy, shown->value.size), NULL};
	return ERR_OK;
}

enum err kept_volume_note_merge(const struct stamper *stamper, struct space_apply *apply,
				const struct key_write *row, struct arena *arena,
				struct shown *shown)
{
	struct lifecycle before, after;
	struct volume_record record;
	struct bytes key, registry;
	uint64_t marks = 0;
	bool is_retained;
	enum err e;

	if (!shown->present || !volume_registry(row->key, &registry))
		return ERR_OK;
	e = lifecycle_read(shown->value, arena, &after);
	if (!e)
		e = lifecycle_read(key_shown(row->before).value, arena, &before);
	if (!e)
		e = space_outside(apply->space, row->key, arena, &key);
	if (e || !after.reclaim_policy.size || !volume_registry(key, &registry))
		return e;
	e = volume_record_get(apply->store, key, volume_binding(after.claim.uid), &record);
	if (!e)
		e = has_hidden_retain(stamper, row, &after, arena, &is_retained);
	if (e)
		return e;
	if (after.is_terminating && volume_must_stay(&before) && volume_is_kept(&after) &&
	    bytes_equal(before.uid, after.uid)) {
		*shown = key_shown(row->before);
		marks = VOLUME_DUE;
	} else if (row->is_heard && volume_can_be_kept(&after, shown->value) &&
		   volume_change_destroys(&before, &after, &record)) {
		e = show_retained(&after, arena, shown);
		marks = VOLUME_DUE;
	}
	marks |= is_retained ? VOLUME_RETAINED : 0;
	if (e || !(marks & ~record.marks))
		return e;
	record.marks |= marks;
	return volume_record_put(apply->store, key, &record);
}
