/* SPDX-License-Identifier: Apache-2.0 */
/* space_keys.c - visits the keys of a space on the writer. */
#include "sync/core/ledger/space.h"

#include "sync/core/limits.h"

struct space_key_visit {
	const struct space *space;
	apply_key_fn *fn;
	void *context;
};

static bool visit_key(void *context, struct bytes key, int64_t revision)
{
	const struct space_key_visit *visit = context;
	uint8_t room[SPACE_NAME_BYTES];

	return !space_holds(visit->space, key) ||
	       visit->fn(visit->context, space_inside(visit->space, key, room), revision);
}

enum err space_visit_keys(struct space_apply *apply, struct bytes prefix, apply_key_fn *fn,
			  void *context)
{
	struct space_key_visit visit = {apply->space, fn, context};
	struct arena arena;
	struct bytes from;
	char *end;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = space_outside(apply->space, prefix, &arena, &from);
	end = e ? NULL : arena_text(&arena, from);
	if (end) {
		end[from.size - 1]++;
		apply_visit_keys(apply->store, from, bytes_of(end, from.size), visit_key, &visit);
	}
	arena_fini(&arena);
	return e || end ? e : fault(ERR_NOMEM, "a key prefix");
}
