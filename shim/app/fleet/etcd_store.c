/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/fleet/etcd_store.h"

#include "api/key_value.h"
#include "api/proto/rpc.pb-c.h"
#include "api/reader.h"
#include "shim/base/grow.h"
#include "sync/etcd/refusal.h"
#include "sync/fleet/layout.h"

#include <stdio.h>
#include <stdlib.h>

enum { TXN_HEADER = 1, TXN_RESPONSES = 3, HEADER_REVISION = 3, RESPONSE_RANGE = 1 };
enum { RANGE_KVS = 2, RANGE_MORE = 3 };

/* --- reading ---------------------------------------------------------------------------------- */

static struct field find_field(struct bytes message, uint32_t number)
{
	struct reader reader = reader_of(message);
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == number)
			return field;
	return (struct field){0};
}

static bool parse_range(struct bytes response, struct arena *arena, struct range_result *result)
{
	struct reader reader = reader_of(find_field(response, RESPONSE_RANGE).bytes);
	size_t capacity = 0;
	struct field field;

	while (reader_next(&reader, &field)) {
		if (field.number == RANGE_MORE && field.type == FIELD_VARINT)
			result->more = field.value != 0;
		if (field.number != RANGE_KVS || field.type != FIELD_BYTES)
			continue;
		if (result->kv_count == capacity &&
		    !grow_in_arena(arena, &result->kvs, &capacity, 1, sizeof(*result->kvs)))
			return false;
		result->kvs[result->kv_count] = (struct kv){0};
		if (!key_value_read(field.bytes, &result->kvs[result->kv_count++]))
			return false;
	}
	return !reader.malformed;
}

static bool parse_answer(struct bytes answer, size_t count, struct arena *arena,
			 struct range_result *results)
{
	int64_t revision =
		(int64_t)find_field(find_field(answer, TXN_HEADER).bytes, HEADER_REVISION).value;
	struct reader reader = reader_of(answer);
	struct field field;
	size_t done = 0;

	while (done < count && reader_next(&reader, &field)) {
		if (field.number != TXN_RESPONSES || field.type != FIELD_BYTES)
			continue;
		results[done] = (struct range_result){.revision = revision};
		if (!parse_range(field.bytes, arena, &results[done++]))
			return false;
	}
	return done == count && revision;
}

static ProtobufCBinaryData binary_of(struct bytes bytes)
{
	return (ProtobufCBinaryData){bytes.size, (uint8_t *)bytes.data};
}

static bool read_ranges(void *context, const struct range_op *ranges, size_t count,
			struct arena *arena, struct range_result *ret_results)
{
	Etcdserverpb__RequestOp ops[FLEET_READ_RANGES_MAX], *list[FLEET_READ_RANGES_MAX];
	Etcdserverpb__RangeRequest requests[FLEET_READ_RANGES_MAX];
	Etcdserverpb__TxnRequest txn = ETCDSERVERPB__TXN_REQUEST__INIT;
	char problem[STORE_PROBLEM_BYTES] = "the answer is malformed, or too large";
	struct etcd_store *store = context;
	struct bytes answer;
	enum status status;

	for (size_t i = 0; i < count; i++) {
		etcdserverpb__range_request__init(&requests[i]);
		requests[i].key = binary_of(ranges[i].key);
		requests[i].range_end = binary_of(ranges[i].end);
		requests[i].limit = ranges[i].limit;
		requests[i].revision = ranges[i].revision;
		requests[i].keys_only = ranges[i].keys_only;
		etcdserverpb__request_op__init(&ops[i]);
		ops[i].request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
		ops[i].request_range = &requests[i];
		list[i] = &ops[i];
	}
	txn.success = list;
	txn.n_success = count;
	status = etcd_call(store->client, "/etcdserverpb.KV/Txn", &txn.base, &answer, problem);
	if (status == STATUS_OK)
		store->was_too_large =
			answer.size > FLEET_READ_BYTES_MAX || !arena_copy(arena, answer, &answer);
	else
		store->was_too_large = status == STATUS_RESOURCE_EXHAUSTED &&
				       etcd_refusal_of(status, problem) != ETCD_OVERLOADED;
	if (status == STATUS_OK && !store->was_too_large &&
	    parse_answer(answer, count, arena, ret_results))
		return true;
	memcpy(store->problem, problem, sizeof(problem));
	return false;
}

static bool was_too_large(void *context)
{
	return ((const struct etcd_store *)context)->was_too_large;
}

/* --- writing ---------------------------------------------------------------------------------- */

struct commit_round {
	struct etcd_store *store;
	struct fleet_commit *commits;
	char problem[STORE_PROBLEM_BYTES];
};

static void take_answer(void *context, size_t index, enum status status,
			const struct etcd_txn_answer *answer)
{
	struct commit_round *round = context;
	struct fleet_commit *commit = &round->commits[index];

	commit->result = status != STATUS_OK ? FLEET_FAILED
			 : answer->is_done   ? FLEET_COMMITTED
					     : FLEET_CONFLICT;
	commit->revision = answer->revision;
	if (status != STATUS_OK)
		memcpy(round->store->problem, round->problem, sizeof(round->problem));
}

/* All transactions are sent at once, so that the store commits them together. */
static void commit_all(void *context, struct fleet_commit *commits, size_t count)
{
	struct commit_round round = {context, commits, "the store did not answer"};
	struct etcd_txn *txns = calloc(count, sizeof(*txns));

	for (size_t i = 0; i < count; i++) {
		commits[i].result = FLEET_FAILED;
		if (txns)
			txns[i] = commits[i].txn;
	}
	if (txns)
		etcd_txns(round.store->client, txns, count,
			  (struct etcd_txns_handler){take_answer, &round}, round.problem);
	else
		snprintf(round.store->problem, STORE_PROBLEM_BYTES, "out of memory");
	free(txns);
}

void etcd_store_init(struct etcd_store *store, struct etcd_client *client)
{
	*store = (struct etcd_store){
		.store = {.context = store,
			  .clock = &clock_system,
			  .read = read_ranges,
			  .was_too_large = was_too_large,
			  .commit = commit_all},
		.client = client,
	};
}
