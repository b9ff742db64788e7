/* SPDX-License-Identifier: Apache-2.0 */
/* link_events.c - the callbacks of the links: admits peers, and routes each message to its site. */
#include "shim/base/log.h"
#include "sync/enrol/box.h"
#include "sync/host/dates.h"
#include "sync/host/refusal.h"
#include "sync/host/turn.h"
#include "sync/hub/etcd/site_ownership.h"
#include "sync/hub/site_reports.h"
#include "sync/hub/witness_requests.h"
#include "sync/service/internal.h"

#include <stdio.h>

static bool on_credentials(void *context, struct link_credentials *ret_credentials,
			   char why[LINK_PROBLEM_BYTES])
{
	struct sync_daemon *daemon = context;
	struct enrol_credentials pem = {0};
	bool found;

	if (sync_daemon_is_elsewhere(daemon)) {
		snprintf(why, LINK_PROBLEM_BYTES, "%s", PAIR_DUTY_ELSEWHERE);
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

static enum link_verdict on_admit(void *context, const struct link_peer *peer,
				  char why[LINK_PROBLEM_BYTES])
{
	struct sync_daemon *daemon = context;
	enum link_verdict verdict;

	if (sync_daemon_is_elsewhere(daemon)) {
		snprintf(why, LINK_PROBLEM_BYTES, "%s", PAIR_DUTY_ELSEWHERE);
		return LINK_REFUSED;
	}
	verdict = sites_admit(&service_of(daemon)->hub, peer, why);
	if (verdict != LINK_ACCEPTED)
		return verdict;
	/* A hub on an etcd also admits sites that it does not serve yet. */
	if (!etcd_of(daemon)->pauses || !pause_is_on(daemon, peer->name))
		return LINK_ACCEPTED;
	snprintf(why, LINK_PROBLEM_BYTES, PAUSE_AT_HUB);
	return LINK_REFUSED;
}

/* Returns the engine of an edge site, or NULL if there is none or it is about to be replaced. */
static struct daemon_site *own_site(struct sync_daemon *daemon)
{
	struct daemon_site *site = daemon_only_site(daemon);

	return !site || site->is_removed || sync_daemon_is_elsewhere(daemon) ? NULL : site;
}

static void on_up(void *context, struct link *link)
{
	struct sync_daemon *daemon = context;
	struct daemon_site *site =
		daemon->is_hub ? sites_of_peer(&service_of(daemon)->hub, link_peer(link))
			       : own_site(daemon);

	log_info("sync: connected", LOG_STRING("peer", link_peer(link)->name),
		 LOG_STRING("address", link_peer(link)->address));
	daemon->connections++;
	if (!daemon->hub)
		turn_is_linked(daemon, link);
	if ((!site || site->is_hosted) && daemon->options.mirrors &&
	    ownership_up(etcd_of(daemon), link))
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
	if (!ownership_message(etcd_of(context), link, message))
		sync_site_message(link, message);
}

static void on_down(void *context, struct link *link, const char *why)
{
	log_info("sync: disconnected", LOG_STRING("peer", link_peer(link)->name),
		 LOG_STRING("why", why));
	if (!ownership_down(etcd_of(context), link))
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
		link_reply_send(reply, LINK_REFUSED, BYTES_LITERAL(PAIR_DUTY_ELSEWHERE));
	else if (!witness_requests_handle(&service_of(context)->hub, request, reply))
		joins_add(&service_of(context)->hub, request, reply);
}

static void on_report(void *context, const struct link_peer *peer, struct bytes request,
		      struct link_reply *reply)
{
	if (sync_daemon_is_elsewhere(context))
		link_reply_send(reply, LINK_REFUSED, BYTES_LITERAL(PAIR_DUTY_ELSEWHERE));
	else
		site_reports_receive(&service_of(context)->hub, peer, request, reply);
}

enum err service_open_links(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES])
{
	const char *hubs[ENROL_ADDRESSES_MAX];
	struct links_config config = {
		.loop = daemon->loop,
		.listen = daemon->is_hub ? daemon->options.listen : NULL,
		.proxy_protocol_from = daemon->options.proxy_protocol_from,
		.inherited = daemon->options.inherited,
		.hubs = hubs,
		.hub_count = daemon->is_hub ? 0 : daemon->identity.hub_count,
		.bytes_per_second = daemon->options.bytes_per_second,
		.is_metered = daemon->options.is_metered,
		.events = {.context = daemon,
			   .credentials = on_credentials,
			   .admit = on_admit,
			   .up = on_up,
			   .message = on_message,
			   .down = on_down,
			   .state = on_state,
			   .enrol = daemon->is_hub ? on_enrol : NULL,
			   .report = daemon->is_hub ? on_report : NULL},
	};
	enum err e;

	for (size_t i = 0; i < config.hub_count; i++)
		hubs[i] = daemon->identity.hubs[i];
	e = links_new(&config, &daemon->links, problem);
	if (!e && !daemon->is_hub)
		learned_addresses_load(daemon);
	return e;
}
