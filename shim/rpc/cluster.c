/* SPDX-License-Identifier: Apache-2.0 */
/* cluster.c - the service etcdserverpb.Cluster, for one member or two, of which clients can change
 * the peer URLs and no more.
 *
 * What etcd refuses is refused with its words.  What etcd would do, growing or shrinking the
 * cluster, is refused with the verb of kedge that does the like. */
#include "shim/rpc/rpc_internal.h"

#include "shim/base/limits.h"
#include "shim/net/host_port.h"
#include "shim/net/server.h"
#include "shim/rpc/member_view.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

/* kubeadm and others take it for granted that a member has a peer URL. */
static const char *const default_peer_urls[] = {PEER_URL_DEFAULT, NULL};

/* --- members --- */

static enum lead who_leads(const struct rpc_server *server)
{
	const struct lead_port *lead = &server->config.lead;

	return lead->who ? lead->who(lead->context) : LEAD_ALONE;
}

static const struct lead_member *other_member(const struct rpc_server *server)
{
	const struct lead_port *lead = &server->config.lead;

	return lead->other ? lead->other(lead->context) : NULL;
}

struct lead_member rpc_lead_self(const struct rpc_server *server)
{
	const struct rpc_config *config = &server->config;

	return (struct lead_member){
		.id = server->identity.member_id,
		.name = config->name,
		.client_urls = config->client_urls,
		.peer_urls = config->peer_urls ? config->peer_urls : default_peer_urls,
		.pair_urls = config->lead.pair_urls ? config->lead.pair_urls(config->lead.context)
						    : NULL,
	};
}

size_t rpc_members(const struct rpc_server *server, struct lead_member members[RPC_MEMBERS_MAX])
{
	const struct lead_member own = rpc_lead_self(server), *other = other_member(server);

	members[other && other->id < own.id] = own;
	if (other)
		members[other->id >= own.id] = *other;
	return other ? 2 : 1;
}

uint64_t rpc_leader(const struct rpc_server *server)
{
	const struct lead_member *other;

	switch (who_leads(server)) {
	case LEAD_ALONE:
	case LEAD_HERE:
		return server->identity.member_id;
	case LEAD_THERE:
		other = other_member(server);
		return other ? other->id : 0;
	case LEAD_NOBODY:
	case LEAD_UNSURE:
		break;
	}
	return 0;
}

bool rpc_is_member(const struct rpc_server *server, uint64_t id)
{
	const struct lead_member *other = other_member(server);

	return id == server->identity.member_id || (other && id == other->id);
}

/* protobuf-c wants pointers to what it does not change. */
static char **copy_urls(struct arena *arena, const char *const *urls, size_t *ret_count)
{
	size_t count = strings_count(urls);
	char **copy = arena_calloc(arena, count + 1, sizeof(*copy));

	for (size_t i = 0; copy && i < count; i++) {
		copy[i] = arena_text(arena, bytes_of_string(urls[i]));
		if (!copy[i])
			return NULL;
	}
	*ret_count = count;
	return copy;
}

static bool fill_member(struct arena *arena, const struct lead_member *from,
			Etcdserverpb__Member *member)
{
	etcdserverpb__member__init(member);
	member->id = from->id;
	member->name = arena_text(arena, bytes_of_string(from->name));
	member->peerurls = copy_urls(arena, from->peer_urls, &member->n_peerurls);
	member->clienturls = copy_urls(arena, from->client_urls, &member->n_clienturls);
	return member->name && member->peerurls && member->clienturls;
}

/* --- the list --- */

/* In the call's memory, by id. */
struct member_list {
	Etcdserverpb__Member members[RPC_MEMBERS_MAX];
	Etcdserverpb__Member *pointers[RPC_MEMBERS_MAX];
	size_t count;
};

/* With the peer URLs that the members were started with. */
static enum err list_as_started(struct call *call, struct member_list *list)
{
	struct lead_member from[RPC_MEMBERS_MAX];

	list->count = rpc_members(rpc_of(call), from);
	for (size_t i = 0; i < list->count; i++) {
		list->pointers[i] = &list->members[i];
		if (!fill_member(call_arena(call), &from[i], &list->members[i]))
			return fault(ERR_NOMEM, "the list of members");
	}
	return ERR_OK;
}

/* Who starts a server with other peer URLs than before waits until the list has those. */
static bool is_update_of(const Kedge__Cluster__Update *update, const Etcdserverpb__Member *member)
{
	if (update->id != member->id || update->n_started_with != member->n_peerurls)
		return false;
	for (size_t i = 0; i < member->n_peerurls; i++)
		if (strcmp(update->started_with[i], member->peerurls[i]) != 0)
			return false;
	return true;
}

