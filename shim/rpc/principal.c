/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/principal.h"

#include "shim/base/limits.h"
#include "shim/rpc/rpc.h"

enum err principal_users(struct rpc_server *server, const struct permission **ret_permissions)
{
	enum err e = auth_cache_refresh(&server->users, server->config.store, server->reader);

	*ret_permissions = &server->users.permissions;
	return e;
}

/* With --client-cert-auth, the certificate's common name is the user.  As in etcd, a certificate
 * without one is an unknown user, who may make only requests that need no permission. */
static enum err of_certificate(const struct rpc_server *server, const struct call_peer *peer,
			       struct arena *arena, struct asker *ret_asker)
{
	const char *common_name = peer->common_name ? peer->common_name : "";
	const char *name;

	if (!server->config.certificates_name_users || peer->by_gateway ||
	    (!peer->common_name && !peer->certificate))
		return ERR_OK;
	name = arena_text(arena, bytes_of_string(common_name));
	if (!name)
		return fault(ERR_NOMEM, "a user's name");
	*ret_asker = (struct asker){name, server->users.permissions.users.record->revision};
	return ERR_OK;
}

/* In a pair, using a token at one member renews it at both. */
static enum err of_token(struct rpc_server *server, const char *token, struct arena *arena,
			 struct asker *ret_asker)
{
	const struct lead_port *lead = &server->config.lead;
	struct simple_token shared;
	enum err e = tokens_find(server->tokens, &server->users.permissions.users, token, arena,
				 ret_asker);

	if (!e && lead->tell_token && tokens_export_if_due(server->tokens, token, &shared))
		lead->tell_token(lead->context, &shared);
	return e;
}

enum err principal_of(struct call *call, struct arena *arena, struct asker *ret_asker)
{
	struct rpc_server *server = call_context(call);
	const struct permission *permissions;
	struct call_peer peer;
	enum err e = principal_users(server, &permissions);

	*ret_asker = (struct asker){.name = ""};
	if (e || !permissions->users.record->enabled)
		return e;
	peer = call_peer(call);
	return peer.token ? of_token(server, peer.token, arena, ret_asker)
			  : of_certificate(server, &peer, arena, ret_asker);
}

bool principal_is_required(const struct permission *permissions)
{
	return permissions->users.record->enabled;
}

struct asker principal_named(const struct permission *permissions, const char *name)
{
	return (struct asker){name, permissions->users.record->revision};
}

/* --- checks ----------------------------------------------------------------------------------- */

/* The user for one check.  The check has its own arena, because a stream can make any number of
 * checks. */
struct access_check {
	struct arena arena;
	struct asker asker;
	const struct permission *permissions;
	bool is_off; /* authentication is disabled */
};

/* Call check_end() afterwards, even after an error. */
static enum err check_begin(struct call *call, struct access_check *check)
{
	enum err e;

	arena_init(&check->arena, CALL_ARENA_BYTES_MAX);
	e = principal_of(call, &check->arena, &check->asker);
	if (!e)
		e = principal_users(call_context(call), &check->permissions);
	check->is_off = !e && !check->permissions->users.record->enabled;
	return e;
}

static enum err check_end(struct access_check *check, enum err e)
{
	arena_fini(&check->arena);
	return e;
}

enum err principal_keep(struct call *call, struct asker *ret_asker)
{
	struct access_check check;
	enum err e = check_begin(call, &check);
	struct asker kept = {.name = ""};

	if (!e && check.asker.revision) {
		kept.name = arena_text(call_arena(call), bytes_of_string(check.asker.name));
		kept.revision = check.asker.revision;
		e = kept.name ? ERR_OK : fault(ERR_NOMEM, "a user's name");
	}
	if (!e)
		*ret_asker = kept;
	return check_end(&check, e);
}

enum err principal_check(struct call *call, enum principal_needs needs)
{
	struct access_check check;
	enum err e;

	if (needs == NEEDS_HANDLER)
		return ERR_OK;
	e = check_begin(call, &check);
	if (!e && needs == NEEDS_ROOT)
		e = permission_check_root(check.permissions, &check.asker);
	else if (!e && !check.is_off && !check.asker.revision)
		e = ERR_AUTH_USER_EMPTY;
	return check_end(&check, e);
}

enum err principal_may_read(struct call *call, struct bytes key, struct bytes end)
{
	struct access_check check;
	enum err e = check_begin(call, &check);

	if (!e)
		e = permission_check_range(check.permissions, &check.asker, MAY_READ, key, end);
	if (!e)
		e = permission_check_revision(check.permissions, &check.asker);
	return check_end(&check, e);
}

enum err principal_may_watch(struct call *call, struct bytes key, struct bytes end)
{
	struct access_check check;
	enum err e = check_begin(call, &check);

	if (!e)
		e = permission_check_range(check.permissions, &check.asker, MAY_READ, key, end);
	return check_end(&check, e);
}

static enum err may_lease(struct store *store, struct access_check *check,
			  enum permission_kind what, int64_t id)
{
	struct lease_info info = {0};
	struct arena keys;
	enum err e;

	arena_init(&keys, CALL_ARENA_BYTES_MAX);
	e = store_lease_info(store, id, true, &keys, &info);
	for (size_t i = 0; !e && i < info.key_count; i++)
		e = permission_check_range(check->permissions, &check->asker, what, info.keys[i],
					   bytes_of(NULL, 0));
	arena_fini(&keys);
	return e == ERR_LEASE_NOT_FOUND ? ERR_OK : e;
}

enum err principal_may_leases(struct call *call, enum permission_kind what, const int64_t *ids,
			      size_t count)
{
	struct rpc_server *server = call_context(call);
	struct access_check check;
	enum err e = check_begin(call, &check);

	if (e || check.is_off)
		return check_end(&check, e);
	if (!check.asker.revision)
		return check_end(&check, ERR_AUTH_USER_EMPTY);
	if (!permission_check_root(check.permissions, &check.asker))
		return check_end(&check, ERR_OK);
	for (size_t i = 0; i < count && !e; i++)
		e = may_lease(server->config.store, &check, what, ids[i]);
	return check_end(&check, e);
}
