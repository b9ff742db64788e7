/* SPDX-License-Identifier: Apache-2.0 */
/* cluster.c - the service etcdserverpb.Cluster, for one member or two, which stay as they are.
 *
 * What etcd refuses is refused with its words.  What etcd would do, growing or shrinking the
 * cluster, is refused with the verb of kedge that does the like. */
#include "shim/rpc/rpc_internal.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

/* kubeadm and others take it for granted that a member has a peer URL. */
static const char *const default_peer_urls[] = {"http://localhost:2380", NULL};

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

static size_t count_urls(const char *const *urls)
{
	size_t count = 0;

	while (urls[count])
		count++;
	return count;
}

/* protobuf-c wants pointers to what it does not change. */
static char **copy_urls(struct arena *arena, const char *const *urls, size_t count)
{
	char **copy = arena_calloc(arena, count + 1, sizeof(*copy));

	for (size_t i = 0; copy && i < count; i++) {
		size_t size;

		assert(urls[i]);
		size = strlen(urls[i]) + 1;
		copy[i] = arena_alloc(arena, size);
		if (!copy[i])
			return NULL;
		memcpy(copy[i], urls[i], size);
	}
	return copy;
}

static bool fill_member(struct arena *arena, const struct lead_member *from,
			Etcdserverpb__Member *member)
{
	const char *name[] = {from->name, NULL};
	char **name_copy = copy_urls(arena, name, 1);

	etcdserverpb__member__init(member);
	member->n_peerurls = count_urls(from->peer_urls);
	member->n_clienturls = count_urls(from->client_urls);
	member->peerurls = copy_urls(arena, from->peer_urls, member->n_peerurls);
	member->clienturls = copy_urls(arena, from->client_urls, member->n_clienturls);
	if (!name_copy || !member->peerurls || !member->clienturls)
		return false;
	member->id = from->id;
	member->name = name_copy[0];
	return true;
}

void cluster_member_list(struct call *call, struct bytes message)
{
	Etcdserverpb__MemberListResponse response = ETCDSERVERPB__MEMBER_LIST_RESPONSE__INIT;
	Etcdserverpb__ResponseHeader header = rpc_pb_header(rpc_of(call), 0);
	Etcdserverpb__Member members[RPC_MEMBERS_MAX], *pointers[RPC_MEMBERS_MAX];
	struct lead_member from[RPC_MEMBERS_MAX];
	size_t count = rpc_members(rpc_of(call), from);

	if (!rpc_take_numbers(call, message, NULL, 0))
		return;
	for (size_t i = 0; i < count; i++) {
		pointers[i] = &members[i];
		if (!fill_member(call_arena(call), &from[i], &members[i])) {
			call_fail(call, fault(ERR_NOMEM, "the list of members"));
			return;
		}
	}
	response.header = &header;
	response.members = pointers;
	response.n_members = count;
	rpc_reply_packed(call, &response.base);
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
	const char *colon = NULL;

	if (*host == '[') {
		const char *bracket = memchr(host, ']', (size_t)(end - host));

		if (!bracket || bracket + 1 >= end || bracket[1] != ':')
			return false;
		colon = bracket + 1;
	} else {
		colon = memchr(host, ':', (size_t)(end - host));
	}
	if (!colon)
		return false;
	for (const char *digit = colon + 1; digit < end; digit++) {
		if (!isdigit((unsigned char)*digit))
			return false;
	}
	return *end != '/'; /* no path */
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

static bool is_peer_url_of_member(const struct rpc_server *server, const char *url)
{
	struct lead_member members[RPC_MEMBERS_MAX];
	size_t count = rpc_members(server, members);

	for (size_t i = 0; i < count; i++)
		for (const char *const *own = members[i].peer_urls; *own; own++)
			if (!strcmp(*own, url))
				return true;
	return false;
}

static enum err check_peer_urls(struct call *call, char *const *urls, size_t count)
{
	const struct rpc_server *server = rpc_of(call);
	enum err e = count ? ERR_OK : ERR_BAD_MEMBER_URLS;

	for (size_t i = 0; i < count && !e; i++)
		if (!is_peer_url(urls[i]))
			e = ERR_BAD_MEMBER_URLS;
	if (!e)
		e = asker_check(call, NEEDS_ROOT);
	if (e)
		return e;
	for (size_t i = 0; i < count; i++) {
		if (is_peer_url_of_member(server, urls[i]))
			return ERR_PEER_URL_EXISTS;
	}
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

void cluster_member_update(struct call *call, struct bytes message)
{
	const Etcdserverpb__MemberUpdateRequest *request =
		rpc_take_request(call, &etcdserverpb__member_update_request__descriptor, message);

	if (!request)
		return;
	if (!rpc_is_member(rpc_of(call), request->id))
		call_fail(call, ERR_MEMBER_NOT_FOUND);
	else
		call_finish(call, STATUS_UNIMPLEMENTED,
			    "kedge: a server without peers has no peer URLs to change");
}

void cluster_member_promote(struct call *call, struct bytes message)
{
	uint64_t id;

	if (!rpc_take_numbers(call, message, &id, 1))
		return;
	call_fail(call, rpc_is_member(rpc_of(call), id) ? ERR_NOT_LEARNER : ERR_MEMBER_NOT_FOUND);
}
