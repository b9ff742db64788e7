/* SPDX-License-Identifier: Apache-2.0 */
/* auth_change.c - the methods of etcdserverpb.Auth that change users and roles.
 *
 * Each change is a function of shim/auth/users.h, which the writer applies to the current record.
 * Before that, the store's guard has verified on the writer that the client is root. */
#include "shim/rpc/rpc_internal.h"

#include "api/json_text.h"
#include "shim/base/limits.h"

#include <assert.h>
#include <string.h>

/* Each change rewrites the record while other writes wait.  The text of ERR_AUTH_FULL states it. */
#define USERS_BYTES_MAX (4 * MIB)

struct auth_change {
	struct rpc_write write; /* must be the first member */
	struct password_job password;
	struct auth_cache *auth; /* the writer's cache */
	const ProtobufCMessage *request;
	struct bytes hash; /* of a password, or empty */
	enum err (*make)(struct users *users, const struct auth_change *change);
};

typedef enum err make_fn(struct users *users, const struct auth_change *change);

static_assert(sizeof(struct auth_change) <= AUTH_STATE_BYTES, "room of the call");

/* --- on the writer ---------------------------------------------------------------------------- */

static enum err on_draft(struct users *draft, const void *context)
{
	const struct auth_change *change = context;

	return change->make(draft, change);
}

static enum err on_writer(struct apply *apply, void *context)
{
	const struct auth_change *change = context;

	return auth_cache_change(change->auth, apply, on_draft, change, USERS_BYTES_MAX);
}

/* --- on the loop ------------------------------------------------------------------------------ */

/* Decodes the request.  Returns NULL if it has failed the call. */
static const void *begin(struct call *call, const ProtobufCMessageDescriptor *type,
			 struct bytes message, make_fn *make)
{
	struct auth_change *change = call_state(call);

	change->request = rpc_take_request(call, type, message);
	change->auth = &rpc_of(call)->writer_users;
	change->make = make;
	return change->request;
}

static void run(struct call *call, const ProtobufCMessageDescriptor *type, struct bytes message,
		make_fn *make)
{
	enum err e;

	if (!begin(call, type, message, make))
		return;
	e = rpc_check_entry(call, message);
	if (e)
		call_fail(call, e);
	else
		rpc_apply(call, on_writer, rpc_reply_revision);
}

/* Defines the handler of a method that only calls one function of users.h. */
#define CHANGE(handler, type, name, expression)                                                    \
	static enum err make_##handler(struct users *users,                                        \
				       const struct auth_change *change)                           \
	{                                                                                          \
		const Etcdserverpb__##type *request = (const void *)change->request;               \
                                                                                                   \
		(void)request;                                                                     \
		return expression;                                                                 \
	}                                                                                          \
                                                                                                   \
	void handler(struct call *call, struct bytes message)                                      \
	{                                                                                          \
		run(call, &etcdserverpb__##name##__descriptor, message, make_##handler);           \
	}

CHANGE(auth_enable, AuthEnableRequest, auth_enable_request, users_enable(users))
CHANGE(auth_disable, AuthDisableRequest, auth_disable_request, users_disable(users))
CHANGE(auth_user_delete, AuthUserDeleteRequest, auth_user_delete_request,
       users_delete(users, request->name))
CHANGE(auth_user_grant_role, AuthUserGrantRoleRequest, auth_user_grant_role_request,
       users_grant_role(users, request->user, request->role))
CHANGE(auth_user_revoke_role, AuthUserRevokeRoleRequest, auth_user_revoke_role_request,
       users_revoke_role(users, request->name, request->role))
CHANGE(auth_role_add, AuthRoleAddRequest, auth_role_add_request,
       users_add_role(users, request->name))
CHANGE(auth_role_delete, AuthRoleDeleteRequest, auth_role_delete_request,
       users_delete_role(users, request->role))
CHANGE(auth_role_grant_permission, AuthRoleGrantPermissionRequest,
       auth_role_grant_permission_request, users_grant(users, request->name, request->perm))
CHANGE(auth_role_revoke_permission, AuthRoleRevokePermissionRequest,
       auth_role_revoke_permission_request,
       users_revoke(users, request->role, bytes_of(request->key.data, request->key.len),
		    bytes_of(request->range_end.data, request->range_end.len)))

/* --- passwords -------------------------------------------------------------------------------- */

static void on_hashed(struct call *call, enum err e)
{
	struct auth_change *change = call_state(call);

	if (e) {
		call_fail(call, e);
		return;
	}
	change->hash = bytes_of_string(change->password.hash);
	rpc_apply(call, on_writer, rpc_reply_revision);
}

/* Checks for root before hashing, because hashing is expensive and other users will be refused
 * anyway. */
static void hash(struct call *call, struct bytes message, const char *password)
{
	struct auth_change *change = call_state(call);
	enum err e = strlen(password) > PASSWORD_BYTES_MAX ? ERR_AUTH_LONG_PASSWORD : ERR_OK;

	if (!e)
		e = rpc_check_entry(call, message);
	if (!e)
		e = principal_check(call, NEEDS_ROOT);
	if (e) {
		call_fail(call, e);
		return;
	}
	change->password.call = call;
	change->password.password = password;
	change->password.on_done = on_hashed;
	passwords_do(&rpc_of(call)->passwords, &change->password);
}

static enum err make_add(struct users *users, const struct auth_change *change)
{
	const Etcdserverpb__AuthUserAddRequest *request = (const void *)change->request;

	return users_add(users, request->name, change->hash,
			 request->options && request->options->no_password);
}

void auth_user_add(struct call *call, struct bytes message)
{
	const Etcdserverpb__AuthUserAddRequest *request =
		begin(call, &etcdserverpb__auth_user_add_request__descriptor, message, make_add);

	if (!request)
		return;
	if (request->options && request->options->no_password)
		run(call, &etcdserverpb__auth_user_add_request__descriptor, message, make_add);
	else
		hash(call, message, request->password);
}

static enum err make_set_hash(struct users *users, const struct auth_change *change)
{
	const Etcdserverpb__AuthUserChangePasswordRequest *request = (const void *)change->request;
	const Authpb__User *user = users_find(users, request->name);

	if (user && !change->hash.data && !(user->options && user->options->no_password))
		return ERR_AUTH_NO_PASSWORD;
	return users_set_hash(users, request->name, change->hash);
}

/* Decodes the hash in place, as Go's base64.StdEncoding does.  Unlike protobuf's JSON, that rejects
 * the URL alphabet and missing padding.  The result has no data if the text is invalid. */
static struct bytes read_hash(char *text)
{
	size_t size = 0;

	for (const char *from = text; *from; from++)
		if (*from != '\n' && *from != '\r')
			text[size++] = *from;
	if (size % 4 || memchr(text, '-', size) || memchr(text, '_', size) ||
	    !json_text_base64((uint8_t *)text, &size))
		return bytes_of(NULL, 0);
	return bytes_of(text, size);
}

/* Instead of a password, the client may send a hash.  An empty hash matches no password. */
void auth_user_change_password(struct call *call, struct bytes message)
{
	const ProtobufCMessageDescriptor *type =
		&etcdserverpb__auth_user_change_password_request__descriptor;
	struct auth_change *change = call_state(call);
	const Etcdserverpb__AuthUserChangePasswordRequest *request =
		begin(call, type, message, make_set_hash);

	if (!request)
		return;
	if (*request->password) {
		hash(call, message, request->password);
		return;
	}
	change->hash = read_hash(request->hashedpassword);
	run(call, type, message, make_set_hash);
}
