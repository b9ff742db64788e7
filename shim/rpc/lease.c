/* SPDX-License-Identifier: Apache-2.0 */
/* lease.c - the service etcdserverpb.Lease. */
#include "shim/rpc/rpc_internal.h"

#include <assert.h>

/* Answers of this service begin with header, ID and TTL; not all have all. */
struct lease_answer {
	int64_t revision;
	int64_t id;
	int64_t ttl_seconds;
	int64_t granted_seconds; /* field 4 of LeaseTimeToLiveResponse */
};

enum lease_field { LEASE_HEADER = 1, LEASE_ID, LEASE_TTL, LEASE_GRANTED_TTL, LEASE_KEYS };
enum leases_field { LEASES_HEADER = 1, LEASES_LEASES };

/* Writes into a new buffer with `more` bytes of room behind. */
static enum err encode_answer(struct call *call, const struct lease_answer *answer, size_t more,
			      struct buffer *ret_out)
{
	struct wire_header header = rpc_header(rpc_of(call), answer->revision);
	struct buffer out = BUFFER_INIT(ANSWER_BYTES_MAX);
	size_t size = wire_header_size(&header);
	uint8_t *to;

	if (!buffer_reserve(
		    &out, pb_message_size(LEASE_HEADER, size) + pb_int_size(LEASE_ID, answer->id) +
				  pb_int_size(LEASE_TTL, answer->ttl_seconds) +
				  pb_int_size(LEASE_GRANTED_TTL, answer->granted_seconds) + more))
		return fault(ERR_NOMEM, "a lease's answer and %zu bytes", more);
	to = pb_put_message(buffer_end(&out), LEASE_HEADER, size);
	to = wire_put_header(to, &header);
	to = pb_put_int(to, LEASE_ID, answer->id);
	to = pb_put_int(to, LEASE_TTL, answer->ttl_seconds);
	to = pb_put_int(to, LEASE_GRANTED_TTL, answer->granted_seconds);
	out.size = (size_t)(to - buffer_end(&out));
	*ret_out = out;
	return ERR_OK;
}

/* --- LeaseGrant, LeaseRevoke --- */

static void grant_reply(struct call *call, const struct op *op)
{
	struct lease_answer answer = {
		.revision = op->revision,
		.id = op->out.lease.id,
		.ttl_seconds = op->out.lease.ttl_seconds,
	};
	struct buffer out;
	enum err e = encode_answer(call, &answer, 0, &out);

	if (e)
		call_fail(call, e);
	else
		call_reply(call, &out);
}

void lease_grant(struct call *call, struct bytes message)
{
	struct rpc_server *server = rpc_of(call);
	struct op *op = rpc_op(call, OP_LEASE_GRANT);
	uint64_t numbers[2];
	enum err e;

	if (!rpc_take_numbers(call, message, numbers, 2))
		return;
	op->in.lease_grant.ttl_seconds = (int64_t)numbers[0];
	op->in.lease_grant.id = (int64_t)numbers[1];
	e = store_quota_check(server->config.store, COST_LEASE_BYTES);
	if (!e)
		e = principal_check(call, NEEDS_USER);
	if (!e)
		e = rpc_check_entry(call, message);
	if (e)
		call_fail(call, e);
	else
		rpc_submit(call, grant_reply);
}

void lease_revoke(struct call *call, struct bytes message)
{
	struct op *op = rpc_op(call, OP_LEASE_REVOKE);
	uint64_t id;
	enum err e;

	if (!rpc_take_numbers(call, message, &id, 1))
		return;
	op->in.lease_revoke.id = (int64_t)id;
	e = rpc_check_entry(call, message);
	if (e)
		call_fail(call, e);
	else
		rpc_submit(call, rpc_reply_revision);
}

/* --- LeaseKeepAlive: one answer for each request, in order --- */

struct keep_alive {
	struct rpc_write write; /* first: the state of a write's call begins with it */
	int64_t id;
	int64_t revision;
};

static_assert(sizeof(struct keep_alive) <= KEEP_ALIVE_STATE_BYTES, "room of the call");

static void renew(struct call *call);

static void renew_again(struct call *call, const struct op *op)
{
	(void)op;
	call_set_busy(call, false);
	renew(call);
}

/* As in etcd a renewal that comes too late is answered when the lease and its keys are gone: its
 * client may register again at once.  The renewal of a deferred lease waits for its commit. */
static void renew_after_writer(struct call *call)
{
	const struct keep_alive *state = call_state(call);

	rpc_op(call, OP_LEASE_EXPIRE)->in.lease_revoke.id = state->id;
	call_set_busy(call, true);
	rpc_submit(call, renew_again);
}

