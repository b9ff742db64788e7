/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/former_owners.h"

#include "sync/core/ledger/records.h"
#include "sync/core/reconcile/digest.h"

#define RECORD "former-owners"
#define OWNER_BYTES ((size_t)8)
#define LIST_BYTES_MAX (FORMER_OWNERS_MAX * OWNER_BYTES)

struct owner_search {
	uint8_t digest[OWNER_BYTES];
	struct bytes list;
	size_t offset; /* of the digest in the list, or the list's size if it is not there */
};

static enum err search_owner(struct space_apply *apply, struct bytes uid,
			     struct owner_search *search)
{
	bool found;
	enum err e = space_get_state(apply, record_named(RECORD), &found, &search->list);

	if (e || !found)
		search->list = bytes_of(NULL, 0);
	if (search->list.size % OWNER_BYTES || search->list.size > LIST_BYTES_MAX)
		return fault(ERR_DAMAGED, "the record " RECORD " has the wrong size");
	digest_of(&uid, 1, OWNER_BYTES, search->digest);
	while (search->offset < search->list.size &&
	       memcmp(search->list.data + search->offset, search->digest, OWNER_BYTES) != 0)
		search->offset += OWNER_BYTES;
	return e;
}

enum err former_owners_has(struct space_apply *apply, struct bytes uid, bool *ret_has)
{
	struct owner_search search = {0};
	enum err e = search_owner(apply, uid, &search);

	*ret_has = !e && search.offset < search.list.size;
	return e;
}

/* Makes the owner the newest entry. */
static enum err add_owner(struct space_apply *apply, struct bytes uid)
{
	uint8_t list[LIST_BYTES_MAX];
	struct owner_search search = {0};
	enum err e = search_owner(apply, uid, &search);
	size_t dropped = search.offset % LIST_BYTES_MAX,
	       size = 0; /* A full list loses its oldest entry. */

	if (e || search.offset + OWNER_BYTES == search.list.size)
		return e;
	for (size_t at = 0; at < search.list.size; at += OWNER_BYTES) {
		if (at == dropped)
			continue;
		memcpy(list + size, search.list.data + at, OWNER_BYTES);
		size += OWNER_BYTES;
	}
	memcpy(list + size, search.digest, OWNER_BYTES);
	return space_set_state(apply, record_named(RECORD), bytes_of(list, size + OWNER_BYTES));
}

static enum err split(struct shown *shown, struct arena *arena, struct object *room)
{
	if (shown->object)
		return ERR_OK;
	shown->object = room;
	return object_split(shown->value, arena, room);
}

enum err former_owners_note(const struct stamper *stamper, struct space_apply *apply,
			    struct shown before, struct shown after, struct arena *arena)
{
	struct object old, new;
	enum err e;

	if (stamper->config.is_hub || !before.present || !after.present)
		return ERR_OK;
	e = split(&before, arena, &old);
	for (size_t i = 0; !e && i < before.object->count; i++) {
		const struct column_id *id = &before.object->columns[i].id;

		if (id->part != PART_ENTRY ||
		    !bytes_equal(id->sub, BYTES_LITERAL("ownerReferences")))
			continue;
		e = split(&after, arena, &new);
		if (!e && bytes_equal(before.object->uid, after.object->uid) &&
		    !column_id_find(after.object->columns, after.object->count,
				    sizeof(struct column), id))
			e = add_owner(apply, id->entry);
	}
	return e;
}
