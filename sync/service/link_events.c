/* SPDX-License-Identifier: Apache-2.0 */
/* daemon_links.c - what links call: who may come, and to which site a message goes. */
#include "shim/base/log.h"
#include "sync/daemon/asked_witness.h"
#include "sync/daemon/dates.h"
#include "sync/daemon/hosted.h"
#include "sync/daemon/refusal.h"
#include "sync/daemon/turn.h"
#include "sync/enrol/box.h"

#include <stdio.h>

static bool on_credentials(void *context, struct link_credentials *ret_credentials,
			   char why[LINK_PROBLEM_BYTES])
{
	struct sync_daemon *daemon = context;
	struct enrol_credentials pem = {0};
	bool found;

	if (sync_daemon_is_elsewhere(daemon)) {
		snprintf(why, LINK_PROBLEM_BYTES, "%s", LEADING_ELSEWHERE);
		return false;
	}
	if (!daemon->hub && pause_is_on(daemon, "")) {
		snprintf(why, LINK_PROBLEM_BYTES,
			 "sync is paused at this site; run `kedge resume`");
		return false;
	}
	if (!daemon->hub && box_is_out(daemon->data_dir, daemon_wall_s(), why))
		return false;
	found = daemon->hub ? enrol_hub_credentials(daemon->hub, &pem)
			    : enrol_self_credentials(daemon->self, &pem);

	if (!found)
		snprintf(why, LINK_PROBLEM_BYTES, "out of memory");
	*ret_credentials = (struct link_credentials){
		.ca = pem.ca, .certificate = pem.certificate, .key = pem.key};
	return found;
}

static bool on_admit(void *context, const struct link_peer *peer, char why[LINK_PROBLEM_BYTES])
{
	struct sync_daemon *daemon = context;

	if (sync_daemon_is_elsewhere(daemon)) {
		snprintf(why, LINK_PROBLEM_BYTES, "%s", LEADING_ELSEWHERE);
		return false;
	}
	if (!sites_admit(daemon, peer, why))
		return false;
	/* A hub on an etcd also admits sites that it does not serve yet. */
	if (!daemon->pauses || !pause_is_on(daemon, peer->name))
		return true;
	snprintf(why, LINK_PROBLEM_BYTES, PAUSE_AT_HUB);
	return false;
}

/* Of an edge; NULL while it has none, or another one is about to come. */
static struct daemon_site *own_site(struct sync_daemon *daemon)
{
	struct daemon_site *site = daemon_only_site(daemon);

	return !site || site->is_removed || sync_daemon_is_elsewhere(daemon) ? NULL : site;
}

static void on_up(void *context, struct link *link)
{
	struct sync_daemon *daemon = context;
	struct daemon_site *site =
		daemon->is_hub ? sites_of_peer(daemon, link_peer(link)) : own_site(daemon);

	log_info("sync: connected", LOG_STRING("peer", link_peer(link)->name),
		 LOG_STRING("address", link_peer(link)->address));
	if (!daemon->hub)
		turn_is_linked(daemon, link);
	if ((!site || site->is_hosted) && daemon->options.mirrors && hosted_up(daemon, link))
		return;
	if (site && pause_is_on(daemon, site->site->name)) { /* paused since it was admitted */
		link_close(link, daemon->hub ? PAUSE_AT_HUB : "sync is paused at the site");
		return;
	}
	if (!site || sync_site_failure(site->site) || sync_site_up(site->site, link))
		link_close(link, daemon->hub ? "this hub has no such site, or sync with it failed"
					     : "sync has failed at the site, or is restarting");
}

static void on_message(void *context, struct link *link, struct bytes message)
{
	if (!hosted_message(context, link, message))
		sync_site_message(link, message);
}

static void on_down(void *context, struct link *link, const char *why)
{
	log_info("sync: disconnected", LOG_STRING("peer", link_peer(link)->name),
		 LOG_STRING("why", why));
	if (!hosted_down(context, link))
		sync_site_down(link);
}

static void on_state(void *context, const char *hub, const char *text)
{
	struct sync_daemon *daemon = context;

	refusal_note(daemon, text);
	if (!strcmp(text, LINK_LINKED)) {
		daemon->hub_state[0] = 0;
		return;
	}
	if (!sync_daemon_is_elsewhere(daemon))
		log_warn("sync: not connected to the hub", LOG_STRING("hub", hub),
			 LOG_STRING("why", text));
	snprintf(daemon->hub_state, sizeof(daemon->hub_state), "%s: %s", hub, text);
}

static void on_enrol(void *context, struct bytes request, struct link_reply *reply)
{
	if (sync_daemon_is_elsewhere(context))
		link_reply_send(reply, false, BYTES_LITERAL(LEADING_ELSEWHERE));
	else if (!asked_witness(context, request, reply))
		joins_add(context, request, reply);
}

enum err daemon_open_links(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES])
{
	const char *hubs[ENROL_ADDRESSES_MAX];
	struct links_config config = {
		.loop = daemon->loop,
		.listen = daemon->is_hub ? daemon->options.listen : NULL,
		.proxy_protocol_from = daemon->options.proxy_protocol_from,
		.hubs = hubs,
		.hub_count = daemon->is_hub ? 0 : daemon->identity.hub_count,
		.bytes_per_second = daemon->options.bytes_per_second,
		.events = {.context = daemon,
			   .credentials = on_credentials,
			   .admit = on_admit,
			   .up = on_up,
			   .message = on_message,
			   .down = on_down,
			   .state = on_state,
			   .enrol = daemon->is_hub ? on_enrol : NULL},
	};

	for (size_t i = 0; i < config.hub_count; i++)
		hubs[i] = daemon->identity.hubs[i];
	return links_new(&config, &daemon->links, problem);
}

enum err daemon_start_links(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES])
{
	enum err e = links_start(daemon->links, problem);

	daemon->has_links = !e;
	return e;
}

void daemon_close_links(struct sync_daemon *daemon, const char *why)
{
	list_for_each (node, &daemon->sites)
		sync_site_close_links(container_of(node, struct daemon_site, node)->site, why);
}
