/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/ledger/breaker.h"

#include "sync/limits.h"
#include "sync/reconcile/digest.h"

#include <stdlib.h>

void breaker_fini(struct breaker *breaker)
{
	free(breaker->folders);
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

struct breaker_folder *breaker_track(struct breaker *breaker, struct bytes name, int64_t now_ms)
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
		*folder =
			(struct breaker_folder){.name = digest, .begin_ms = now_ms, .keys_max = -1};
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

void breaker_reset(struct breaker *breaker, struct bytes folder)
{
	uint64_t name;
	struct breaker_folder *found = find(breaker, folder, &name);

	if (found)
		*found = (struct breaker_folder){.name = name, .keys_max = -1};
}
