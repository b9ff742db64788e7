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

/* The folder in its period of now; NULL: no memory. */
static struct breaker_folder *look(struct breaker *breaker, struct bytes name, int64_t now_ms)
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

enum err breaker_expect(struct breaker *breaker, struct bytes folder, int64_t now_ms,
			const struct breaker_bounds *bounds, bool *ret_counts)
{
	struct breaker_folder *found = look(breaker, folder, now_ms);

	if (!found)
		return fault(ERR_NOMEM, "the breaker");
	found->expected++;
	*ret_counts = found->keys_max < 0 ||
		      found->deletes + found->expected == bounds->deletes_min + 1 ||
		      (found->expected == 1 && found->deletes > bounds->deletes_min);
	return ERR_OK;
}

void breaker_set_keys(struct breaker *breaker, struct bytes folder, int64_t keys,
		      const struct breaker_bounds *bounds)
{
	uint64_t name;
	struct breaker_folder *found = find(breaker, folder, &name);
	int64_t bound;

	if (!found)
		return;
	if (keys > found->keys_max)
		found->keys_max = keys;
	bound = found->keys_max * bounds->permille / 1000;
	if (bound < bounds->deletes_min)
		bound = bounds->deletes_min;
	found->left = bound - (found->keys_max - keys);
}

enum err breaker_passes(struct breaker *breaker, struct bytes folder, int64_t now_ms,
			const struct breaker_bounds *bounds, bool *ret_passes)
{
	struct breaker_folder *found = look(breaker, folder, now_ms);

	if (!found)
		return fault(ERR_NOMEM, "the breaker");
	*ret_passes =
		found->deletes + found->tried < bounds->deletes_min || found->tried < found->left;
	found->tried += *ret_passes;
	return ERR_OK;
}

enum err breaker_kind_of(struct breaker *breaker, struct bytes folder, int64_t now_ms,
			 struct breaker_kind **ret_kind)
{
	struct breaker_folder *found = look(breaker, folder, now_ms);

	if (!found)
		return fault(ERR_NOMEM, "the breaker");
	/* Every change of the kind is counted here, but only a delete begins a period. */
	if (!found->deletes && !found->kind.deletes && !found->kind.is_open) {
		found->begin_ms = now_ms;
		found->kind.objects_max = found->kind.is_counted ? found->kind.objects : 0;
	}
	*ret_kind = &found->kind;
	return ERR_OK;
}

void breaker_settle(struct breaker *breaker, bool is_durable)
{
	for (size_t i = 0; i < breaker->count; i++) {
		struct breaker_folder *folder = &breaker->folders[i];

		folder->deletes += is_durable ? folder->tried : 0;
		folder->tried = folder->expected = folder->left = 0;
		folder->kind.deletes += is_durable ? folder->kind.tried : 0;
		folder->kind.tried = 0;
		folder->kind.is_counted = false;
	}
}

void breaker_reset(struct breaker *breaker, struct bytes folder)
{
	uint64_t name;
	struct breaker_folder *found = find(breaker, folder, &name);

	if (found)
		*found = (struct breaker_folder){.name = name, .keys_max = -1};
}
