/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/incarnation/tag_search.h"

#include "sync/core/engine/incarnation/memory.h"
#include "sync/core/engine/incarnation/proofs.h"
#include "sync/core/engine/pass.h"
#include "sync/core/engine/scan_slice.h"

#include <stdlib.h>
#include <sys/param.h>

struct tag_search {
	struct engine *engine;
	struct store_keys *keys;
	int64_t head; /* when the search was opened */
	size_t count;
	struct chain_point points[];
};

static void add_point(struct tag_search *search, const struct chain_point *point, int64_t common,
		      int64_t end)
{
	if (point->hash > CHAIN_OF_NO_ROW && point->revision > common && point->revision <= end)
		search->points[search->count++] = *point;
}

struct tag_search *tag_search_open(struct engine *engine, const struct hello *hello, int64_t common)
{
	/* An import from etcd gives the rows other revisions than their tags cover. */
	const struct keys_op op = {.key = PASS_ALL,
				   .end = PASS_ALL,
				   .meta_after = engine->config.one_change ? 0 : common};
	size_t points_bytes = (PROOFS_MAX + hello->point_count) * sizeof(struct chain_point);
	struct tag_search *search = calloc(1, sizeof(*search) + points_bytes);
	struct wire proofs = wire_of(hello->proofs);
	struct chain_point proof;

	if (!search)
		return NULL;
	search->engine = engine;
	for (size_t i = 0; i < PROOFS_MAX && proofs_next(&proofs, &proof); i++)
		add_point(search, &proof, common, store_settled(engine->store));
	for (size_t i = 0; i < hello->point_count; i++)
		add_point(search, &hello->points[i], common,
			  memory_cursor_end(engine, hello->points[i].incarnation));
	if (search->count && !space_keys_open(&engine->reader, &op, &search->keys, &search->head))
		return search;
	free(search);
	return NULL;
}

static void check_row(const struct tag_search *search, const struct keys_row *row,
		      struct arena *arena, int64_t *common)
{
	struct row_meta meta;

	arena_reset(arena);
	if (!row->meta.size ||
	    (!search->engine->config.one_change && row->newest_revision <= *common) ||
	    row_meta_decode(row->meta, arena, &meta))
		return;
	for (size_t i = 0; i < search->count; i++)
		if (search->points[i].hash == meta.tag && search->points[i].revision > *common)
			*common = MIN(search->points[i].revision, search->head);
}

bool tag_search_continue(struct tag_search *search, int64_t *common)
{
	struct scan_slice slice = scan_slice_begin(search->engine);
	struct keys_row row;
	struct arena arena;
	bool found = true;

	arena_init(&arena, KEY_ARENA_BYTES);
	while (found && scan_slice_allows_read(&slice)) {
		if (space_keys_next(&search->engine->reader, search->keys, &row, &found))
			found = false;
		if (found)
			check_row(search, &row, &arena, common);
	}
	arena_fini(&arena);
	return !found;
}

void tag_search_close(struct tag_search *search)
{
	if (!search)
		return;
	store_keys_close(search->keys);
	free(search);
}
