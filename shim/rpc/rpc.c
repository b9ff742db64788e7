/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/rpc_internal.h"

#include "shim/base/limits.h"
#include "shim/rpc/audit_client.h"
#include "shim/rpc/loopback_client.h"
#include "shim/rpc/wait_queue_key.h"
#include "shim/rpc/watch.h"
#include "shim/store/write/prev_kv_preload.h"

#include <assert.h>
#include <stdio.h>

/* --- answers --- */

struct wire_header rpc_header(const struct rpc_server *server, int64_t revision)
{
	return (struct wire_header){
		.cluster_id = server->identity.cluster_id,
		.member_id = server->identity.member_id,
		.revision = revision,
		.raft_term = rpc_term(server),
	};
}

Etcdserverpb__ResponseHeader rpc_pb_header(const struct rpc_server *server, int64_t revision)
{
	Etcdserverpb__ResponseHeader header = ETCDSERVERPB__RESPONSE_HEADER__INIT;

	header.cluster_id = server->identity.cluster_id;
	header.member_id = server->identity.member_id;
	header.revision = revision;
	header.raft_term = rpc_term(server);
	return header;
}

void rpc_fail_decode(struct call *call, const struct codec *codec, enum err e)
{
	/* grpc-go has one text for the request of a unary method and another for what it receives
	 * on a stream. */
	const char *what = call_method(call)->kind == METHOD_UNARY
				   ? "grpc: error unmarshalling request"
				   : "grpc: failed to unmarshal the received message";
	char text[256];

	if (e != ERR_MALFORMED) {
		call_fail(call, e);
		return;
	}
	snprintf(text, sizeof(text), "%s: %s", what, codec->problem);
	call_finish(call, STATUS_INTERNAL, text);
}

/* The request may be a write that is committed, so the error must not look like a refusal. */
static void fail_response(struct call *call, size_t size)
{
	(void)fault(ERR_NOMEM, "a response of %zu bytes", size);
	call_fail(call, ERR_TIMEOUT);
}

void rpc_reply_packed(struct call *call, const ProtobufCMessage *message)
{
	struct buffer out = BUFFER_INIT(ANSWER_BYTES_MAX);
	size_t size = protobuf_c_message_get_packed_size(message);

	if (!buffer_reserve(&out, size)) {
		fail_response(call, size);
		return;
	}
	out.size = protobuf_c_message_pack(message, buffer_end(&out));
	assert(out.size == size);
	call_reply(call, &out);
}

void rpc_reply_header(struct call *call, int64_t revision)
{
	struct wire_header header = rpc_header(rpc_of(call), revision);
	struct buffer out = BUFFER_INIT(ANSWER_BYTES_MAX);
	size_t size = wire_header_size(&header);
	uint8_t *to;

	if (!buffer_reserve(&out, pb_message_size(1, size))) {
		fail_response(call, size);
		return;
	}
	to = pb_put_message(buffer_end(&out), 1, size);
	to = wire_put_header(to, &header);
	out.size = (size_t)(to - buffer_end(&out));
	call_reply(call, &out);
}

bool rpc_take_numbers(struct call *call, struct bytes message, uint64_t *ret_numbers, size_t count)
{
	struct codec codec = CODEC_INIT(call_arena(call));
	enum err e = codec_numbers(&codec, message, ret_numbers, count);

	if (e)
		rpc_fail_decode(call, &codec, e);
	return !e;
}

void *rpc_take_request(struct call *call, const ProtobufCMessageDescriptor *type,
		       struct bytes message)
{
	struct codec codec = CODEC_INIT(call_arena(call));
	ProtobufCMessage *request;
	enum err e = codec_unpack(&codec, type, message, &request);

	if (e)
		rpc_fail_decode(call, &codec, e);
	return e ? NULL : request;
}

/* How much longer etcd's envelope is that says who asks. */
static size_t asker_size(const struct asker *asker)
{
	struct bytes name = bytes_of_string(asker->name);

	return pb_bytes_size(2, name) + pb_uint_size(3, asker->revision);
}

static enum err check_request_size(struct call *call, struct bytes message,
				   const struct asker *asker)
{
	const struct rpc_server *server = rpc_of(call);
	uint64_t asked_id = server->identity.member_id; /* of the member that the client asked */

	if (call_is_relayed(call) && !loopback_is_own(call) && server->config.lead.other) {
		const struct lead_member *other =
			server->config.lead.other(server->config.lead.context);

		asked_id = other ? other->id : asked_id;
	}
	return check_size(message.size + asker_size(asker), asked_id,
			  server->config.request_bytes_max);
}

enum err rpc_know_asker(struct call *call)
{
	struct rpc_write *write = call_state(call);

