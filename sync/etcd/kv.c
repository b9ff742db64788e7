/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/etcd/kv.h"

#include "api/key_value.h"
#include "api/proto/rpc.pb-c.h"
#include "api/reader.h"
#include "shim/base/grow.h"
#include "shim/base/problem.h"
#include "sync/etcd/internal.h"

#include <stdlib.h>

/* --- ranges ----------------------------------------------------------------------------------- */

void etcd_page_fini(struct etcd_page *page)
{
	free(page->result.kvs);
	*page = (struct etcd_page){.capacity = 0};
}

void range_request_init(Etcdserverpb__RangeRequest *request, const struct range_op *op)
{
	etcdserverpb__range_request__init(request);
	request->key = client_binary(op->key);
	request->range_end = client_binary(op->end);
	request->limit = op->limit;
	request->revision = op->revision;
	request->keys_only = op->keys_only;
	request->count_only = op->count_only;
	request->min_mod_revision = op->min_mod_revision;
}

bool range_response_read(struct bytes response, struct etcd_page *page)
{
	struct reader reader = reader_of(response);
	struct range_result *result = &page->result;
	struct field field;

	*result = (struct range_result){.kvs = result->kvs};
	while (reader_next(&reader, &field)) {
		if (field.type == FIELD_BYTES && field.number == 1) {
			client_read_header(field.bytes, &page->cluster, &result->revision);
		} else if (field.type == FIELD_BYTES && field.number == 2) {
			if (result->kv_count < page->capacity &&
			    !key_value_read(field.bytes, &result->kvs[result->kv_count]))
				return false;
			result->kv_count++;
		} else if (field.type == FIELD_VARINT && field.number == 3) {
			result->more = field.value != 0;
		} else if (field.type == FIELD_VARINT && field.number == 4) {
			result->count = (int64_t)field.value;
		}
	}
	return !reader.malformed && result->count >= 0;
}

enum status etcd_range(struct etcd_client *client, const struct range_op *op,
		       struct etcd_page *page, char problem[STORE_PROBLEM_BYTES])
{
	Etcdserverpb__RangeRequest request;
	struct etcd_page counted = {0};
	struct bytes answer;
	enum status status;

	range_request_init(&request, op);
	status = etcd_call(client, "/etcdserverpb.KV/Range", &request.base, &answer, problem);
	page->result = (struct range_result){.kvs = page->result.kvs};
	if (status != STATUS_OK)
		return status;
	if (!range_response_read(answer, &counted) || !counted.result.revision)
		return client_not_understood(client, problem);
	while (page->capacity < counted.result.kv_count)
		if (!grow_on_heap(&page->result.kvs, &page->capacity, 64, sizeof(struct kv)))
			return client_no_memory(problem);
	return range_response_read(answer, page) ? STATUS_OK
						 : client_not_understood(client, problem);
}

/* --- leases ----------------------------------------------------------------------------------- */

enum status etcd_lease_grant(struct etcd_client *client, int64_t id, int64_t ttl_seconds,
			     char problem[STORE_PROBLEM_BYTES])
{
	Etcdserverpb__LeaseGrantRequest request = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
	struct bytes answer;

	request.id = id;
	request.ttl = ttl_seconds;
	return etcd_call(client, "/etcdserverpb.Lease/LeaseGrant", &request.base, &answer, problem);
}

/* A stream of one question and one answer. */
enum status etcd_lease_renew(struct etcd_client *client, int64_t id,
			     char problem[STORE_PROBLEM_BYTES])
{
	Etcdserverpb__LeaseKeepAliveRequest request = ETCDSERVERPB__LEASE_KEEP_ALIVE_REQUEST__INIT;
	Etcdserverpb__LeaseKeepAliveResponse *response;
	struct bytes answer;
	enum status status;
	int64_t ttl;

	request.id = id;
	status = etcd_call(client, "/etcdserverpb.Lease/LeaseKeepAlive", &request.base, &answer,
			   problem);
	if (status != STATUS_OK)
		return status;
	response = etcdserverpb__lease_keep_alive_response__unpack(NULL, answer.size, answer.data);
	if (!response)
		return client_not_understood(client, problem);
	ttl = response->ttl;
	etcdserverpb__lease_keep_alive_response__free_unpacked(response, NULL);
	if (ttl <= 0)
		problem_say(problem, ERR_LEASE_NOT_FOUND, "the lease has expired");
	return ttl > 0 ? STATUS_OK : STATUS_NOT_FOUND;
}

enum status etcd_lease_revoke(struct etcd_client *client, int64_t id,
			      char problem[STORE_PROBLEM_BYTES])
{
	Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
	struct bytes answer;

	request.id = id;
	return etcd_call(client, "/etcdserverpb.Lease/LeaseRevoke", &request.base, &answer,
			 problem);
}

enum status etcd_lease_list(struct etcd_client *client, int64_t **ret_ids, size_t *ret_count,
			    char problem[STORE_PROBLEM_BYTES])
{
	Etcdserverpb__LeaseLeasesRequest request = ETCDSERVERPB__LEASE_LEASES_REQUEST__INIT;
	Etcdserverpb__LeaseLeasesResponse *response;
	struct bytes answer;
	int64_t *ids;
	enum status status = etcd_call(client, "/etcdserverpb.Lease/LeaseLeases", &request.base,
				       &answer, problem);

	if (status != STATUS_OK)
		return status;
	response = etcdserverpb__lease_leases_response__unpack(NULL, answer.size, answer.data);
	if (!response)
		return client_not_understood(client, problem);
	ids = calloc(response->n_leases + 1, sizeof(*ids));
	for (size_t i = 0; ids && i < response->n_leases; i++)
		ids[i] = response->leases[i]->id;
	*ret_ids = ids;
	*ret_count = response->n_leases;
	etcdserverpb__lease_leases_response__free_unpacked(response, NULL);
	return ids ? STATUS_OK : client_no_memory(problem);
}

enum status etcd_lease_ttl(struct etcd_client *client, int64_t id, int64_t *ret_seconds,
			   char problem[STORE_PROBLEM_BYTES])
{
	Etcdserverpb__LeaseTimeToLiveRequest request =
		ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
	Etcdserverpb__LeaseTimeToLiveResponse *response;
	struct bytes answer;
	enum status status;

	request.id = id;
	status = etcd_call(client, "/etcdserverpb.Lease/LeaseTimeToLive", &request.base, &answer,
			   problem);
	if (status != STATUS_OK)
		return status;
	response =
		etcdserverpb__lease_time_to_live_response__unpack(NULL, answer.size, answer.data);
	if (!response)
		return client_not_understood(client, problem);
	*ret_seconds = response->ttl < 0 ? 0 : response->grantedttl;
	etcdserverpb__lease_time_to_live_response__free_unpacked(response, NULL);
	return STATUS_OK;
}
