/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/breaker.h"

#include "sync/core/ledger/records.h"
#include "sync/core/limits.h"
#include "sync/core/reconcile/digest.h"
#include "sync/core/wire.h"

#include <stdlib.h>

#define RECORD "breaker"
#define RECORD_BYTES_MAX ((size_t)BREAKER_FOLDERS_MAX * 64)

void breaker_fini(struct breaker *breaker)
{
	free(breaker->folders);
	vector_fini(&breaker->marks[0]);
	vector_fini(&breaker->marks[1]);
	*breaker = (struct breaker){0};
}

struct bytes breaker_folder_of(struct bytes key)
{
	while (key.size && key.data[key.size - 1] != '/')
		key.size--;
	return key;
}

static struct breaker_folder *find(const struct breaker *breaker, struct bytes folder,
				   uint64_t *ret_name)
{
	digest_of(&folder, 1, sizeof(*ret_name), (uint8_t *)ret_name);
	for (size_t i = 0; i < breaker->count; i++)
		if (breaker->folders[i].name == *ret_name)
			return &breaker->folders[i];
	return NULL;
}

static struct breaker_folder *oldest(const struct breaker *breaker)
{
	struct breaker_folder *oldest = &breaker->folders[0];

	for (size_t i = 1; i < breaker->count; i++)
		if (breaker->folders[i].begin_ms < oldest->begin_ms)
			oldest = &breaker->folders[i];
	return oldest;
}

struct breaker_folder *breaker_track(struct breaker *breaker, struct bytes name, int64_t now_ms,
				     int64_t wall_ms)
{
	uint64_t digest;
	struct breaker_folder *folder = find(breaker, name, &digest);

	if (!breaker->folders)
		breaker->folders = calloc(BREAKER_FOLDERS_MAX, sizeof(*breaker->folders));
	if (!breaker->folders)
		return NULL;
	if (!folder)
		folder = breaker->count < BREAKER_FOLDERS_MAX ? &breaker->folders[breaker->count++]
							      : oldest(breaker);
	if (folder->name != digest || now_ms - folder->begin_ms > BREAKER_PERIOD_MS)
		*folder = (struct breaker_folder){.name = digest,
						  .begin_ms = now_ms,
						  .begin_wall_ms = wall_ms > 0 ? wall_ms : 0,
						  .keys_max = -1};
	breaker->tracked_ms = now_ms;
	return folder;
}

struct breaker_folder *breaker_find(const struct breaker *breaker, struct bytes folder)
{
	uint64_t name;

	return find(breaker, folder, &name);
}

void breaker_set_keys(struct breaker_folder *folder, int64_t keys,
		      const struct breaker_bounds *bounds)
{
	int64_t bound;

	if (keys > folder->keys_max)
		folder->keys_max = keys;
	bound = folder->keys_max * bounds->permille / 1000;
	if (bound < bounds->deletes_min)
		bound = bounds->deletes_min;
	folder->left = bound - (folder->keys_max - keys);
	folder->keys = keys;
	folder->is_counted = true;
}

void breaker_settle(struct breaker *breaker, bool is_durable)
{
	for (size_t i = 0; i < breaker->count; i++) {
		struct breaker_folder *folder = &breaker->folders[i];

		if (is_durable) {
			folder->deletes += folder->tried;
			folder->left -= folder->tried;
			folder->wants_count = false;
		}
		folder->tried = 0;
		folder->is_counted = false;
	}
}

enum err breaker_reset(struct breaker *breaker, struct space_apply *apply, struct bytes folder)
{
	struct breaker_folder *found = breaker_find(breaker, folder);

	if (!found)
		return ERR_OK;
	*found = breaker->folders[--breaker->count];
	breaker->folders[breaker->count] = (struct breaker_folder){0};
	return breaker_save(breaker, apply);
}

/* --- the record ------------------------------------------------------------------------------- */

enum err breaker_save(const struct breaker *breaker, struct space_apply *apply)
{
	struct buffer value = BUFFER_INIT(RECORD_BYTES_MAX);
	bool fits = true;

	for (size_t i = 0; fits && i < breaker->count; i++) {
		const struct breaker_folder *folder = &breaker->folders[i];

		if (breaker->tracked_ms - folder->begin_ms > BREAKER_PERIOD_MS)
			continue;
		fits = wire_put_number(&value, folder->name) &&
		       wire_put_number(&value, (uint64_t)folder->begin_wall_ms) &&
		       wire_put_number(&value, (uint64_t)(folder->deletes + folder->tried)) &&
		       wire_put_number(&value, (uint64_t)(folder->keys_max + 1)) &&
		       wire_put_number(&value, folder->is_open);
	}
	return record_put(apply, record_named(RECORD), &value, fits);
}

static bool take_folder(struct wire *wire, struct breaker_folder *ret_folder)
{
	uint64_t name, wall_ms, deletes, keys, is_open;

	if (!wire_take_number(wire, UINT64_MAX, &name) ||
	    !wire_take_number(wire, INT64_MAX, &wall_ms) ||
	    !wire_take_number(wire, UINT32_MAX, &deletes) ||
	    !wire_take_number(wire, UINT32_MAX, &keys) || !wire_take_number(wire, 1, &is_open))
		return false;
	*ret_folder = (struct breaker_folder){
		.name = name,
		.begin_wall_ms = (int64_t)wall_ms,
		.deletes = (int64_t)deletes,
		.keys_max = (int64_t)keys - 1,
		.is_open = is_open,
	};
	return true;
}

/* A damaged record only loses counts, which is no reason to stop sync. */
static enum err take_folders(struct breaker *breaker, struct wire wire, int64_t wall_ms)
{
	struct breaker_folder folder;

	while (breaker->count < BREAKER_FOLDERS_MAX && take_folder(&wire, &folder)) {
		bool knows_age = folder.begin_wall_ms && wall_ms > folder.begin_wall_ms;
		int64_t age_ms = knows_age ? wall_ms - folder.begin_wall_ms : 0;

		if (age_ms > BREAKER_PERIOD_MS)
			continue;
		if (!breaker->folders)
			breaker->folders = calloc(BREAKER_FOLDERS_MAX, sizeof(folder));
		if (!breaker->folders)
			return fault(ERR_NOMEM, "the breaker");
		folder.begin_ms = breaker->tracked_ms - age_ms;
		breaker->folders[breaker->count++] = folder;
	}
	return ERR_OK;
}

enum err breaker_load(struct breaker *breaker, struct space_reader *reader, int64_t now_ms,
		      int64_t wall_ms)
{
	struct bytes value;
	struct arena arena;
	enum err e;

	breaker_fini(breaker);
	breaker->tracked_ms = now_ms;
	arena_init(&arena, KEY_ARENA_BYTES);
	e = record_get(reader, record_named(RECORD), &arena, &value);
	if (!e && value.size)
		e = take_folders(breaker, wire_of(value), wall_ms);
	arena_fini(&arena);
	return e;
}
