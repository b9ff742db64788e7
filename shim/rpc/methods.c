/* SPDX-License-Identifier: Apache-2.0 */
/* methods.c - which method exists, and who answers it.  What is not in this table is refused by the
 * net layer in grpc-go's words ("unknown service X", "unknown method Y for service X"). */
#include "shim/rpc/lock.h"
#include "shim/rpc/rpc_internal.h"
#include "shim/rpc/wait_queue.h"
#include "shim/rpc/watch.h"

#define ROUTE_FOR(needs, handler, who)                                                             \
	.on_message = rpc_serve, .about = &(const struct rpc_route)                                \
	{                                                                                          \
		(handler), (who), (needs)                                                          \
	}
#define ROUTE(handler, who) ROUTE_FOR(NEEDS_HANDLER, handler, who)
#define UNARY_FOR(needs, service_, name_, handler, who, state, end)                                \
	{                                                                                          \
		.service = (service_), .name = (name_), .kind = METHOD_UNARY,                      \
		.state_bytes = (state), .on_end = (end), ROUTE_FOR(needs, handler, who)            \
	}
#define UNARY(service_, name_, handler, who, state, end)                                           \
	UNARY_FOR(NEEDS_HANDLER, service_, name_, handler, who, state, end)
#define HERE_FOR(needs, service_, name_, handler)                                                  \
	UNARY_FOR(needs, service_, name_, handler, ANSWERS_THIS, 0, NULL)
#define HERE(service_, name_, handler) UNARY(service_, name_, handler, ANSWERS_THIS, 0, NULL)
#define LEADER(service_, name_, handler) UNARY(service_, name_, handler, ANSWERS_LEADER, 0, NULL)
#define WRITE(service_, name_, handler)                                                            \
	UNARY(service_, name_, handler, ANSWERS_WRITE, sizeof(struct rpc_write), rpc_write_end)
/* These ask this server in their turn, see loopback_client.h. */
#define WAIT(service_, name_, handler)                                                             \
	UNARY(service_, name_, handler, ANSWERS_THIS, LOCK_STATE_BYTES, wait_queue_end)
#define STEPS(service_, name_, handler)                                                            \
	UNARY(service_, name_, handler, ANSWERS_THIS, LOCK_STATE_BYTES, NULL)
#define CHANGE(name_, handler)                                                                     \
	UNARY(AUTH, name_, handler, ANSWERS_WRITE, AUTH_STATE_BYTES, rpc_write_end)

#define KV "etcdserverpb.KV"
#define LEASE "etcdserverpb.Lease"
#define CLUSTER "etcdserverpb.Cluster"
#define MAINTENANCE "etcdserverpb.Maintenance"
#define AUTH "etcdserverpb.Auth"
#define LOCK "v3lockpb.Lock"
#define ELECTION "v3electionpb.Election"
#define HEALTH "grpc.health.v1.Health"

