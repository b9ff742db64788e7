/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/withdrawn.h"

#include "sync/core/ledger/records.h"
#include "sync/core/ledger/versions.h"

#define RECORD_BYTES_MAX (64 * KIB) /* about 500 owners of one object; further ones are left out */

struct withdrawal {
	const struct stamp_row *row;
	struct buffer record;
};

static bool append(struct withdrawal *withdrawal, const struct protection *protection)
{
	const struct object_reference *owner = &protection->owner;
	struct buffer *record = &withdrawal->record;

	if (record->size + owner->namespace.size + owner->name.size + owner->uid.size >
	    RECORD_BYTES_MAX)
		return true;
	return (record->size || wire_put_number(record, (uint64_t)withdrawal->row->revision)) &&
	       wire_put_number(record, protection->effect) &&
	       wire_put_number(record, protection->is_of_volume) &&
	       wire_put_bytes(record, owner->namespace) && wire_put_bytes(record, owner->name) &&
	       wire_put_bytes(record, owner->uid);
}

bool withdrawn_take(struct wire *record, struct protection *ret_protection)
{
	struct object_reference owner = {0};
	uint64_t effect, is_of_volume;

	if (!wire_take_number(record, UINT64_MAX, &effect) ||
	    !wire_take_number(record, 1, &is_of_volume) ||
	    !wire_take_bytes(record, SIZE_MAX, &owner.namespace) ||
	    !wire_take_bytes(record, SIZE_MAX, &owner.name) ||
	    !wire_take_bytes(record, SIZE_MAX, &owner.uid))
		return false;
	*ret_protection = (struct protection){owner, effect, is_of_volume};
	return true;
}

static enum err add_version(void *context, const struct shown values[2], struct arena *scratch)
{
	struct withdrawal *withdrawal = context;
	const struct shown written = {true, withdrawal->row->value, NULL};
	struct protections hidden;
	enum err e = effect_find_protections(values[0], values[1], scratch, &hidden);

	for (size_t i = 0; !e && i < hidden.count; i++) {
		bool is_kept;

		e = effect_is_visible(hidden.list[i].effect, written, scratch, &is_kept);
		if (!e && !is_kept && !append(withdrawal, &hidden.list[i]))
			e = fault(ERR_NOMEM, "a withdrawn protection");
	}
	return e;
}

enum err withdrawn_note(struct stamper *stamper, struct space_apply *apply,
			const struct stamp_row *row, const struct state *known)
{
	struct withdrawal withdrawal = {row, BUFFER_INIT(2 * RECORD_BYTES_MAX)};
	const struct shown before = {true, row->old_value, NULL};
	struct visible merged;
	struct arena arena;
	enum err e;

	if (stamper->config.is_hub || !row->old_present || row->tombstone)
		return ERR_OK;
	arena_init(&arena, KEY_ARENA_BYTES);
	e = key_visible(stamper, row->key, known, &arena, &merged);
	if (!e)
		e = add_version(&withdrawal, (struct shown[]){before, visible_shown(&merged)},
				&arena);
	arena_fini(&arena);
	if (!e)
		e = versions_visit(stamper->scope, row->key, known, add_version, &withdrawal);
	if (!e && withdrawal.record.size)
		e = space_set_state(apply, record_of_key(RECORD_WITHDRAWN, row->key),
				    buffer_bytes(&withdrawal.record));
	buffer_fini(&withdrawal.record);
	return e;
}