/* The member then points into the record. */
static void update_member(Etcdserverpb__Member *member, const Kedge__Cluster__Record *record)
{
	for (size_t i = 0; i < record->n_updates; i++) {
		if (is_update_of(record->updates[i], member)) {
			member->peerurls = record->updates[i]->peer_urls;
			member->n_peerurls = record->updates[i]->n_peer_urls;
			return;
		}
	}
}

/* For this turn of the loop. */
static enum err list_as_it_is(struct call *call, struct member_list *list)
{
	const Kedge__Cluster__Record *record;
	enum err e = cluster_record_get(&rpc_of(call)->cluster, &record);

	if (!e)
		e = list_as_started(call, list);
	for (size_t i = 0; !e && i < list->count; i++)
		update_member(&list->members[i], record);
	return e ? e
		 : member_view_adjust(rpc_of(call), call_arena(call), list->members, list->count);
}

static bool has_one_of(const Etcdserverpb__Member *member, char *const *urls, size_t count)
{
	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < member->n_peerurls; k++)
			if (!strcmp(member->peerurls[k], urls[i]))
				return true;
	return false;
}

void cluster_member_list(struct call *call, struct bytes message)
{
	Etcdserverpb__MemberListResponse response = ETCDSERVERPB__MEMBER_LIST_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header = rpc_pb_header(rpc_of(call), 0);
	struct member_list list;
	enum err e;

	if (!rpc_take_numbers(call, message, NULL, 0))
		return;
	e = list_as_it_is(call, &list);
	if (e) {
		call_fail(call, e);
		return;
	}
	response.header = &header;
	response.members = list.pointers;
	response.n_members = list.count;
	rpc_reply_packed(call, &response.base);
}

/* --- MemberUpdate --- */

struct updating {
	struct rpc_write write;	 /* first: the state of a write's call begins with it */
	struct member_list list; /* as started; the writer makes it the answer */
	Kedge__Cluster__Update update;
	Kedge__Cluster__Update *updates[RPC_MEMBERS_MAX]; /* of the new record */
};

static_assert(sizeof(struct updating) <= CLUSTER_STATE_BYTES, "room of the call");

/* That of the other box stays, also while it is away; those of boxes that were replaced go. */
static Kedge__Cluster__Update *update_to_keep(const struct updating *updating,
					      const Kedge__Cluster__Record *record)
{
	const struct member_list *list = &updating->list;

	for (size_t i = 0; i < record->n_updates; i++) {
		uint64_t id = record->updates[i]->id;

		if (id != updating->update.id &&
		    (list->count == 1 || id == list->members[0].id || id == list->members[1].id))
			return record->updates[i];
	}
	return NULL;
}

static enum err update_on_writer(struct apply *apply, void *context)
{
	struct updating *updating = context;
	const Kedge__Cluster__Update *update = &updating->update;
	Kedge__Cluster__Record *record;
	enum err e = cluster_record_read(apply, &updating->write.results, &record);

	if (e)
		return e;
	updating->updates[0] = &updating->update;
	updating->updates[1] = update_to_keep(updating, record);
	record->updates = updating->updates;
	record->n_updates = updating->updates[1] ? 2 : 1;
	for (size_t i = 0; i < updating->list.count; i++) {
		Etcdserverpb__Member *member = &updating->list.members[i];

		update_member(member, record);
		if (member->id != update->id &&
		    has_one_of(member, update->peer_urls, update->n_peer_urls))
			return ERR_PEER_URL_EXISTS;
	}
	return cluster_record_write(apply, &updating->write.results, record);
}

static void update_reply(struct call *call, const struct op *op)
{
	Etcdserverpb__MemberUpdateResponse response = ETCDSERVERPB__MEMBER_UPDATE_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header = rpc_pb_header(rpc_of(call), 0);
	struct updating *updating = call_state(call);

	(void)op;
	/* The update is committed.  Without memory the list is sent as configured. */
	member_view_adjust(rpc_of(call), call_arena(call), updating->list.members,
			   updating->list.count);
	response.header = &header;
	response.members = updating->list.pointers;
	response.n_members = updating->list.count;
	rpc_reply_packed(call, &response.base);
}

static bool are_too_many(char *const *urls, size_t count)
{
	size_t size = 0;

	for (size_t i = 0; i < count; i++)
		size += strlen(urls[i]);
	return count > PEER_URLS_MAX || size > PEER_URLS_BYTES_MAX;
}

