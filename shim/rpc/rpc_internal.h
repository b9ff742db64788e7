/* SPDX-License-Identifier: Apache-2.0 */
/* rpc_internal.h - what the handlers share: headers, answers, and the way of a write to the store
 * and back. */
#ifndef SHIM_RPC_RPC_INTERNAL_H
#define SHIM_RPC_RPC_INTERNAL_H

#include "api/check.h"
#include "api/codec.h"
#include "shim/base/list.h"
#include "shim/rpc/principal.h"
#include "shim/rpc/rpc.h"
#include "shim/rpc/wire.h"

#include "api/proto/rpc.pb-c.h"
#include "shim/store/client_wait.h"

/* An answer is bounded by what one gRPC message can hold. */
#define ANSWER_BYTES_MAX ((size_t)INT32_MAX)

static inline struct rpc_server *rpc_of(struct call *call)
{
	return call_context(call);
}

struct wire_header rpc_header(const struct rpc_server *server, int64_t revision);
/* The same for protobuf-c; Cluster's answers leave the revision 0. */
Etcdserverpb__ResponseHeader rpc_pb_header(const struct rpc_server *server, int64_t revision);

/* Fails the call for what the codec said: codec may be NULL when it is not MALFORMED. */
void rpc_fail_decode(struct call *call, const struct codec *codec, enum err e);
/* Packs and replies. */
void rpc_reply_packed(struct call *call, const ProtobufCMessage *message);
/* An answer that is only a header, field 1, with this revision. */
void rpc_reply_header(struct call *call, int64_t revision);

/* A flat request of `count` numbers; answers the call itself and gives false when it is malformed.
 */
bool rpc_take_numbers(struct call *call, struct bytes message, uint64_t *ret_numbers, size_t count);

/* Any other request, in the call's memory; NULL: it is malformed, and the call is answered. */
void *rpc_take_request(struct call *call, const ProtobufCMessageDescriptor *type,
		       struct bytes message);

/* --- a write: the state of its call --- */

struct rpc_write {
	struct op op;
	struct asker asker; /* of the op */
	struct call *call;
	const void *writer; /* rpc_config.writer_of */
	struct list node;   /* in the server's writes, until it is answered */
	int64_t given_ns;
	/* For the op's results.  Not the call's own arena, from which the loop may still take while
	 * the writer has the op: for the text of a deadline that passes, say. */
	struct arena results;
	/* On the loop, when the op went well and somebody still listens. */
	void (*reply)(struct call *call, const struct op *op);
};

/* What etcd looks at before a request goes into its log: who asks, and how long it is. */
enum err rpc_check_entry(struct call *call, struct bytes message);
/* The first of the two alone, for what is in its log only by kedge's way. */
enum err rpc_know_asker(struct call *call);
/* The op of this call, zeroed, with an arena for results. */
struct op *rpc_op(struct call *call, enum op_kind kind);
/* Gives it to the writer.  The call's memory stays until the op is back.  When that takes longer
 * than a request may, the client is told ERR_TIMEOUT and the op stays the writer's: what it has
 * begun may still be done, what has not begun is left out. */
void rpc_submit(struct call *call, void (*reply)(struct call *call, const struct op *op));
/* rpc_op() and rpc_submit() for a function of the writer's, which gets the call's state. */
void rpc_apply(struct call *call, enum err (*fn)(struct apply *apply, void *context),
	       void (*reply)(struct call *call, const struct op *op));
/* The reply that is a header with the op's revision. */
void rpc_reply_revision(struct call *call, const struct op *op);
/* on_end of each call that writes: a write that still waits for its turn is not done for a client
 * that has gone, or those who are there would wait for all that it left behind. */
void rpc_write_end(struct call *call);

/* --- members (cluster.c) --- */

#define RPC_MEMBERS_MAX 2

/* By id, as etcd has them; with the peer URLs that they were started with. */
size_t rpc_members(const struct rpc_server *server, struct lead_member members[RPC_MEMBERS_MAX]);
bool rpc_is_member(const struct rpc_server *server, uint64_t id);
/* 0: nobody leads. */
uint64_t rpc_leader(const struct rpc_server *server);

/* --- the way of each request (route.c) --- */

enum rpc_answers {
	ANSWERS_THIS,	/* this server, whoever leads */
	ANSWERS_SHOWN,	/* ... when what it shows counts: a watch, a serializable read */
	ANSWERS_LEVEL,	/* ... when it has all that was acknowledged */
	ANSWERS_WRITE,	/* who leads */
	ANSWERS_LEADER, /* ... and is sure of it */
};

/* What a row of the method table is about. */
struct rpc_route {
	void (*run)(struct call *call, struct bytes message);
	enum rpc_answers answers;
	enum principal_needs needs;
};

/* on_message of every row. */
void rpc_serve(struct call *call, struct bytes message);
/* Queues a request again that did nothing, because the leader changed or a client wait began. */
void rpc_serve_again(struct call *call);

void rpc_route_init(struct rpc_errands *errands);
void rpc_route_head_moved(struct rpc_server *server); /* writer: the head has moved */

/* --- jobs that read everything --- */

/* One of RPC_JOBS_MAX places; false: all are taken. */
bool rpc_job_take(struct rpc_server *server);
void rpc_job_give(struct rpc_server *server);

