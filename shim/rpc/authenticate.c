/* SPDX-License-Identifier: Apache-2.0 */
/* authenticate.c - Auth.Authenticate: a token for a name and a password. */
#include "shim/rpc/rpc_internal.h"

#include "shim/base/log.h"

#include <assert.h>
#include <string.h>

struct login {
	struct password_job password; /* first */
	const Etcdserverpb__AuthenticateRequest *request;
	uint64_t revision; /* of the users whose hash is checked */
};

static_assert(sizeof(struct login) <= AUTH_STATE_BYTES, "room of the call");

static void check(struct call *call);

static enum err find_hash(const struct may *may, const char *name, char hash[PASSWORD_HASH_BYTES])
{
	const Authpb__User *user = users_find(&may->users, name);

	if (!may->users.record->enabled)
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

static void tell_other(const struct rpc_server *server, const char *token)
{
	const struct lead_port *lead = &server->config.lead;
	struct simple_token told;

	if (lead->tell_token && tokens_tell(server->tokens, token, &told))
		lead->tell_token(lead->context, &told);
}

void rpc_lead_token(struct rpc_server *server, const struct simple_token *token)
{
	tokens_learn(server->tokens, token); /* without it the client asks for a new one */
}

static void give_token(struct call *call, const struct may *may)
{
	Etcdserverpb__AuthenticateResponse response = ETCDSERVERPB__AUTHENTICATE_RESPONSE__INIT;
	struct rpc_server *server = rpc_of(call);
	const struct login *login = call_state(call);
	int64_t head = store_head(server->config.store);
	Etcdserverpb__ResponseHeader header = rpc_pb_header(server, head);
	const char *token;
	enum err e = tokens_give(server->tokens, &may->users, login->request->name, (uint64_t)head,
				 call_arena(call), &token);

	if (e) {
		call_fail(call, e);
		return;
	}
	tell_other(server, token);
	response.header = &header;
	response.token = (char *)(uintptr_t)token;
	rpc_reply_packed(call, &response.base);
}

/* The users may have changed while the password was checked. */
static void on_checked(struct call *call, enum err e)
{
	const struct login *login = call_state(call);
	const struct may *may;

	if (e == ERR_AUTH_FAILED)
		log_warn("authentication failed: invalid user name or password",
			 LOG_STRING("user", login->request->name),
			 LOG_STRING("client", call_peer(call).address));
	if (!e)
		e = asker_users(rpc_of(call), &may);
	if (e)
		call_fail(call, e);
	else if (may->users.record->revision != login->revision)
		check(call);
	else
		give_token(call, may);
}

static void check(struct call *call)
{
	struct rpc_server *server = rpc_of(call);
	struct login *login = call_state(call);
	const struct may *may;
	enum err e = asker_users(server, &may);

	if (!e)
		e = find_hash(may, login->request->name, login->password.hash);
	if (e) {
		call_fail(call, e);
		return;
	}
	login->revision = may->users.record->revision;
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