/* etcd takes any text for a URL here, in any order, and none at all: its client checks them. */
static enum err update_prepare(struct call *call, const Etcdserverpb__MemberUpdateRequest *request)
{
	struct updating *updating = call_state(call);
	Kedge__Cluster__Update *update = &updating->update;
	enum err e = list_as_started(call, &updating->list);

	for (size_t i = 0; !e && i < updating->list.count; i++) {
		const Etcdserverpb__Member *member = &updating->list.members[i];

		if (member->id != request->id)
			continue;
		if (are_too_many(request->peerurls, request->n_peerurls))
			return ERR_REQUEST_TOO_LARGE;
		kedge__cluster__update__init(update);
		update->id = member->id;
		update->started_with = member->peerurls;
		update->n_started_with = member->n_peerurls;
		update->peer_urls = request->peerurls;
		update->n_peer_urls = request->n_peerurls;
		return rpc_know_asker(call);
	}
	return e ? e : ERR_MEMBER_NOT_FOUND;
}

void cluster_member_update(struct call *call, struct bytes message)
{
	const Etcdserverpb__MemberUpdateRequest *request =
		rpc_take_request(call, &etcdserverpb__member_update_request__descriptor, message);
	enum err e;

	if (!request)
		return;
	e = update_prepare(call, request);
	if (e)
		call_fail(call, e);
	else
		rpc_apply(call, update_on_writer, update_reply);
}

/* --- what cannot be done --- */

static bool is_scheme(const char *url, const char *scheme)
{
	return !strncasecmp(url, scheme, strlen(scheme));
}

static bool is_host_and_port(const char *text)
{
	const char *end = text + strcspn(text, "/?#");
	const char *at = memchr(text, '@', (size_t)(end - text));
	const char *host = at ? at + 1 : text;
	const struct host_port parts = host_port_split(bytes_of(host, (size_t)(end - host)));

	return parts.port.data && !parts.is_ambiguous &&
	       strspn((const char *)parts.port.data, "0123456789") == parts.port.size &&
	       *end != '/'; /* no path */
}

static bool has_control_characters(const char *text)
{
	for (; *text; text++) {
		if ((unsigned char)*text < 0x20 || *text == 0x7f)
			return true;
	}
	return false;
}

/* NewURLs() in client/pkg/types/urls.go. */
static bool is_peer_url(const char *url)
{
	url += strspn(url, " \t\n\v\f\r");
	if (has_control_characters(url))
		return false;
	if (is_scheme(url, "unix:") || is_scheme(url, "unixs:"))
		return true;
	if (is_scheme(url, "http://"))
		return is_host_and_port(url + strlen("http://"));
	return is_scheme(url, "https://") && is_host_and_port(url + strlen("https://"));
}

static enum err check_peer_urls(struct call *call, char *const *urls, size_t count)
{
	struct member_list list;
	enum err e = count ? ERR_OK : ERR_BAD_MEMBER_URLS;

	for (size_t i = 0; i < count && !e; i++)
		if (!is_peer_url(urls[i]))
			e = ERR_BAD_MEMBER_URLS;
	if (!e)
		e = principal_check(call, NEEDS_ROOT);
	if (!e)
		e = list_as_it_is(call, &list);
	if (e)
		return e;
	for (size_t i = 0; i < list.count; i++)
		if (has_one_of(&list.members[i], urls, count))
			return ERR_PEER_URL_EXISTS;
	return ERR_PAIR_INSTEAD;
}

void cluster_member_add(struct call *call, struct bytes message)
{
	const Etcdserverpb__MemberAddRequest *request =
		rpc_take_request(call, &etcdserverpb__member_add_request__descriptor, message);

	if (request)
		call_fail(call, check_peer_urls(call, request->peerurls, request->n_peerurls));
}

void cluster_member_remove(struct call *call, struct bytes message)
{
	uint64_t id;

	if (!rpc_take_numbers(call, message, &id, 1))
		return;
	if (!rpc_is_member(rpc_of(call), id))
		call_fail(call, ERR_MEMBER_NOT_FOUND);
	else
		call_fail(call,
			  other_member(rpc_of(call)) ? ERR_PAIR_STAYS : ERR_NOT_ENOUGH_MEMBERS);
}

void cluster_member_promote(struct call *call, struct bytes message)
{
	uint64_t id;

	if (!rpc_take_numbers(call, message, &id, 1))
		return;
	call_fail(call, rpc_is_member(rpc_of(call), id) ? ERR_NOT_LEARNER : ERR_MEMBER_NOT_FOUND);
}
