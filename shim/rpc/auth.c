/* SPDX-License-Identifier: Apache-2.0 */
/* auth.c - the methods of etcdserverpb.Auth that only read.  auth_change.c has the changes, and
 * authenticate.c issues tokens. */
#include "shim/rpc/rpc_internal.h"

#include <string.h>

/* Copies the name of a user or role, and appends a NUL. */
static char *copy_name(struct call *call, ProtobufCBinaryData name)
{
	return arena_text(call_arena(call), bytes_of(name.data, name.len));
}

/* Decodes the request and identifies its user.  Returns NULL if it has failed the call. */
static void *begin(struct call *call, const ProtobufCMessageDescriptor *type, struct bytes message,
		   const struct permission **ret_permissions, struct asker *ret_asker)
{
	void *request = rpc_take_request(call, type, message);
	enum err e;

	if (!request)
		return NULL;
	e = principal_of(call, call_arena(call), ret_asker);
	if (!e)
		e = principal_users(rpc_of(call), ret_permissions);
	if (e)
		call_fail(call, e);
	return e ? NULL : request;
}

static Etcdserverpb__ResponseHeader header_of(struct call *call)
{
	return rpc_pb_header(rpc_of(call), store_client_head(rpc_of(call)->config.store));
}

void auth_status(struct call *call, struct bytes message)
{
	Etcdserverpb__AuthStatusResponse response = ETCDSERVERPB__AUTH_STATUS_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header = header_of(call);
	const struct permission *permissions;
	struct asker asker;

	if (!begin(call, &etcdserverpb__auth_status_request__descriptor, message, &permissions,
		   &asker))
		return;
	response.header = &header;
	response.enabled = permissions->users.record->enabled;
	response.authrevision = permissions->users.record->revision;
	rpc_reply_packed(call, &response.base);
}

/* --- users ------------------------------------------------------------------------------------ */

void auth_user_get(struct call *call, struct bytes message)
{
	Etcdserverpb__AuthUserGetResponse response = ETCDSERVERPB__AUTH_USER_GET_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header = header_of(call);
	const Etcdserverpb__AuthUserGetRequest *request;
	const struct permission *permissions;
	struct asker asker;
	const Authpb__User *user;
	enum err e;

	request = begin(call, &etcdserverpb__auth_user_get_request__descriptor, message,
			&permissions, &asker);
	if (!request)
		return;
	e = permission_check_root(permissions, &asker);
	if (!e || !strcmp(request->name, asker.name)) /* users may read their own entry */
		e = users_find(&permissions->users, request->name) ? ERR_OK : ERR_AUTH_NO_USER;
	if (e) {
		call_fail(call, e);
		return;
	}
	user = users_find(&permissions->users, request->name);
	response.header = &header;
	response.roles = user->roles;
	response.n_roles = user->n_roles;
	rpc_reply_packed(call, &response.base);
}

void auth_user_list(struct call *call, struct bytes message)
{
	Etcdserverpb__AuthUserListResponse response = ETCDSERVERPB__AUTH_USER_LIST_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header = header_of(call);
	const Kedge__Users__Record *record;
	const struct permission *permissions;
	struct asker asker;
	enum err e;

	if (!begin(call, &etcdserverpb__auth_user_list_request__descriptor, message, &permissions,
		   &asker))
		return;
	record = permissions->users.record;
	e = permission_check_root(permissions, &asker);
	response.users =
		arena_calloc(call_arena(call), record->n_users + 1, sizeof(*response.users));
	for (size_t i = 0; response.users && i < record->n_users; i++) {
		response.users[i] = copy_name(call, record->users[i]->name);
		response.n_users += response.users[i] != NULL;
	}
	if (!e && response.n_users < record->n_users)
		e = fault(ERR_NOMEM, "a list of users");
	response.header = &header;
	if (e)
		call_fail(call, e);
	else
		rpc_reply_packed(call, &response.base);
}

/* --- roles ------------------------------------------------------------------------------------ */

static bool has_role(const struct permission *permissions, const struct asker *asker,
		     const char *role)
{
	const Authpb__User *user = users_find(&permissions->users, asker->name);

	return user && users_has_role(user, role);
}

void auth_role_get(struct call *call, struct bytes message)
{
	Etcdserverpb__AuthRoleGetResponse response = ETCDSERVERPB__AUTH_ROLE_GET_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header = header_of(call);
	const Etcdserverpb__AuthRoleGetRequest *request;
	Authpb__Permission all = AUTHPB__PERMISSION__INIT, *only = &all;
	const struct permission *permissions;
	struct asker asker;
	Authpb__Role *role;
	enum err e;

	request = begin(call, &etcdserverpb__auth_role_get_request__descriptor, message,
			&permissions, &asker);
	if (!request)
		return;
	role = users_find_role(&permissions->users, request->role);
	e = permission_check_root(permissions, &asker);
	if (!e || has_role(permissions, &asker, request->role))
		e = role ? ERR_OK : ERR_AUTH_NO_ROLE;
	if (e) {
		call_fail(call, e);
		return;
	}
	all.permtype = AUTHPB__PERMISSION__TYPE__READWRITE;
	all.range_end = (ProtobufCBinaryData){1, (uint8_t[]){0}};
	response.header = &header;
	response.perm = role->keypermission;
	response.n_perm = role->n_keypermission;
	if (!strcmp(request->role, USERS_ROOT)) {
		response.perm = &only;
		response.n_perm = 1;
	}
	rpc_reply_packed(call, &response.base);
}

void auth_role_list(struct call *call, struct bytes message)
{
	Etcdserverpb__AuthRoleListResponse response = ETCDSERVERPB__AUTH_ROLE_LIST_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header = header_of(call);
	const Kedge__Users__Record *record;
	const struct permission *permissions;
	struct asker asker;
	enum err e;

	if (!begin(call, &etcdserverpb__auth_role_list_request__descriptor, message, &permissions,
		   &asker))
		return;
	record = permissions->users.record;
	e = permission_check_root(permissions, &asker);
	response.roles =
		arena_calloc(call_arena(call), record->n_roles + 1, sizeof(*response.roles));
	for (size_t i = 0; response.roles && i < record->n_roles; i++) {
		response.roles[i] = copy_name(call, record->roles[i]->name);
		response.n_roles += response.roles[i] != NULL;
	}
	if (!e && response.n_roles < record->n_roles)
		e = fault(ERR_NOMEM, "a list of roles");
	response.header = &header;
	if (e)
		call_fail(call, e);
	else
		rpc_reply_packed(call, &response.base);
}
