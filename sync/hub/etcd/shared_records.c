/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/shared_records.h"

#include "shim/base/crc32c.h"
#include "shim/base/slice.h"
#include "sync/core/limits.h"
#include "sync/enrol/text.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/txn.h"

#include <stdio.h>

#define RECORDS "/sites.hub/records/"
#define GROUPS "/sites.hub/record-groups"
#define CHANGES_MAX 16 /* records in one response, of up to 80 KiB each */
#define PREFIX_BYTES (sizeof(RECORDS "00/") - 1)
#define NAME_BYTES (sizeof(GROUPS "/00/") + ENROL_NAME_BYTES_MAX)

unsigned shared_records_group(const char *site)
{
	return crc32c(0, bytes_of_string(site)) % RECORD_GROUPS;
}

enum err shared_records_poll(struct etcd_client *client, int64_t ret_revisions[RECORD_GROUPS],
			     char problem[STORE_PROBLEM_BYTES])
{
	const struct range_op op = {.key = BYTES_LITERAL(GROUPS "/"),
				    .end = BYTES_LITERAL(GROUPS "0"),
				    .limit = RECORD_GROUPS,
				    .keys_only = true};
	struct etcd_page page = {.capacity = 0};
	enum err e = etcd_range(client, &op, &page, problem) == STATUS_OK ? ERR_OK : ERR_TIMEOUT;

	if (!e)
		memset(ret_revisions, 0, RECORD_GROUPS * sizeof(*ret_revisions));
	for (size_t i = 0; !e && i < page.result.kv_count; i++) {
		struct bytes key = page.result.kvs[i].key;
		uint8_t group;

		if (slice_skip(&key, GROUPS "/") && take_hex(key, &group, 1) &&
		    group < RECORD_GROUPS)
			ret_revisions[group] = page.result.kvs[i].mod_revision;
	}
	etcd_page_fini(&page);
	return e;
}

static enum err strip_prefix(void *context, const struct kv *kv, char *problem)
{
	const struct keys_taker *taker = context;
	struct kv record = *kv;

	if (kv->key.size <= PREFIX_BYTES)
		return ERR_OK;
	record.key = bytes_of(kv->key.data + PREFIX_BYTES, kv->key.size - PREFIX_BYTES);
	return taker->key(taker->context, &record, problem);
}

enum err shared_records_read(struct etcd_client *client, unsigned group, struct keys_taker taker,
			     char problem[STORE_PROBLEM_BYTES])
{
	char prefix[NAME_BYTES];

	snprintf(prefix, sizeof(prefix), RECORDS "%02x/", group);
	return keys_read(client, prefix, 0, &(struct keys_taker){strip_prefix, &taker}, problem);
}

enum err shared_records_read_changes(struct etcd_client *client, unsigned group,
				     struct keys_taker taker, struct record_changes *changes,
				     char problem[STORE_PROBLEM_BYTES])
{
	struct range_op op = {.min_mod_revision = changes->since + 1, .limit = CHANGES_MAX};
	struct etcd_page page = {.capacity = 0};
	char first[NAME_BYTES], end[NAME_BYTES];
	enum err e;

	snprintf(first, sizeof(first), RECORDS "%02x/", group);
	snprintf(end, sizeof(end), RECORDS "%02x0", group);
	op.key = bytes_of_string(first);
	op.end = bytes_of_string(end);
	e = etcd_range(client, &op, &page, problem) == STATUS_OK ? ERR_OK : ERR_TIMEOUT;
	for (size_t i = 0; !e && i < page.result.kv_count; i++)
		e = strip_prefix(&taker, &page.result.kvs[i], problem);
	changes->group_size = page.result.more ? -1 : page.result.count;
	etcd_page_fini(&page);
	return e;
}

enum err shared_records_swap(struct etcd_client *client, const char *site, struct bytes value,
			     int64_t *revision, char problem[STORE_PROBLEM_BYTES])
{
	char key[NAME_BYTES], group_key[NAME_BYTES];
	struct etcd_condition unchanged = {.mod_revision = *revision};
	struct kv puts[2], found = {.mod_revision = 0};
	const struct etcd_txn txn = {.conditions = &unchanged,
				     .condition_count = 1,
				     .puts = puts,
				     .put_count = value.size ? 2 : 1,
				     .deletes = &unchanged.key,
				     .delete_count = value.size ? 0 : 1};
	struct etcd_txn_answer answer;

	snprintf(key, sizeof(key), RECORDS "%02x/%s", shared_records_group(site), site);
	snprintf(group_key, sizeof(group_key), GROUPS "/%02x", shared_records_group(site));
	unchanged.key = bytes_of_string(key);
	puts[0] = (struct kv){.key = bytes_of_string(group_key), .value = BYTES_LITERAL("")};
	puts[1] = (struct kv){.key = unchanged.key, .value = value};
	if (etcd_txn(client, &txn, &found, &answer, problem) != STATUS_OK)
		return ERR_TIMEOUT;
	/* The client repeats a transaction whose answer was lost. */
	if (!answer.is_done && !bytes_equal(found.value, value))
		return ERR_AGAIN;
	*revision = answer.is_done ? answer.revision : found.mod_revision;
	return ERR_OK;
}