	if (loopback_is_from_server(call)) {
		write->asker = (struct asker){.name = ""};
		write->op.asker = NULL; /* The store checks no permissions of the server itself. */
		return ERR_OK;
	}
	return principal_of(call, call_arena(call), &write->asker);
}

enum err rpc_check_entry(struct call *call, struct bytes message)
{
	const struct rpc_write *write = call_state(call);
	enum err e = rpc_know_asker(call);

	return e ? e : check_request_size(call, message, &write->asker);
}

/* --- a write to the store and back --- */

/* No longer waited for. */
static void write_remove(struct rpc_server *server, struct rpc_write *write)
{
	list_remove(&write->node);
	if (list_is_empty(&server->writes))
		loop_timer_stop(&server->patience);
}

static void write_back(struct call *call) /* loop */
{
	struct rpc_server *server = rpc_of(call);
	struct rpc_write *write = call_state(call);

	enum err e = write->op.err;

	write_remove(server, write);
	if (server->is_hanging) {
		server->is_hanging = false;
		rpc_lead_changed(server);
	}
	audit_client_applied(call, e);
	if (write->writer && !e)
		server->config.on_written(write->writer, &write->op);
	if (!call_is_ended(call) && e != ERR_NOT_LEADER) {
		if (e)
			call_fail(call, e);
		else
			write->reply(call, &write->op);
	}
	arena_fini(&write->results);
	if (!call_is_ended(call) && e == ERR_NOT_LEADER)
		rpc_serve_again(call);
	call_release(call);
}

static void write_done(struct op *op) /* writer: hand back, nothing else */
{
	struct rpc_write *write = container_of(op, struct rpc_write, op);
	struct rpc_server *server = rpc_of(write->call);

	server->done_loop = call_loop(write->call);
	call_post_later(write->call, write_back, &server->done);
}

/* Results are there until their calls have answers.  A writer that is faster than the loop would
 * heap them up, one more with each commit.  Where the loop has no thread, nobody could take them
 * meanwhile. */
static void wait_for_loop(const struct rpc_server *server)
{
	const struct timespec pause = {0, NS_PER_MS};

	while (meter_bytes(&server->results) > WRITER_RESULTS_BYTES_MAX &&
	       !loop_is_current(server->done_loop))
		nanosleep(&pause, NULL);
}

void rpc_server_answered(struct rpc_server *server) /* writer */
{
	rpc_route_head_moved(server);
	if (!server->done.first)
		return;
	loop_post_chain(server->done_loop, &server->done);
	wait_for_loop(server);
}

/* The compaction is done, and what is waited for is the end of its sweep, however long. */
static bool is_sweeping(const struct rpc_server *server, const struct op *op)
{
	return op->kind == OP_COMPACT && op->in.compact.physical &&
	       store_compacted(server->config.store) >= op->in.compact.revision;
}

/* A defragmentation is no hang, and reads go on beside it. */
static bool is_defragmenting(const struct rpc_server *server)
{
	struct store_stats stats;

	store_stats(server->config.store, &stats);
	return stats.defragment_ns;
}

/* As etcd, whose clients then cannot tell whether the write was done, and compare.  The writer has
 * the op: nothing of it is touched. */
static void on_patience_over(struct loop_timer *timer)
{
	struct rpc_server *server = container_of(timer, struct rpc_server, patience);
	int64_t timeout_ns = server->config.request_timeout_ms * NS_PER_MS;
	int64_t now_ns = clock_now_ns(&clock_system);

	while (!list_is_empty(&server->writes)) {
		struct rpc_write *first = container_of(server->writes.next, struct rpc_write, node);
		int64_t left_ns = first->given_ns + timeout_ns - now_ns;

		if (left_ns > 0) {
			loop_timer_start(call_loop(first->call), timer,
					 (uint64_t)(left_ns / NS_PER_MS) + 1, 0);
			return;
		}
		list_remove(&first->node);
		if (is_sweeping(server, &first->op))
			continue;
		call_fail(first->call, ERR_TIMEOUT);
		server->is_hanging = !is_defragmenting(server);
	}
}

static void write_wait(struct rpc_server *server, struct rpc_write *write)
{
	write->given_ns = server->submit_ns;
	list_init(&write->node);
	if (write->op.kind == OP_DEFRAGMENT) /* takes what it takes */
		return;
	list_append(&server->writes, &write->node);
	if (!server->patience.loop)
		loop_timer_start(call_loop(write->call), &server->patience,
				 (uint64_t)server->config.request_timeout_ms, 0);
}

struct op *rpc_op(struct call *call, enum op_kind kind)
{
	struct rpc_write *write = call_state(call);

	write->call = call;
	write->op.kind = kind;
	write->op.arena = &write->results;
	write->op.asker = &write->asker;
	write->op.on_done = write_done;
	return &write->op;
}

