/* SPDX-License-Identifier: Apache-2.0 */
/* meta_form.h - what writing and reading of meta share.  Internal to sync/core/merge. */
#ifndef SYNC_CORE_MERGE_META_FORM_H
#define SYNC_CORE_MERGE_META_FORM_H

#include "sync/core/limits.h"
#include "sync/core/merge/meta.h"

#define STAMP_BYTES 8

enum birth_form {
	BIRTH_OTHER,	/* its uid follows */
	BIRTH_SAME_UID, /* as the value, but all its cells stand for themselves */
	BIRTH_MAIN,	/* its cells are the value's columns but for what follows */
	BIRTH_FORMS,
};

/* Who wrote each column of the shown value, where nothing else is known of its key: so it is with
 * nearly all keys. */
struct authors {
	struct dot birth;
	struct sibling *writes; /* their values do not count; the first is none */
	size_t write_count;	/* there is room for one more */
	uint32_t *of;		/* each column: the number of its write */
};

/* false: more is known, or the meta is bad, or memory is out; meta_decode() tells. */
bool authors_read(struct bytes meta, const struct object *object, struct arena *arena,
		  struct authors *ret_authors);
enum err authors_encode(const struct authors *authors, const struct object *object,
			struct arena *arena, struct bytes *ret_meta);

static inline enum err shown_split(const struct shown *shown, struct arena *arena,
				   struct object *ret_object)
{
	if (!shown->object)
		return object_split(shown->value, arena, ret_object);
	*ret_object = *shown->object;
	return ERR_OK;
}

#endif