/* --- alarms that are up (alarm.c) --- */

#define RPC_ALARMS_MAX (RPC_FOREIGN_ALARMS_MAX + ALARM_CORRUPT)
#define RPC_ALARM_TEXT_BYTES 64

/* list has room for RPC_ALARMS_MAX. */
size_t rpc_alarm_list(struct rpc_server *server, struct rpc_alarm *list);
/* As Status tells of it. */
void rpc_alarm_text(const struct rpc_alarm *alarm, char text[RPC_ALARM_TEXT_BYTES]);

/* --- the search for a list's kvs (range_find.c) --- */

/* Takes the cursor; kvs_bytes: what all its kvs take in a message. */
typedef void range_found_fn(struct call *call, struct range_cursor *cursor, uint64_t kvs_bytes);

/* Calls `found` now, or after some turns of the loop if the list is long and somebody still waits
 * for it; or fails the call.  What the op points to must stay for as long as the call's memory. */
void range_find(struct call *call, const struct range_op *op, range_found_fn *found);

/* --- a big RangeResponse, sent as the peer takes it (range_source.c) --- */

/* Takes the cursor, whatever the outcome, and answers the call. */
void range_source_reply(struct call *call, struct range_cursor *cursor,
			const struct wire_header *header, uint64_t message_bytes);

/* How long a client may take for an answer of that size, while its cursor keeps old rows alive. */
uint64_t range_time_ms(uint64_t message_bytes);

/* --- a part of rpc_server_init --- */

/* Removes what a crash in the middle of a snapshot left behind. */
void snapshot_sweep(const char *snapshot_dir);

/* --- handlers, by file --- */

/* kv.c */
void kv_range(struct call *call, struct bytes message);
void kv_put(struct call *call, struct bytes message);
void kv_delete_range(struct call *call, struct bytes message);
void kv_txn(struct call *call, struct bytes message);
void kv_compact(struct call *call, struct bytes message);

/* range_stream.c */
#define RANGE_STREAM_STATE_BYTES 256
void kv_range_stream(struct call *call, struct bytes message);
void kv_range_stream_writable(struct call *call);
void kv_range_stream_end(struct call *call);

/* lease.c */
void lease_grant(struct call *call, struct bytes message);
void lease_revoke(struct call *call, struct bytes message);
#define KEEP_ALIVE_STATE_BYTES 1024
void lease_keep_alive(struct call *call, struct bytes message);
void lease_keep_alive_half_close(struct call *call);
void lease_time_to_live(struct call *call, struct bytes message);
void lease_leases(struct call *call, struct bytes message);

/* cluster.c */
#define CLUSTER_STATE_BYTES 2048
void cluster_member_list(struct call *call, struct bytes message);
void cluster_member_add(struct call *call, struct bytes message);
void cluster_member_remove(struct call *call, struct bytes message);
void cluster_member_update(struct call *call, struct bytes message);
void cluster_member_promote(struct call *call, struct bytes message);

/* alarm.c */
#define ALARM_STATE_BYTES 1024
void maintenance_alarm(struct call *call, struct bytes message);

/* maintenance.c */
void maintenance_status(struct call *call, struct bytes message);
void maintenance_defragment(struct call *call, struct bytes message);
void maintenance_move_leader(struct call *call, struct bytes message);

/* downgrade.c; its state is CLUSTER_STATE_BYTES too */
void maintenance_downgrade(struct call *call, struct bytes message);

/* hash.c */
#define HASH_STATE_BYTES 512
void maintenance_hash(struct call *call, struct bytes message);
void maintenance_hash_kv(struct call *call, struct bytes message);

/* snapshot.c */
#define SNAPSHOT_STATE_BYTES 1024
void maintenance_snapshot(struct call *call, struct bytes message);
void maintenance_snapshot_writable(struct call *call);
void maintenance_snapshot_end(struct call *call);

/* auth.c */
void auth_status(struct call *call, struct bytes message);
void auth_user_get(struct call *call, struct bytes message);
void auth_user_list(struct call *call, struct bytes message);
void auth_role_get(struct call *call, struct bytes message);
void auth_role_list(struct call *call, struct bytes message);

/* auth_change.c */
#define AUTH_STATE_BYTES 2048
void auth_enable(struct call *call, struct bytes message);
void auth_disable(struct call *call, struct bytes message);
void auth_user_add(struct call *call, struct bytes message);
void auth_user_delete(struct call *call, struct bytes message);
void auth_user_change_password(struct call *call, struct bytes message);
void auth_user_grant_role(struct call *call, struct bytes message);
void auth_user_revoke_role(struct call *call, struct bytes message);
void auth_role_add(struct call *call, struct bytes message);
void auth_role_delete(struct call *call, struct bytes message);
void auth_role_grant_permission(struct call *call, struct bytes message);
void auth_role_revoke_permission(struct call *call, struct bytes message);

/* observe.c: whether the user may read the election of this open Observe call. */
bool election_observe_is_permitted(struct call *call, const struct permission *may,
				   const struct asker *user);

/* authenticate.c */
void auth_authenticate(struct call *call, struct bytes message);

/* health.c */
void health_check(struct call *call, struct bytes message);
void health_watch(struct call *call, struct bytes message);
void health_list(struct call *call, struct bytes message);
void reported_sites(struct call *call, struct bytes message);

#endif
