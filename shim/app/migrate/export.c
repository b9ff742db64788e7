/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/migrate/export.h"

#include "shim/app/migrate/heartbeat.h"
#include "shim/app/migrate/leases.h"
#include "shim/app/migrate/progress.h"
#include "shim/app/migrate/source.h"
#include "shim/base/arena.h"
#include "shim/base/plural.h"
#include "shim/base/problem.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/txn.h"

#define BATCH_KEYS 100		  /* an etcd takes 128 in a transaction */
#define BATCH_BYTES (1024 * 1024) /* ... and 1.5 MB; one value may be bigger */
#define BATCH_MEMORY (256 * 1024 * 1024)
#define APISERVER_COMPACTION BYTES_LITERAL("compact_rev_key")

struct export
{
	const struct export_order *order;
	struct live *live;
	struct etcd_client *client;
	struct leases leases;
	struct heartbeat heartbeat;
	struct progress progress;
	struct exported result;

	struct arena arena; /* of the batch */
	struct kv batch[BATCH_KEYS];
	size_t count;
	size_t bytes;

	int64_t equal;	      /* keys found again */
	int64_t leased;	      /* written with a lease ... */
	int64_t leased_equal; /* ... and found again */
};

static bool is_wanted(const struct export *export, struct bytes key)
{
	return prefix_has(export->order->prefix, key) && !bytes_equal(key, APISERVER_COMPACTION);
}

/* --- writing ---------------------------------------------------------------------------------- */

static enum err grant_for_batch(struct export *export, char *problem)
{
	enum err e = ERR_OK;

	for (size_t i = 0; i < export->count && !e; i++)
		if (export->batch[i].lease)
			e = leases_grant(&export->leases, export->batch[i].lease, problem);
	return e;
}

static enum err refused(const struct export *export, char *problem)
{
	if (strstr(problem, "unsupported operations in txn request"))
		return problem_say(problem, ERR_MALFORMED,
				   "cannot export to %s: it is a kine server, which does not "
				   "support the required transactions. Stop kine, and create "
				   "its SQLite file with `kedge export FILE --data-dir %s`",
				   etcd_client_name(export->client), export->order->data_dir);
	return ERR_MALFORMED;
}

/* Nothing is lost if it is done twice. */
static enum status put_all(struct export *export, char *problem)
{
	const struct etcd_txn txn = {.puts = export->batch, .put_count = export->count};
	struct etcd_txn_answer answer;

	return etcd_txn(export->client, &txn, NULL, &answer, problem);
}

static enum err batch_send(struct export *export, char *problem)
{
	enum status status = STATUS_OK;
	enum err e = grant_for_batch(export, problem);

	if (!e && export->count)
		status = put_all(export, problem);
	if (status == STATUS_NOT_FOUND) { /* a lease that ended since it was granted */
		for (size_t i = 0; i < export->count; i++)
			leases_forget(&export->leases, export->batch[i].lease);
		e = grant_for_batch(export, problem);
		if (!e)
			status = put_all(export, problem);
	}
	arena_fini(&export->arena);
	arena_init(&export->arena, BATCH_MEMORY);
	export->count = 0;
	export->bytes = 0;
	if (!e && status != STATUS_OK)
		e = refused(export, problem);
	return e;
}

static enum err on_key(void *context, const struct kv *kv, char *problem)
{
	struct export *export = context;
	size_t bytes = kv->key.size + kv->value.size;
	struct kv *copy;
	enum err e = ERR_OK;

	if (!is_wanted(export, kv->key))
		return ERR_OK;
	if (export->count == BATCH_KEYS || (export->count && export->bytes + bytes > BATCH_BYTES))
		e = batch_send(export, problem);
	if (e)
		return e;
	heartbeat_key(&export->heartbeat, kv->key);
	copy = &export->batch[export->count];
	*copy = *kv;
	if (!arena_copy(&export->arena, kv->key, &copy->key) ||
	    !arena_copy(&export->arena, kv->value, &copy->value))
		return problem_say(problem, fault(ERR_NOMEM, "a batch"), "out of memory");
	export->count++;
	export->bytes += bytes;
	export->result.keys++;
	export->leased += kv->lease != 0;
	progress_step(&export->progress, kv);
	return ERR_OK;
}

static enum err write_all(struct export *export, char *problem)
{
	enum err e;

