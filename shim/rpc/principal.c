/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/asker.h"

#include "shim/base/limits.h"
#include "shim/rpc/rpc.h"

enum err asker_users(struct rpc_server *server, const struct may **ret_may)
{
	enum err e = guard_look(&server->users, server->config.store, server->reader);

	*ret_may = &server->users.may;
	return e;
}

/* A certificate names its user where every client has one (--client-cert-auth).  Without a common
 * name it is a user that there is not, who may ask what needs no permission, as in etcd. */
static enum err of_certificate(const struct rpc_server *server, const struct call_peer *peer,
			       struct arena *arena, struct asker *ret_asker)
{
	const char *said = peer->common_name ? peer->common_name : "";
	const char *name;

	if (!server->config.certificates_name_users || peer->by_gateway ||
	    (!peer->common_name && !peer->certificate))
		return ERR_OK;
	name = arena_text(arena, bytes_of_string(said));
	if (!name)
		return fault(ERR_NOMEM, "a user's name");
	*ret_asker = (struct asker){name, server->users.may.users.record->revision};
	return ERR_OK;
}

/* In a pair, using a token at one member renews it at both. */
static enum err of_token(struct rpc_server *server, const char *token, struct arena *arena,
			 struct asker *ret_asker)
{
	const struct lead_port *lead = &server->config.lead;
	struct simple_token told;
	enum err e = tokens_find(server->tokens, &server->users.may.users, token, arena, ret_asker);

	if (!e && lead->tell_token && tokens_tell_if_due(server->tokens, token, &told))
		lead->tell_token(lead->context, &told);
	return e;
}

enum err asker_of(struct call *call, struct arena *arena, struct asker *ret_asker)
{
	struct rpc_server *server = call_context(call);
	const struct may *may;
	struct call_peer peer;
	enum err e = asker_users(server, &may);

	*ret_asker = (struct asker){.name = ""};
	if (e || !may->users.record->enabled)
		return e;
	peer = call_peer(call);
	return peer.token ? of_token(server, peer.token, arena, ret_asker)
			  : of_certificate(server, &peer, arena, ret_asker);
}

bool asker_is_required(const struct may *may)
{
	return may->users.record->enabled;
}

struct asker asker_named(const struct may *may, const char *name)
{
	return (struct asker){name, may->users.record->revision};
}

/* --- questions -------------------------------------------------------------------------------- */

/* Who asks, for as long as the question takes: a stream may ask without end. */
struct question {
	struct arena arena;
	struct asker asker;
	const struct may *may;
	bool is_off; /* everybody may do everything */
};

/* Also after an error question_end() is due. */
static enum err question_begin(struct call *call, struct question *question)
{
	enum err e;

	arena_init(&question->arena, CALL_ARENA_BYTES_MAX);
	e = asker_of(call, &question->arena, &question->asker);
	if (!e)
		e = asker_users(call_context(call), &question->may);
	question->is_off = !e && !question->may->users.record->enabled;
	return e;
}

static enum err question_end(struct question *question, enum err e)
{
	arena_fini(&question->arena);
	return e;
}

enum err asker_keep(struct call *call, struct asker *ret_asker)
{
	struct question question;
	enum err e = question_begin(call, &question);
	struct asker kept = {.name = ""};

	if (!e && question.asker.revision) {
		kept.name = arena_text(call_arena(call), bytes_of_string(question.asker.name));
		kept.revision = question.asker.revision;
		e = kept.name ? ERR_OK : fault(ERR_NOMEM, "a user's name");
	}
	if (!e)
		*ret_asker = kept;
	return question_end(&question, e);
}

enum err asker_check(struct call *call, enum asker_needs needs)
{
	struct question question;
	enum err e;

	if (needs == NEEDS_HANDLER)
		return ERR_OK;
	e = question_begin(call, &question);
	if (!e && needs == NEEDS_ROOT)
		e = may_manage(question.may, &question.asker);
	else if (!e && !question.is_off && !question.asker.revision)
		e = ERR_AUTH_USER_EMPTY;
	return question_end(&question, e);
}

enum err asker_may_read(struct call *call, struct bytes key, struct bytes end)
{
	struct question question;
	enum err e = question_begin(call, &question);

	if (!e)
		e = may_touch(question.may, &question.asker, MAY_READ, key, end);
	if (!e)
		e = may_have_read(question.may, &question.asker);
	return question_end(&question, e);
}

enum err asker_may_watch(struct call *call, struct bytes key, struct bytes end)
{
	struct question question;
	enum err e = question_begin(call, &question);

	if (!e)
		e = may_touch(question.may, &question.asker, MAY_READ, key, end);
	return question_end(&question, e);
}

static enum err may_lease(struct store *store, struct question *question, enum may_do what,
			  int64_t id)
{
	struct lease_info info = {0};
	struct arena keys;
	enum err e;

	arena_init(&keys, CALL_ARENA_BYTES_MAX);
	e = store_lease_info(store, id, true, &keys, &info);
	for (size_t i = 0; !e && i < info.key_count; i++)
		e = may_touch(question->may, &question->asker, what, info.keys[i],
			      bytes_of(NULL, 0));
	arena_fini(&keys);
	return e == ERR_LEASE_NOT_FOUND ? ERR_OK : e;
}

enum err asker_may_leases(struct call *call, enum may_do what, const int64_t *ids, size_t count)
{
	struct rpc_server *server = call_context(call);
	struct question question;
	enum err e = question_begin(call, &question);

	if (e || question.is_off)
		return question_end(&question, e);
	if (!question.asker.revision)
		return question_end(&question, ERR_AUTH_USER_EMPTY);
	if (!may_manage(question.may, &question.asker))
		return question_end(&question, ERR_OK);
	for (size_t i = 0; i < count && !e; i++)
		e = may_lease(server->config.store, &question, what, ids[i]);
	return question_end(&question, e);
}
