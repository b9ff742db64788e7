/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_paths.c - maps paths to methods, as the google.api.http options in etcd's protos do. */
#include "shim/rpc/gateway_paths.h"

#include "api/proto/rpc.pb-c.h"
#include "api/proto/v3election.pb-c.h"
#include "api/proto/v3lock.pb-c.h"

#define ROW(path, service, name, package, request, response)                                       \
	{                                                                                          \
		path, service, name, &package##__##request##__descriptor,                          \
			&package##__##response##__descriptor                                       \
	}
#define KV "etcdserverpb.KV"
#define LEASE "etcdserverpb.Lease"
#define CLUSTER "etcdserverpb.Cluster"
#define MAINTENANCE "etcdserverpb.Maintenance"
#define AUTH "etcdserverpb.Auth"
#define LOCK "v3lockpb.Lock"
#define ELECTION "v3electionpb.Election"

const struct gateway_path gateway_paths[] = {
	ROW("kv/range", KV, "Range", etcdserverpb, range_request, range_response),
	ROW("kv/put", KV, "Put", etcdserverpb, put_request, put_response),
	ROW("kv/deleterange", KV, "DeleteRange", etcdserverpb, delete_range_request,
	    delete_range_response),
	ROW("kv/txn", KV, "Txn", etcdserverpb, txn_request, txn_response),
	ROW("kv/compaction", KV, "Compact", etcdserverpb, compaction_request, compaction_response),
	ROW("watch", "etcdserverpb.Watch", "Watch", etcdserverpb, watch_request, watch_response),
	ROW("lease/grant", LEASE, "LeaseGrant", etcdserverpb, lease_grant_request,
	    lease_grant_response),
	ROW("lease/revoke", LEASE, "LeaseRevoke", etcdserverpb, lease_revoke_request,
	    lease_revoke_response),
	ROW("kv/lease/revoke", LEASE, "LeaseRevoke", etcdserverpb, lease_revoke_request,
	    lease_revoke_response),
	ROW("lease/keepalive", LEASE, "LeaseKeepAlive", etcdserverpb, lease_keep_alive_request,
	    lease_keep_alive_response),
	ROW("lease/timetolive", LEASE, "LeaseTimeToLive", etcdserverpb, lease_time_to_live_request,
	    lease_time_to_live_response),
	ROW("kv/lease/timetolive", LEASE, "LeaseTimeToLive", etcdserverpb,
	    lease_time_to_live_request, lease_time_to_live_response),
	ROW("lease/leases", LEASE, "LeaseLeases", etcdserverpb, lease_leases_request,
	    lease_leases_response),
	ROW("kv/lease/leases", LEASE, "LeaseLeases", etcdserverpb, lease_leases_request,
	    lease_leases_response),
	ROW("cluster/member/add", CLUSTER, "MemberAdd", etcdserverpb, member_add_request,
	    member_add_response),
	ROW("cluster/member/remove", CLUSTER, "MemberRemove", etcdserverpb, member_remove_request,
	    member_remove_response),
	ROW("cluster/member/update", CLUSTER, "MemberUpdate", etcdserverpb, member_update_request,
	    member_update_response),
	ROW("cluster/member/list", CLUSTER, "MemberList", etcdserverpb, member_list_request,
	    member_list_response),
	ROW("cluster/member/promote", CLUSTER, "MemberPromote", etcdserverpb,
	    member_promote_request, member_promote_response),
	ROW("maintenance/alarm", MAINTENANCE, "Alarm", etcdserverpb, alarm_request, alarm_response),
	ROW("maintenance/status", MAINTENANCE, "Status", etcdserverpb, status_request,
	    status_response),
	ROW("maintenance/defragment", MAINTENANCE, "Defragment", etcdserverpb, defragment_request,
	    defragment_response),
	ROW("maintenance/hash", MAINTENANCE, "Hash", etcdserverpb, hash_request, hash_response),
	ROW("maintenance/hashkv", MAINTENANCE, "HashKV", etcdserverpb, hash_kvrequest,
	    hash_kvresponse),
	ROW("maintenance/snapshot", MAINTENANCE, "Snapshot", etcdserverpb, snapshot_request,
	    snapshot_response),
	ROW("maintenance/transfer-leadership", MAINTENANCE, "MoveLeader", etcdserverpb,
	    move_leader_request, move_leader_response),
	ROW("maintenance/downgrade", MAINTENANCE, "Downgrade", etcdserverpb, downgrade_request,
	    downgrade_response),
	ROW("auth/enable", AUTH, "AuthEnable", etcdserverpb, auth_enable_request,
	    auth_enable_response),
	ROW("auth/disable", AUTH, "AuthDisable", etcdserverpb, auth_disable_request,
	    auth_disable_response),
	ROW("auth/status", AUTH, "AuthStatus", etcdserverpb, auth_status_request,
	    auth_status_response),
	ROW("auth/authenticate", AUTH, "Authenticate", etcdserverpb, authenticate_request,
	    authenticate_response),
	ROW("auth/user/add", AUTH, "UserAdd", etcdserverpb, auth_user_add_request,
	    auth_user_add_response),
	ROW("auth/user/get", AUTH, "UserGet", etcdserverpb, auth_user_get_request,
	    auth_user_get_response),
	ROW("auth/user/list", AUTH, "UserList", etcdserverpb, auth_user_list_request,
	    auth_user_list_response),
	ROW("auth/user/delete", AUTH, "UserDelete", etcdserverpb, auth_user_delete_request,
	    auth_user_delete_response),
	ROW("auth/user/changepw", AUTH, "UserChangePassword", etcdserverpb,
	    auth_user_change_password_request, auth_user_change_password_response),
	ROW("auth/user/grant", AUTH, "UserGrantRole", etcdserverpb, auth_user_grant_role_request,
	    auth_user_grant_role_response),
	ROW("auth/user/revoke", AUTH, "UserRevokeRole", etcdserverpb, auth_user_revoke_role_request,
	    auth_user_revoke_role_response),
	ROW("auth/role/add", AUTH, "RoleAdd", etcdserverpb, auth_role_add_request,
	    auth_role_add_response),
	ROW("auth/role/get", AUTH, "RoleGet", etcdserverpb, auth_role_get_request,
	    auth_role_get_response),
	ROW("auth/role/list", AUTH, "RoleList", etcdserverpb, auth_role_list_request,
	    auth_role_list_response),
	ROW("auth/role/delete", AUTH, "RoleDelete", etcdserverpb, auth_role_delete_request,
	    auth_role_delete_response),
	ROW("auth/role/grant", AUTH, "RoleGrantPermission", etcdserverpb,
	    auth_role_grant_permission_request, auth_role_grant_permission_response),
	ROW("auth/role/revoke", AUTH, "RoleRevokePermission", etcdserverpb,
	    auth_role_revoke_permission_request, auth_role_revoke_permission_response),
	ROW("lock/lock", LOCK, "Lock", v3lockpb, lock_request, lock_response),
	ROW("lock/unlock", LOCK, "Unlock", v3lockpb, unlock_request, unlock_response),
	ROW("election/campaign", ELECTION, "Campaign", v3electionpb, campaign_request,
	    campaign_response),
	ROW("election/proclaim", ELECTION, "Proclaim", v3electionpb, proclaim_request,
	    proclaim_response),
	ROW("election/leader", ELECTION, "Leader", v3electionpb, leader_request, leader_response),
	ROW("election/resign", ELECTION, "Resign", v3electionpb, resign_request, resign_response),
	ROW("election/observe", ELECTION, "Observe", v3electionpb, leader_request, leader_response),
};

const size_t gateway_path_count = sizeof(gateway_paths) / sizeof(gateway_paths[0]);