	progress_begin(&export->progress, "writing", live_count(export->live));
	arena_init(&export->arena, BATCH_MEMORY);
	e = live_keys(export->live, on_key, export, problem);
	if (!e)
		e = batch_send(export, problem);
	arena_fini(&export->arena);
	progress_end(&export->progress);
	if (!e && !export->result.keys && export->order->prefix[0])
		return prefix_unknown(export->order->data_dir, export->order->prefix, problem);
	if (!e && !export->order->prefix[0])
		e = leases_grant_rest(&export->leases, problem);
	return e;
}

/* --- comparing -------------------------------------------------------------------------------- */

static enum err differs(const struct kv *kv, char *problem)
{
	return problem_say(
		problem, ERR_DAMAGED,
		"cannot verify the export: key %.*s in etcd differs from what was written. Stop "
		"any API server that writes to that etcd, and export into an empty etcd",
		kv->key.size < 200 ? (int)kv->key.size : 200,
		kv->key.size ? (const char *)kv->key.data : "");
}

static enum err on_theirs(void *context, const struct kv *kv, char *problem)
{
	struct export *export = context;
	bool found = false;
	struct kv ours;
	enum err e = live_get(export->live, kv->key, &ours, &found, problem);

	if (e)
		return e;
	progress_step(&export->progress, kv);
	if (!found || !is_wanted(export, kv->key)) {
		export->result.others++;
		return ERR_OK;
	}
	if (!bytes_equal(ours.value, kv->value) || ours.lease != kv->lease)
		return differs(kv, problem);
	export->equal++;
	export->leased_equal += kv->lease != 0;
	return ERR_OK;
}

/* What is missing may only be what hung on a lease. */
static enum err compare(struct export *export, char *problem)
{
	const struct keys_taker taker = {.key = on_theirs, .context = export};
	const char *prefix = export->order->prefix;
	struct exported *result = &export->result;
	int64_t count = 0;
	enum err e = keys_count(export->client, prefix, &result->etcd_revision, &count, problem);

	if (e)
		return e;
	progress_begin(&export->progress, "comparing", count);
	e = keys_read(export->client, prefix, result->etcd_revision, &taker, problem);
	progress_end(&export->progress);
	result->ended = export->leased - export->leased_equal;
	if (!e && result->keys != export->equal + result->ended)
		return problem_say(problem, ERR_DAMAGED,
				   "cannot verify the export: %lld of %lld keys are missing "
				   "from etcd, so another client may be deleting keys. Export "
				   "into an empty etcd that no other client uses",
				   (long long)(result->keys - export->equal - result->ended),
				   (long long)result->keys);
	return e;
}

/* --- all of it -------------------------------------------------------------------------------- */

static enum err check_empty(struct export *export, char *problem)
{
	int64_t revision = 0, count = 0;
	enum err e = keys_count(export->client, export->order->prefix, &revision, &count, problem);

	if (e || !count || export->order->overwrite)
		return e;
	return problem_say(problem, ERR_DUPLICATE_KEY,
			   "cannot export to %s: it already contains %s%s%s, so nothing "
			   "was written. Choose an empty etcd, or pass --overwrite to replace "
			   "keys with the same name and keep the others",
			   etcd_client_name(export->client), COUNTED(count, "key"),
			   export->order->prefix[0] ? " under " : "", export->order->prefix);
}

static enum err run(struct export *export, char *problem)
{
	enum err e = live_open(export->order->data_dir, &export->live, problem);

	heartbeat_begin(&export->heartbeat);
	if (!e)
		e = etcd_client_new(&export->order->access, &export->client, problem);
	if (!e)
		e = check_empty(export, problem);
	if (!e)
		e = leases_load(&export->leases, export->live, export->client, problem);
	if (!e)
		e = write_all(export, problem);
	if (!e)
		e = compare(export, problem);
	return e ? e
		 : heartbeat_look(&export->heartbeat, export->live, &export->result.written,
				  problem);
}

enum err export_run(const struct export_order *order, struct exported *ret_exported,
		    char problem[STORE_PROBLEM_BYTES])
{
	struct export export = {.order = order};
	enum err e = run(&export, problem);

	if (!e) {
		export.result.revision = live_revision(export.live);
		export.result.leases = export.leases.granted;
		*ret_exported = export.result;
	}
	leases_fini(&export.leases);
	etcd_client_free(export.client);
	live_close(export.live);
	return e;
}
