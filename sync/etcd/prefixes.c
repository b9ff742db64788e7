/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/prefixes.h"

#include "api/proto/rpc.pb-c.h"
#include "api/reader.h"
#include "sync/etcd/internal.h"

#include <assert.h>

#define SUCCEEDED_FIELD 2 /* of a TxnResponse */

struct range_deletion {
	Etcdserverpb__RequestOp op;
	Etcdserverpb__DeleteRangeRequest range;
	uint8_t end[PREFIX_BYTES_MAX];
};

static Etcdserverpb__RequestOp *delete_prefix(struct range_deletion *room, struct bytes prefix)
{
	assert(prefix.size && prefix.size <= sizeof(room->end) &&
	       prefix.data[prefix.size - 1] == '/');
	memcpy(room->end, prefix.data, prefix.size);
	room->end[prefix.size - 1]++;
	etcdserverpb__request_op__init(&room->op);
	etcdserverpb__delete_range_request__init(&room->range);
	room->range.key = client_binary(prefix);
	room->range.range_end = client_binary(bytes_of(room->end, prefix.size));
	room->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
	room->op.request_delete_range = &room->range;
	return &room->op;
}

static bool has_succeeded(struct bytes answer)
{
	struct reader reader = reader_of(answer);
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == SUCCEEDED_FIELD)
			return field.value != 0;
	return false;
}

enum status etcd_delete_prefixes(struct etcd_client *client, const struct prefix_deletion *deletion,
				 bool *ret_done, char problem[STORE_PROBLEM_BYTES])
{
	Etcdserverpb__TxnRequest request = ETCDSERVERPB__TXN_REQUEST__INIT;
	Etcdserverpb__Compare compare = ETCDSERVERPB__COMPARE__INIT, *compares = &compare;
	Etcdserverpb__RequestOp *ops[PREFIXES_MAX];
	struct range_deletion rooms[PREFIXES_MAX];
	struct bytes answer;
	enum status status;

	compare.key = client_binary(deletion->guard);
	compare.result = ETCDSERVERPB__COMPARE__COMPARE_RESULT__EQUAL;
	compare.target = ETCDSERVERPB__COMPARE__COMPARE_TARGET__MOD;
	compare.target_union_case = ETCDSERVERPB__COMPARE__TARGET_UNION_MOD_REVISION;
	compare.mod_revision = deletion->guard_revision;
	request.compare = &compares;
	request.n_compare = 1;
	request.success = ops;
	for (size_t i = 0; i < PREFIXES_MAX && deletion->prefixes[i]; i++)
		ops[request.n_success++] =
			delete_prefix(&rooms[i], bytes_of_string(deletion->prefixes[i]));
	status = etcd_call(client, "/etcdserverpb.KV/Txn", &request.base, &answer, problem);
	*ret_done = status == STATUS_OK && has_succeeded(answer);
	return status;
}
