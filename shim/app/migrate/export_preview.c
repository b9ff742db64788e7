/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/export_preview.h"

#include "shim/app/migrate/source.h"
#include "shim/snapshot/live.h"
#include "sync/etcd/keys.h"

struct counting {
	const char *prefix;
	struct live *live;
	struct export_preview preview;
};

/* The API server's compaction marker is never exported; see export.h. */
static bool is_exported(const struct counting *counting, struct bytes key)
{
	return prefix_has(counting->prefix, key) &&
	       !bytes_equal(key, BYTES_LITERAL("compact_rev_key"));
}

static enum err count_ours(void *context, const struct kv *kv, char *problem)
{
	struct counting *counting = context;

	(void)problem;
	counting->preview.keys += is_exported(counting, kv->key);
	return ERR_OK;
}

static enum err count_theirs(void *context, const struct kv *kv, char *problem)
{
	struct counting *counting = context;
	bool found = false;
	struct kv ours;
	enum err e = live_get(counting->live, kv->key, &ours, &found, problem);

	if (!e && found && is_exported(counting, kv->key))
		counting->preview.replaced += !bytes_equal(ours.value, kv->value);
	return e;
}

enum err export_preview(const struct export_order *order, struct export_preview *ret_preview,
			char problem[STORE_PROBLEM_BYTES])
{
	struct counting counting = {.prefix = order->prefix};
	const struct keys_taker taker = {.key = count_theirs, .context = &counting};
	struct etcd_client *client = NULL;
	int64_t revision = 0;
	enum err e = live_open(order->data_dir, &counting.live, problem);

	if (!e)
		e = live_keys(counting.live, count_ours, &counting, problem);
	if (!e && !counting.preview.keys && order->prefix[0])
		e = prefix_unknown(order->data_dir, order->prefix, problem);
	if (!e)
		e = etcd_client_new(&order->access, &client, problem);
	if (!e)
		e = keys_count(client, order->prefix, &revision, &counting.preview.existing,
			       problem);
	if (!e)
		e = keys_read(client, order->prefix, revision, &taker, problem);
	if (!e)
		*ret_preview = counting.preview;
	etcd_client_free(client);
	live_close(counting.live);
	return e;
}