static void submit_all(struct rpc_server *server)
{
	struct inbox_node *node = server->submitted.first;
	enum err e;

	for (struct inbox_node *next = node; next; next = next->next)
		store_preload_note(server->reader, container_of(next, struct op, node));
	e = node ? store_submit_chain(server->config.store, &server->submitted) : ERR_OK;
	store_preload(server->reader);
	if (!e)
		return;
	server->submitted = (struct inbox_chain){0};
	while (node) {
		struct op *op = container_of(node, struct op, node);

		node = node->next;
		op->err = e;
		write_back(container_of(op, struct rpc_write, op)->call);
	}
}

static void on_submit(struct loop_task *task)
{
	struct rpc_server *server = container_of(task, struct rpc_server, submit);

	server->is_submit_due = false;
	submit_all(server);
}

void rpc_submit(struct call *call, void (*reply)(struct call *call, const struct op *op))
{
	struct rpc_write *write = call_state(call);
	struct rpc_server *server = rpc_of(call);

	write->reply = reply;
	audit_client_submitted(call);
	if (server->config.writer_of)
		write->writer = server->config.writer_of(call, &write->op);
	arena_init(&write->results, CALL_ARENA_BYTES_MAX);
	write->results.meter = &rpc_of(call)->results;
	call_hold(call);
	if (!server->is_submit_due) {
		loop_soon(call_loop(call), &server->submit);
		server->submit_ns = clock_now_ns(&clock_system);
	}
	server->is_submit_due = true;
	write_wait(server, write);
	inbox_chain_add(&server->submitted, &write->op.node);
	if (server->submitted.count == WRITER_CHAIN_OPS_MAX)
		submit_all(server);
}

void rpc_apply(struct call *call, enum err (*fn)(struct apply *apply, void *context),
	       void (*reply)(struct call *call, const struct op *op))
{
	struct op *op = rpc_op(call, OP_APPLY);

	op->in.apply.fn = fn;
	op->in.apply.context = call_state(call);
	rpc_submit(call, reply);
}

void rpc_reply_revision(struct call *call, const struct op *op)
{
	rpc_reply_header(call, op->revision);
}

void rpc_write_end(struct call *call)
{
	struct rpc_write *write = call_state(call);

	atomic_store_explicit(&write->op.is_forsaken, true, memory_order_relaxed);
}

/* --- jobs that read everything --- */

bool rpc_job_take(struct rpc_server *server)
{
	if (server->jobs == RPC_JOBS_MAX)
		return false;
	server->jobs++;
	return true;
}

void rpc_job_give(struct rpc_server *server)
{
	assert(server->jobs > 0);
	server->jobs--;
}

/* --- life --- */

enum err rpc_server_init(struct rpc_server *server, const struct rpc_config *config)
{
	struct store_reader *reader;
	struct wait_queue_keys *wait_queue_keys = NULL;
	struct tokens *tokens;
	enum err e = tokens_new(config->token_ttl_ns, config->jwt, &tokens);

	if (e)
		return e;
	e = wait_queue_keys_new(&wait_queue_keys);
	if (!e)
		e = store_reader_new(config->store, &reader);
	if (e) {
		wait_queue_keys_free(wait_queue_keys);
		tokens_free(tokens);
		return e;
	}
	*server = (struct rpc_server){
		.config = *config,
		.identity = store_identity(config->store),
		.reader = reader,
		.tokens = tokens,
		.wait_queue_keys = wait_queue_keys,
		.submit = {.fn = on_submit},
		.patience = {.fn = on_patience_over},
		.leader_look = {.fn = watch_look_for_leader},
	};
	store_reader_for_clients(reader);
	auth_cache_init(&server->users);
	auth_cache_init(&server->writer_users);
	auth_cache_guard_store(&server->writer_users, config->store, CLUSTER_RECORD);
	cluster_record_init(&server->cluster, config->store, reader);
	rpc_route_init(&server->errands);
	open_access_init(&server->open_access);
	list_init(&server->requiring);
	list_init(&server->writes);
	if (!server->config.request_timeout_ms)
		server->config.request_timeout_ms = REQUEST_TIMEOUT_MS;
	passwords_init(&server->passwords, config->bcrypt_cost, server->config.request_timeout_ms);
	snapshot_sweep(config->snapshot_dir);
	return ERR_OK;
}

void rpc_server_fini(struct rpc_server *server)
{
	if (!server)
		return;
	assert(server->jobs == 0 && !server->submitted.first && !server->done.first);
	store_reader_free(server->reader);
	cluster_record_fini(&server->cluster);
	auth_cache_fini(&server->users);
	auth_cache_fini(&server->writer_users);
	tokens_free(server->tokens);
	wait_queue_keys_free(server->wait_queue_keys);
	server->wait_queue_keys = NULL;
	server->tokens = NULL;
	server->reader = NULL;
}