const struct method rpc_methods[] = {
	UNARY(KV, "Range", kv_range, ANSWERS_LEVEL, 0, NULL),
	WRITE(KV, "Put", kv_put),
	WRITE(KV, "DeleteRange", kv_delete_range),
	WRITE(KV, "Txn", kv_txn),
	UNARY_FOR(NEEDS_ROOT, KV, "Compact", kv_compact, ANSWERS_WRITE, sizeof(struct rpc_write),
		  rpc_write_end),
	{.service = KV,
	 .name = "RangeStream",
	 .kind = METHOD_SERVER_STREAM,
	 .state_bytes = RANGE_STREAM_STATE_BYTES,
	 ROUTE(kv_range_stream, ANSWERS_LEVEL),
	 .on_writable = kv_range_stream_writable,
	 .on_end = kv_range_stream_end},
	{.service = "etcdserverpb.Watch",
	 .name = "Watch",
	 .kind = METHOD_BIDI_STREAM,
	 .state_bytes = WATCH_STATE_BYTES,
	 .on_open = watch_open,
	 ROUTE(watch_message, ANSWERS_SHOWN),
	 .on_writable = watch_writable,
	 .on_end = watch_end},
	WRITE(LEASE, "LeaseGrant", lease_grant),
	UNARY_FOR(NEEDS_USER, LEASE, "LeaseRevoke", lease_revoke, ANSWERS_WRITE,
		  sizeof(struct rpc_write), rpc_write_end),
	{.service = LEASE,
	 .name = "LeaseKeepAlive",
	 .kind = METHOD_BIDI_STREAM,
	 .state_bytes = KEEP_ALIVE_STATE_BYTES,
	 ROUTE(lease_keep_alive, ANSWERS_LEADER),
	 .on_half_close = lease_keep_alive_half_close,
	 .on_end = rpc_write_end},
	UNARY_FOR(NEEDS_USER, LEASE, "LeaseTimeToLive", lease_time_to_live, ANSWERS_LEADER, 0,
		  NULL),
	LEADER(LEASE, "LeaseLeases", lease_leases),
	HERE_FOR(NEEDS_USER, CLUSTER, "MemberList", cluster_member_list),
	HERE(CLUSTER, "MemberAdd", cluster_member_add),
	HERE_FOR(NEEDS_ROOT, CLUSTER, "MemberRemove", cluster_member_remove),
	UNARY_FOR(NEEDS_ROOT, CLUSTER, "MemberUpdate", cluster_member_update, ANSWERS_WRITE,
		  CLUSTER_STATE_BYTES, rpc_write_end),
	HERE_FOR(NEEDS_ROOT, CLUSTER, "MemberPromote", cluster_member_promote),
	HERE_FOR(NEEDS_USER, MAINTENANCE, "Status", maintenance_status),
	UNARY(MAINTENANCE, "Alarm", maintenance_alarm, ANSWERS_WRITE, ALARM_STATE_BYTES, NULL),
	UNARY_FOR(NEEDS_ROOT, MAINTENANCE, "Defragment", maintenance_defragment, ANSWERS_THIS,
		  sizeof(struct rpc_write), rpc_write_end),
	UNARY_FOR(NEEDS_ROOT, MAINTENANCE, "Hash", maintenance_hash, ANSWERS_THIS, HASH_STATE_BYTES,
		  NULL),
	UNARY_FOR(NEEDS_ROOT, MAINTENANCE, "HashKV", maintenance_hash_kv, ANSWERS_THIS,
		  HASH_STATE_BYTES, NULL),
	{.service = MAINTENANCE,
	 .name = "Snapshot",
	 .kind = METHOD_SERVER_STREAM,
	 .state_bytes = SNAPSHOT_STATE_BYTES,
	 ROUTE_FOR(NEEDS_ROOT, maintenance_snapshot, ANSWERS_THIS),
	 .on_writable = maintenance_snapshot_writable,
	 .on_end = maintenance_snapshot_end},
	HERE_FOR(NEEDS_ROOT, MAINTENANCE, "MoveLeader", maintenance_move_leader),
	UNARY_FOR(NEEDS_ROOT, MAINTENANCE, "Downgrade", maintenance_downgrade, ANSWERS_WRITE,
		  CLUSTER_STATE_BYTES, rpc_write_end),
	HERE(HEALTH, "Check", health_check),
	HERE(HEALTH, "List", health_list),
	{.service = HEALTH,
	 .name = "Watch",
	 .kind = METHOD_SERVER_STREAM,
	 ROUTE(health_watch, ANSWERS_THIS)},
	CHANGE("AuthEnable", auth_enable),
	CHANGE("AuthDisable", auth_disable),
	LEADER(AUTH, "AuthStatus", auth_status),
	UNARY(AUTH, "Authenticate", auth_authenticate, ANSWERS_LEADER, AUTH_STATE_BYTES, NULL),
	CHANGE("UserAdd", auth_user_add),
	LEADER(AUTH, "UserGet", auth_user_get),
	LEADER(AUTH, "UserList", auth_user_list),
	CHANGE("UserDelete", auth_user_delete),
	CHANGE("UserChangePassword", auth_user_change_password),
	CHANGE("UserGrantRole", auth_user_grant_role),
	CHANGE("UserRevokeRole", auth_user_revoke_role),
	CHANGE("RoleAdd", auth_role_add),
	LEADER(AUTH, "RoleGet", auth_role_get),
	LEADER(AUTH, "RoleList", auth_role_list),
	CHANGE("RoleDelete", auth_role_delete),
	CHANGE("RoleGrantPermission", auth_role_grant_permission),
	CHANGE("RoleRevokePermission", auth_role_revoke_permission),
	WAIT(LOCK, "Lock", lock_lock),
	STEPS(LOCK, "Unlock", lock_unlock),
	WAIT(ELECTION, "Campaign", election_campaign),
	STEPS(ELECTION, "Proclaim", election_proclaim),
	STEPS(ELECTION, "Leader", election_leader),
	STEPS(ELECTION, "Resign", election_resign),
	{.service = ELECTION,
	 .name = "Observe",
	 .kind = METHOD_SERVER_STREAM,
	 .state_bytes = LOCK_STATE_BYTES,
	 ROUTE(election_observe, ANSWERS_THIS),
	 .on_writable = election_observe_writable,
	 .on_end = election_observe_end},
	UNARY_FOR(NEEDS_USER, "kedge.Hub", "ReportedSites", reported_sites, ANSWERS_LEADER, 0,
		  NULL),
};

const size_t rpc_method_count = sizeof(rpc_methods) / sizeof(rpc_methods[0]);
