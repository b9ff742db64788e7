/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/member_view.h"

#include "shim/net/server.h"
#include "shim/net/url.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static bool add_id_to_name(struct arena *arena, Etcdserverpb__Member *member)
{
	size_t size = strlen(member->name) + sizeof("-0123456789abcdef");
	char *name = arena_alloc(arena, size);

	if (!name)
		return false;
	snprintf(name, size, "%s-%" PRIx64, member->name, member->id);
	member->name = name;
	return true;
}

static bool show_pair_urls(struct arena *arena, const char *const *urls,
			   Etcdserverpb__Member *member)
{
	size_t count = urls ? strings_count(urls) : 0;
	char **copy;

	if (!count || member->n_peerurls != 1 || strcmp(member->peerurls[0], PEER_URL_DEFAULT) != 0)
		return true;
	copy = arena_calloc(arena, count, sizeof(*copy));
	if (!copy)
		return false;
	for (size_t i = 0; i < count; i++) {
		copy[i] = arena_text(arena, bytes_of_string(urls[i]));
		if (!copy[i])
			return false;
	}
	member->peerurls = copy;
	member->n_peerurls = count;
	return true;
}

/* Whether the URL means the machine of the client that uses it. */
static bool is_local(const char *text)
{
	struct listen_url url;
	struct in_addr address;
	char problem[128];

	if (url_parse(text, &url, problem, sizeof(problem)))
		return false;
	if (url.is_unix)
		return true;
	if (inet_pton(AF_INET, url.host, &address) == 1)
		return !address.s_addr || ntohl(address.s_addr) >> 24 == IN_LOOPBACKNET;
	return !url.host[0] || !strcasecmp(url.host, "localhost") || !strcmp(url.host, "::1") ||
	       !strcmp(url.host, "::");
}

static bool has_client_url(const Etcdserverpb__Member *member, const char *url)
{
	for (size_t i = 0; i < member->n_clienturls; i++)
		if (!strcmp(member->clienturls[i], url))
			return true;
	return false;
}

static void hide_local_urls(const Etcdserverpb__Member *own, Etcdserverpb__Member *other)
{
	size_t kept = 0;

	for (size_t i = 0; i < other->n_clienturls; i++)
		if (!is_local(other->clienturls[i]) || !has_client_url(own, other->clienturls[i]))
			other->clienturls[kept++] = other->clienturls[i];
	other->n_clienturls = kept;
}

enum err member_view_adjust(const struct rpc_server *server, struct arena *arena,
			    Etcdserverpb__Member *members, size_t count)
{
	struct lead_member known[RPC_MEMBERS_MAX];
	size_t known_count = rpc_members(server, known);
	bool ok = true;

	for (size_t i = 0; i < count; i++)
		for (size_t k = 0; k < known_count; k++)
			if (known[k].id == members[i].id)
				ok = ok && show_pair_urls(arena, known[k].pair_urls, &members[i]);
	if (count == 2) {
		size_t own = members[1].id == server->identity.member_id;

		hide_local_urls(&members[own], &members[!own]);
		if (!strcmp(members[0].name, members[1].name))
			ok = ok && add_id_to_name(arena, &members[0]) &&
			     add_id_to_name(arena, &members[1]);
	}
	return ok ? ERR_OK : fault(ERR_NOMEM, "the list of members");
}
