/* SPDX-License-Identifier: Apache-2.0 */
/* hash.c - Maintenance.Hash and HashKV: they read every row, so a pool thread does it. */
#include "shim/rpc/rpc_internal.h"

#include <assert.h>

struct hash_job {
	struct loop_job job;
	struct call *call;
	bool is_kv;
	int64_t revision; /* that HashKV asked for */
	int64_t head;	  /* the newest when the answer was made */
	struct store_hash result;
	enum err err;
};

static_assert(sizeof(struct hash_job) <= HASH_STATE_BYTES, "room of the call");

static void work(struct loop_job *job) /* pool thread */
{
	struct hash_job *hash = container_of(job, struct hash_job, job);
	struct store *store = rpc_of(hash->call)->config.store;
	struct store_reader *reader = NULL;

	hash->err = store_reader_new(store, &reader);
	if (!hash->err && hash->is_kv) {
		hash->err = store_hash_kv(reader, hash->revision, &hash->result);
		hash->head = store_client_head(store);
	} else if (!hash->err) {
		hash->head = store_client_head(store);
		hash->err = store_hash(reader, &hash->result.hash);
	}
	if (!hash->err && client_wait_is_on(store))
		hash->err = ERR_TIMEOUT;
	store_reader_free(reader);
}

static void reply(const struct hash_job *hash)
{
	Etcdserverpb__ResponseHeader header = rpc_pb_header(rpc_of(hash->call), hash->head);
	Etcdserverpb__HashResponse of_all = ETCDSERVERPB__HASH_RESPONSE__INIT;
	Etcdserverpb__HashKVResponse of_kv = ETCDSERVERPB__HASH_KVRESPONSE__INIT;

	of_all.header = of_kv.header = &header;
	of_all.hash = of_kv.hash = hash->result.hash;
	of_kv.compact_revision = hash->result.compact_revision;
	of_kv.hash_revision = hash->result.hash_revision;
	rpc_reply_packed(hash->call, hash->is_kv ? &of_kv.base : &of_all.base);
}

/* Whatever came of it, also when the call is over. */
static void done(struct loop_job *job)
{
	const struct hash_job *hash = container_of(job, struct hash_job, job);
	struct call *call = hash->call;

	rpc_job_give(rpc_of(call));
	if (hash->err)
		call_fail(call, hash->err);
	else if (!call_is_ended(call))
		reply(hash);
	call_release(call);
}

static void start(struct call *call, bool is_kv, int64_t revision)
{
	struct hash_job *hash = call_state(call);
	enum err e;

	if (!rpc_job_take(rpc_of(call))) {
		call_fail(call, ERR_TOO_MANY_REQUESTS);
		return;
	}
	*hash = (struct hash_job){.job = {.work = work, .done = done},
				  .call = call,
				  .is_kv = is_kv,
				  .revision = revision};
	call_hold(call);
	e = loop_offload(call_loop(call), &hash->job);
	if (e) {
		hash->err = e;
		done(&hash->job);
	}
}

void maintenance_hash(struct call *call, struct bytes message)
{
	if (rpc_take_numbers(call, message, NULL, 0))
		start(call, false, 0);
}

void maintenance_hash_kv(struct call *call, struct bytes message)
{
	uint64_t revision;

	if (rpc_take_numbers(call, message, &revision, 1))
		start(call, true, (int64_t)revision);
}
