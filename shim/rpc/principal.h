/* SPDX-License-Identifier: Apache-2.0 */
/* principal.h - identifies the user of a request, and authorizes reads.
 *
 * This module checks reads against the current users.  The store's guard checks writes, against the
 * users as of the preceding write (auth_cache.h).  The checks and their order follow
 * AuthInfoFromCtx() in etcd's server/etcdserver/v3_server.go, and its callers.
 *
 * Threads: the loop.  Errors: etcd's errors, and those of the store. */
#ifndef SHIM_RPC_PRINCIPAL_H
#define SHIM_RPC_PRINCIPAL_H

#include "shim/auth/permission.h"
#include "shim/net/call.h"

struct rpc_server;

/* What a method requires before its handler runs. */
enum principal_needs {
	NEEDS_HANDLER, /* nothing: the method is public, or its handler checks */
	NEEDS_USER,    /* any authenticated user */
	NEEDS_ROOT,
};

/* Returns the current permissions, which are valid until the next iteration of the loop. */
enum err principal_users(struct rpc_server *server, const struct permission **ret_permissions);

/* Identifies the user.  The name is empty if the client sent no credentials or authentication is
 * disabled.  It is allocated in the arena. */
enum err principal_of(struct call *call, struct arena *arena, struct asker *ret_asker);

/* The same, with the name in the call's arena.  That arena grows only if there is a user, so a
 * stream may repeat the call while there is none. */
enum err principal_keep(struct call *call, struct asker *ret_asker);

/* Whether authentication is enabled. */
bool principal_is_required(const struct permission *permissions);
/* A user who was identified earlier, to be judged by the current permissions. */
struct asker principal_named(const struct permission *permissions, const char *name);

enum err principal_check(struct call *call, enum principal_needs needs);
enum err principal_may_read(struct call *call, struct bytes key, struct bytes end);
/* As in etcd, a token from a newer auth revision than the current one may watch, but not read. */
enum err principal_may_watch(struct call *call, struct bytes key, struct bytes end);
/* Checks access to every key that is attached to these leases. */
enum err principal_may_leases(struct call *call, enum permission_kind what, const int64_t *ids,
			      size_t count);

#endif
