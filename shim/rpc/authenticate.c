/* SPDX-License-Identifier: Apache-2.0 */
/* authenticate.c - Auth.Authenticate, which issues a token for a name and a password. */
#include "shim/rpc/rpc_internal.h"

#include "shim/base/log.h"

#include <assert.h>
#include <string.h>

struct login {
	struct password_job password; /* must be the first member */
	const Etcdserverpb__AuthenticateRequest *request;
	uint64_t revision; /* the auth revision from which the hash was read */
};

static_assert(sizeof(struct login) <= AUTH_STATE_BYTES, "room of the call");

static void check(struct call *call);

static enum err find_hash(const struct permission *permissions, const char *name,
			  char hash[PASSWORD_HASH_BYTES])
{
	const Authpb__User *user = users_find(&permissions->users, name);

	if (!permissions->users.record->enabled)
		return ERR_AUTH_NOT_ENABLED;
	if (!user)
		return ERR_AUTH_FAILED;
	if (user->options && user->options->no_password)
		return ERR_AUTH_NO_PASSWORD;
	if (!user->password.len || user->password.len >= PASSWORD_HASH_BYTES)
		return ERR_AUTH_FAILED;
	memcpy(hash, user->password.data, user->password.len);
	hash[user->password.len] = 0;
	return ERR_OK;
}

static void share_token(const struct rpc_server *server, const char *token)
{
	const struct lead_port *lead = &server->config.lead;
	struct simple_token shared;

	if (lead->tell_token && tokens_export(server->tokens, token, &shared))
		lead->tell_token(lead->context, &shared);
}

void rpc_lead_token(struct rpc_server *server, const struct simple_token *token)
{
	tokens_import(server->tokens, token); /* on failure, the client logs in again */
}

static void issue_token(struct call *call, const struct permission *permissions)
{
	Etcdserverpb__AuthenticateResponse response = ETCDSERVERPB__AUTHENTICATE_RESPONSE__INIT;
	struct rpc_server *server = rpc_of(call);
	const struct login *login = call_state(call);
	int64_t head = store_client_head(server->config.store);
	Etcdserverpb__ResponseHeader header = rpc_pb_header(server, head);
	const char *token;
	const struct token_request request = {login->request->name, (uint64_t)head};
	enum err e = tokens_issue(server->tokens, &permissions->users, &request, call_arena(call),
				  &token);

	if (e) {
		call_fail(call, e);
		return;
	}
	share_token(server, token);
	response.header = &header;
	response.token = (char *)(uintptr_t)token;
	rpc_reply_packed(call, &response.base);
}

/* The users may have changed while the password was checked. */
static void on_checked(struct call *call, enum err e)
{
	const struct login *login = call_state(call);
	const struct permission *permissions;

	if (e == ERR_AUTH_FAILED)
		log_warn("authentication failed: invalid user name or password",
			 LOG_STRING("user", login->request->name),
			 LOG_STRING("client", call_peer(call).address));
	if (!e)
		e = principal_users(rpc_of(call), &permissions);
	if (e)
		call_fail(call, e);
	else if (permissions->users.record->revision != login->revision)
		check(call);
	else
		issue_token(call, permissions);
}

static void check(struct call *call)
{
	struct rpc_server *server = rpc_of(call);
	struct login *login = call_state(call);
	const struct permission *permissions;
	enum err e = principal_users(server, &permissions);

	if (!e)
		e = find_hash(permissions, login->request->name, login->password.hash);
	if (e) {
		call_fail(call, e);
		return;
	}
	login->revision = permissions->users.record->revision;
	login->password.call = call;
	login->password.password = login->request->password;
	login->password.on_done = on_checked;
	passwords_do(&server->passwords, &login->password);
}

void auth_authenticate(struct call *call, struct bytes message)
{
	struct login *login = call_state(call);

	login->request =
		rpc_take_request(call, &etcdserverpb__authenticate_request__descriptor, message);
	if (login->request)
		check(call);
}
