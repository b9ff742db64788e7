/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/key_scan.h"

#include "sync/core/engine/internal.h"
#include "sync/core/engine/scan_slice.h"

enum err key_scan_add(struct job *job, struct bytes prefix, struct key_scan how)
{
	struct key_scan *scan = arena_new(&job->arena, struct key_scan);

	if (!scan || !arena_copy(&job->arena, prefix, &how.prefix)) {
		store_keys_close(how.keys);
		return fault(ERR_NOMEM, "a scan of keys");
	}
	*scan = how;
	scan->job = job;
	arena_init(&scan->scratch, KEY_ARENA_BYTES);
	list_append(&job->scans, &scan->node);
	return ERR_OK;
}

enum err key_scan_open(struct engine *engine, struct bytes prefix, bool with_values,
		       struct store_keys **ret_keys)
{
	uint8_t end[SPACE_NAME_BYTES];
	const struct keys_op op = {.key = prefix,
				   .end = bytes_of(end, prefix.size),
				   .values = with_values,
				   .meta_after = with_values ? 0 : INT64_MAX};
	int64_t revision;

	if (!prefix.size || prefix.size > sizeof(end))
		return ERR_OK;
	memcpy(end, prefix.data, prefix.size);
	end[prefix.size - 1]++;
	return space_keys_open(&engine->reader, &op, ret_keys, &revision);
}

static void drop(struct key_scan *scan)
{
	list_remove(&scan->node);
	store_keys_close(scan->keys);
	arena_fini(&scan->scratch);
}

static enum err read_key(struct key_scan *scan)
{
	struct engine *engine = scan->job->engine;
	struct keys_row row;
	bool found = false;
	enum err e = scan->keys ? ERR_OK : key_scan_open(engine, scan->prefix, true, &scan->keys);

	if (!e && scan->keys)
		e = space_keys_next(&engine->reader, scan->keys, &row, &found);
	arena_reset(&scan->scratch);
	if (!e && found)
		e = scan->visit(scan, &row);
	if (e || (found && !scan->is_done))
		return e;
	drop(scan);
	return scan->end ? scan->end(scan) : ERR_OK;
}

enum err key_scans_read(struct job *job, struct scan_slice *slice)
{
	enum err e = ERR_OK;

	while (!e && !list_is_empty(&job->scans) && scan_slice_allows_read(slice))
		e = read_key(container_of(job->scans.next, struct key_scan, node));
	return e;
}

void key_scans_drop(struct job *job)
{
	while (!list_is_empty(&job->scans))
		drop(container_of(job->scans.next, struct key_scan, node));
}
