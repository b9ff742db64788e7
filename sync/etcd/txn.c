/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/txn.h"

#include "api/proto/rpc.pb-c.h"
#include "api/reader.h"
#include "shim/base/arena.h"
#include "sync/etcd/account.h"
#include "sync/etcd/internal.h"

#include <assert.h>
#include <stdlib.h>

#define TXN "/etcdserverpb.KV/Txn"
/* For the request's structure, without keys and values. */
#define ARENA_BYTES_MAX (16 * 1024 * 1024)

/* --- the request ------------------------------------------------------------------------------ */

/* An operation, with storage for its request. */
struct txn_operation {
	Etcdserverpb__RequestOp op;
	union {
		Etcdserverpb__PutRequest put;
		Etcdserverpb__DeleteRangeRequest delete_range;
		Etcdserverpb__RangeRequest range;
	};
};

static Etcdserverpb__Compare *compare_of(Etcdserverpb__Compare *compare,
					 const struct etcd_condition *condition)
{
	etcdserverpb__compare__init(compare);
	compare->key = client_binary(condition->key);
	compare->result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL;
	if (condition->has_value) {
		compare->target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE;
		compare->target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_VALUE;
		compare->value = client_binary(condition->value);
	} else {
		compare->target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD;
		compare->target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
		compare->mod_revision = condition->mod_revision;
	}
	return compare;
}

static Etcdserverpb__RequestOp *put_of(struct txn_operation *room, const struct kv *kv)
{
	etcdserverpb__request_op__init(&room->op);
	etcdserverpb__put_request__init(&room->put);
	room->put.key = client_binary(kv->key);
	room->put.value = client_binary(kv->value);
	room->put.ignore_lease = kv->lease == ETCD_SAME_LEASE;
	room->put.lease = room->put.ignore_lease ? 0 : kv->lease;
	room->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
	room->op.request_put = &room->put;
	return &room->op;
}

static Etcdserverpb__RequestOp *delete_of(struct txn_operation *room, struct bytes key,
					  const struct bytes *end)
{
	etcdserverpb__request_op__init(&room->op);
	etcdserverpb__delete_range_request__init(&room->delete_range);
	room->delete_range.key = client_binary(key);
	if (end)
		room->delete_range.range_end = client_binary(*end);
	room->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	room->op.request_delete_range = &room->delete_range;
	return &room->op;
}

static Etcdserverpb__RequestOp *range_of(struct txn_operation *room, const struct range_op *range)
{
	etcdserverpb__request_op__init(&room->op);
	range_request_init(&room->range, range);
	room->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
	room->op.request_range = &room->range;
	return &room->op;
}

static bool request_make(struct arena *arena, const struct etcd_txn *txn, const struct bytes *ends,
			 bool wants_found, Etcdserverpb__TxnRequest *request)
{
	size_t conditions = txn->condition_count;
	size_t writes = txn->put_count + txn->delete_count;
	Etcdserverpb__Compare *compares = arena_calloc(arena, conditions + 1, sizeof(*compares));
	struct txn_operation *room = arena_calloc(arena, conditions + writes + 1, sizeof(*room));

	request->compare = arena_calloc(arena, conditions + 1, sizeof(*request->compare));
	request->failure = arena_calloc(arena, conditions + 1, sizeof(*request->failure));
	request->success = arena_calloc(arena, writes + 1, sizeof(*request->success));
	if (!compares || !room || !request->compare || !request->success || !request->failure)
		return false;
	for (size_t i = 0; i < conditions; i++)
		request->compare[request->n_compare++] =
			compare_of(&compares[i], &txn->conditions[i]);
	for (size_t i = 0; wants_found && i < conditions; i++)
		request->failure[request->n_failure++] =
			range_of(room++, &(struct range_op){.key = txn->conditions[i].key});
	for (size_t i = 0; i < txn->put_count; i++)
		request->success[request->n_success++] = put_of(room++, &txn->puts[i]);
	for (size_t i = 0; i < txn->delete_count; i++)
		request->success[request->n_success++] =
			delete_of(room++, txn->deletes[i], ends ? &ends[i] : NULL);
	return true;
}

/* --- the response ----------------------------------------------------------------------------- */

enum { TXN_HEADER = 1, TXN_SUCCEEDED = 2, TXN_RESPONSES = 3, RESPONSE_RANGE = 1 };

/* Finds the next response in a TxnResponse.  Returns false unless that is a RangeResponse. */
static bool next_range(struct reader *txn, struct bytes *ret_response)
{
	struct reader response;
	struct field field;

	do {
		if (!reader_next(txn, &field))
			return false;
	} while (field.number != TXN_RESPONSES || field.type != FIELD_BYTES);
	response = reader_of(field.bytes);
	if (!reader_next(&response, &field) || field.number != RESPONSE_RANGE ||
	    field.type != FIELD_BYTES)
		return false;
	*ret_response = field.bytes;
	return true;
}

static bool answer_read(struct bytes message, size_t found_count, struct etcd_txn_answer *answer)
{
	struct reader reader = reader_of(message), ranges = reader;
	struct bytes response;
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == TXN_HEADER && field.type == FIELD_BYTES)
			client_read_header(field.bytes, &answer->cluster, &answer->revision);
		else if (field.number == TXN_SUCCEEDED && field.type == FIELD_VARINT)
			answer->is_done = field.value != 0;
	for (size_t i = 0; !answer->is_done && i < found_count; i++) {
		struct etcd_page page = {.result.kvs = &answer->found[i], .capacity = 1};

		answer->found[i] = (struct kv){0};
		if (!next_range(&ranges, &response) || !range_response_read(response, &page))
			return false;
	}
	return !reader.malformed && answer->revision;
}