static void renew(struct call *call)
{
	const struct keep_alive *state = call_state(call);
	struct lease_answer answer = {.revision = state->revision, .id = state->id};
	struct buffer out;
	enum err e = principal_may_leases(call, MAY_WRITE, &answer.id, 1);

	if (!e)
		e = store_lease_renew(rpc_of(call)->config.store, answer.id, &answer.ttl_seconds);
	if (e == ERR_AGAIN) {
		renew_after_writer(call);
		return;
	}
	if (e == ERR_LEASE_NOT_FOUND)
		e = ERR_OK; /* a TTL of 0 says so */
	if (!e)
		e = encode_answer(call, &answer, 0, &out);
	if (e)
		call_fail(call, e);
	else
		call_send(call, &out);
}

void lease_keep_alive(struct call *call, struct bytes message)
{
	struct keep_alive *state = call_state(call);
	uint64_t id;

	if (!rpc_take_numbers(call, message, &id, 1))
		return;
	state->id = (int64_t)id;
	/* The revision from before the renewal: a client that sees it knows the lease lived then.
	 */
	state->revision = store_client_head(rpc_of(call)->config.store);
	renew(call);
}

void lease_keep_alive_half_close(struct call *call)
{
	call_finish(call, STATUS_OK, NULL);
}

/* --- LeaseTimeToLive, LeaseLeases --- */

static size_t keys_size(const struct lease_info *info)
{
	size_t size = 0;

	for (size_t i = 0; i < info->key_count; i++)
		size += pb_message_size(LEASE_KEYS, info->keys[i].size);
	return size;
}

static void put_keys(const struct lease_info *info, struct buffer *out)
{
	uint8_t *to = buffer_end(out);

	for (size_t i = 0; i < info->key_count; i++) {
		to = pb_put_message(to, LEASE_KEYS, info->keys[i].size);
		to = pb_put_raw(to, info->keys[i]);
	}
	out->size += (size_t)(to - buffer_end(out));
}

void lease_time_to_live(struct call *call, struct bytes message)
{
	struct store *store = rpc_of(call)->config.store;
	struct lease_info info = {0};
	struct lease_answer answer;
	struct buffer out;
	uint64_t numbers[2];
	int64_t id;
	enum err e;

	if (!rpc_take_numbers(call, message, numbers, 2))
		return;
	id = (int64_t)numbers[0];
	e = numbers[1] ? principal_may_leases(call, MAY_READ, &id, 1) : ERR_OK;
	if (!e)
		e = store_lease_info(store, id, numbers[1], call_arena(call), &info);
	if (client_wait_is_on(store)) { /* it has just begun, and leases have no history */
		rpc_serve_again(call);
		return;
	}
	if (e == ERR_LEASE_NOT_FOUND) {
		info = (struct lease_info){.remaining_seconds = -1};
		e = ERR_OK;
	}
	answer = (struct lease_answer){
		.revision = store_client_head(store),
		.id = id,
		.ttl_seconds = info.remaining_seconds,
		.granted_seconds = info.granted_seconds,
	};
	if (!e)
		e = encode_answer(call, &answer, keys_size(&info), &out);
	if (e) {
		call_fail(call, e);
		return;
	}
	put_keys(&info, &out);
	call_reply(call, &out);
}

void lease_leases(struct call *call, struct bytes message)
{
	struct store *store = rpc_of(call)->config.store;
	struct lease_answer answer = {.revision = store_client_head(store)};
	struct buffer out;
	int64_t *ids = NULL;
	size_t count = 0, size = 0;
	uint8_t *to;
	enum err e;

	if (!rpc_take_numbers(call, message, NULL, 0))
		return;
	e = store_lease_list(store, call_arena(call), &ids, &count);
	if (!e)
		e = principal_may_leases(call, MAY_READ, ids, count);
	for (size_t i = 0; !e && i < count; i++)
		size += pb_message_size(LEASES_LEASES, pb_int_size(1, ids[i]));
	if (!e)
		e = encode_answer(call, &answer, size, &out);
	if (e) {
		call_fail(call, e);
		return;
	}
	to = buffer_end(&out);
	for (size_t i = 0; i < count; i++) {
		to = pb_put_message(to, LEASES_LEASES, pb_int_size(1, ids[i]));
		to = pb_put_int(to, 1, ids[i]);
	}
	out.size += (size_t)(to - buffer_end(&out));
	call_reply(call, &out);
}