/* Returns NULL if memory runs out. */
static grpc_byte_buffer *pack(const struct etcd_txn *txn, const struct bytes *ends,
			      bool wants_found, char *problem)
{
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	grpc_byte_buffer *packed = NULL;
	struct arena arena;

	arena_init(&arena, ARENA_BYTES_MAX);
	if (request_make(&arena, txn, ends, wants_found, &request))
		packed = client_pack(&request.base);
	else
		client_no_memory(problem);
	arena_fini(&arena);
	return packed;
}

/* Sends and frees the result of pack(). */
static enum status run(struct etcd_client *client, grpc_byte_buffer *request, size_t found_count,
		       struct etcd_txn_answer *answer, char *problem)
{
	enum status status;

	if (!request)
		return STATUS_RESOURCE_EXHAUSTED;
	status = client_ask(client, TXN, request, problem);
	grpc_byte_buffer_destroy(request);
	if (status == STATUS_OK && !answer_read(client_answer(client), found_count, answer))
		return client_not_understood(client, problem);
	return status;
}

enum status etcd_txn(struct etcd_client *client, const struct etcd_txn *txn, struct kv *found,
		     struct etcd_txn_answer *ret_answer, char problem[STORE_PROBLEM_BYTES])
{
	*ret_answer = (struct etcd_txn_answer){.found = found};
	return run(client, pack(txn, NULL, found, problem), found ? txn->condition_count : 0,
		   ret_answer, problem);
}

enum status etcd_txn_delete_ranges(struct etcd_client *client, const struct etcd_txn *txn,
				   const struct bytes *ends, struct etcd_txn_answer *ret_answer,
				   char problem[STORE_PROBLEM_BYTES])
{
	*ret_answer = (struct etcd_txn_answer){0};
	return run(client, pack(txn, ends, false, problem), 0, ret_answer, problem);
}

/* --- transactions that only read -------------------------------------------------------------- */

enum status etcd_txn_ranges(struct etcd_client *client, const struct range_op *ranges, size_t count,
			    struct bytes *ret_answer, char problem[STORE_PROBLEM_BYTES])
{
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__RequestOp *ops[ETCD_TXN_RANGES_MAX];
	struct txn_operation rooms[ETCD_TXN_RANGES_MAX];

	assert(count <= ETCD_TXN_RANGES_MAX);
	for (size_t i = 0; i < count; i++)
		ops[i] = range_of(&rooms[i], &ranges[i]);
	request.success = ops;
	request.n_success = count;
	return etcd_call(client, TXN, &request.base, ret_answer, problem);
}

bool etcd_txn_results(struct bytes answer, size_t count, struct arena *arena,
		      struct range_result *results)
{
	struct reader reader = reader_of(answer);
	struct etcd_txn_answer txn = {0};

	if (!answer_read(answer, 0, &txn))
		return false;
	for (size_t i = 0; i < count; i++) {
		struct etcd_page page = {0};
		struct bytes response;

		if (!next_range(&reader, &response) || !range_response_read(response, &page))
			return false;
		page.capacity = page.result.kv_count;
		if (page.capacity) {
			page.result.kvs = arena_calloc(arena, page.capacity, sizeof(struct kv));
			if (!page.result.kvs || !range_response_read(response, &page))
				return false;
		}
		results[i] = page.result;
		results[i].revision = txn.revision;
	}
	return true;
}

/* --- concurrent transactions ------------------------------------------------------------------ */

static enum status end(struct etcd_client *client, struct client_call *call,
		       const struct etcd_txn *txn, struct etcd_txn_answer *answer, char *problem)
{
	enum status status = client_end(client, call, problem);

	if (account_needs_login(client, status, problem))
		status = STATUS_UNAVAILABLE; /* the retry gets a new token */
	if (status == STATUS_OK && answer->found &&
	    !answer_read(client_answer(client), txn->condition_count, answer))
		status = client_not_understood(client, problem);
	return status;
}

static size_t begin_all(struct etcd_client *client, const struct etcd_txn *txns, size_t count,
			struct client_call *calls, char *problem)
{
	for (size_t i = 0; i < count; i++) {
		grpc_byte_buffer *request = pack(&txns[i], NULL, true, problem);

		if (!request)
			return i;
		client_begin(client, TXN, request, &calls[i]);
		grpc_byte_buffer_destroy(request);
	}
	return count;
}

void etcd_txns(struct etcd_client *client, const struct etcd_txn *txns, size_t count,
	       struct etcd_txns_handler handler, char problem[STORE_PROBLEM_BYTES])
{
	struct client_call *calls = calloc(count + 1, sizeof(*calls));
	size_t begun = 0, room = 1;
	bool is_unreachable = false;
	struct kv *found;

	if (calls && (client->token || account_log_in(client, problem) == STATUS_OK))
		begun = begin_all(client, txns, count, calls, problem);
	for (size_t i = 0; i < count; i++)
		room = txns[i].condition_count > room ? txns[i].condition_count : room;
	found = calloc(room, sizeof(*found));
	for (size_t i = 0; i < count; i++) {
		struct etcd_txn_answer answer = {.found = found};
		/* Also for a transaction that was not sent. */
		enum status status = STATUS_UNAVAILABLE;

		if (i < begun)
			status = end(client, &calls[i], &txns[i], &answer, problem);
		is_unreachable |= client_is_transient(status);
		handler.on_answer(handler.context, i, found ? status : STATUS_UNAVAILABLE, &answer);
	}
	free(found);
	free(calls);
	if (is_unreachable)
		client_next_endpoint(client);
}
