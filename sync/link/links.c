/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/internal.h"

#include "shim/net/host_port.h"

#include <assert.h>
#include <grpc/support/alloc.h>
#include <stdio.h>
#include <stdlib.h>

static void on_stop(struct loop_task *task);
static void on_stopped(struct loop_task *task);

/* --- making ----------------------------------------------------------------------------------- */

/* host:port, where the host may be [v6]. */
static bool is_address(const char *text, bool needs_host)
{
	const struct host_port parts = host_port_split(bytes_of_string(text));

	if (parts.is_ambiguous || strlen(text) >= LINK_ADDRESS_BYTES || strpbrk(text, "/ ,"))
		return false;
	return needs_host ? parts.host.size && parts.number > 0 : parts.number >= 0;
}

static enum err complain(char *problem, const char *what, const char *text)
{
	snprintf(problem, LINK_PROBLEM_BYTES,
		 "%s %.200s: the address is invalid. Use HOST:PORT or [IPV6]:PORT", what, text);
	return ERR_BAD_MEMBER_URLS;
}

static enum err check(const struct links_config *config, char *problem)
{
	if (config->listen && !is_address(config->listen, false))
		return complain(problem, "cannot listen for sites on", config->listen);
	for (size_t i = 0; i < config->hub_count; i++)
		if (!is_address(config->hubs[i], true))
			return complain(problem, "cannot connect to the hub", config->hubs[i]);
	if (config->hub_count <= LINK_HUBS_MAX)
		return ERR_OK;
	snprintf(problem, LINK_PROBLEM_BYTES, "cannot use %zu hub addresses: the limit is %d",
		 config->hub_count, LINK_HUBS_MAX);
	return ERR_BAD_MEMBER_URLS;
}

static enum err copy(const struct links_config *config, struct links *links)
{
	links->loop = config->loop;
	links->events = config->events;
	links->inherited = config->inherited;
	links->sites_max = config->sites_max ? config->sites_max : LINK_SITES_DEFAULT;
	links->bytes_per_second = config->bytes_per_second;
	links->dialer.backoff.is_metered = config->is_metered;
	if (config->listen && !(links->port_traffic = port_traffic_new()))
		return fault(ERR_NOMEM, "the traffic counters");
	if (config->listen && !(links->listen = strdup(config->listen)))
		return fault(ERR_NOMEM, "an address");
	links->proxy_protocol_from =
		strdup(config->proxy_protocol_from ? config->proxy_protocol_from : "");
	if (!links->proxy_protocol_from)
		return fault(ERR_NOMEM, "a list of subnets");
	links_set_hubs(links, config->hubs, config->hub_count, 0);
	return frame_codec_new(&links->codec);
}

enum err links_new(const struct links_config *config, struct links **ret_links,
		   char problem[LINK_PROBLEM_BYTES])
{
	struct links *links;
	enum err e = check(config, problem);

	if (e)
		return e;
	snprintf(problem, LINK_PROBLEM_BYTES, "out of memory");
	links = calloc(1, sizeof(*links));
	if (!links)
		return fault(ERR_NOMEM, "the links");
	list_init(&links->all);
	list_init(&links->replies);
	links->stop.fn = on_stop;
	links->stopped.fn = on_stopped;
	e = copy(config, links);
	if (!e)
		e = io_new(&links->io, config->hub_count > 0);
	if (e) {
		links_free(links);
		return e;
	}
	*ret_links = links;
	return ERR_OK;
}

enum err links_start(struct links *links, char problem[LINK_PROBLEM_BYTES])
{
	enum err e = links->listen ? port_open(links, problem) : ERR_OK;

	if (!e)
		e = io_start(&links->io);
	if (e)
		return e;
	links->phase = LINKS_STARTED;
	dial_start(links);
	return ERR_OK;
}

void links_free(struct links *links)
{
	if (!links)
		return;
	assert(links->phase == LINKS_NEW || links->phase == LINKS_STOPPED);
	io_stop(&links->io);
	port_free(links);
	loop_free(links->io.loop);
	frame_codec_free(links->codec);
	for (size_t i = 0; i < links->dialer.hub_count; i++)
		free(links->dialer.told[i]);
	port_traffic_free(links->port_traffic);
	free(links->listen);
	free(links->proxy_protocol_from);
	free(links);
}

/* --- stopping --------------------------------------------------------------------------------- */

void links_stop(struct links *links, void (*done)(void *context), void *context)
{
	assert(links->phase == LINKS_STARTED);
	links->phase = LINKS_STOPPING;
	links->on_stopped = done;
	links->stopped_context = context;
	loop_timer_stop(&links->dialer.timer);
	list_for_each (node, &links->all)
		link_close(container_of(node, struct link, at), "kedge is stopping");
	loop_post(links->io.loop, &links->stop);
}

static void on_stop(struct loop_task *task)
{
	struct links *links = container_of(task, struct links, stop);

	links->is_stopping = true;
	replies_refuse(links);
	if (links->port.server)
		server_stop(links->port.server, LINK_CLOSE_MS);
	links_settle(links);
}

void links_settle(struct links *links)
{
	if (!links->is_stopping || links->is_quiet || links->streams)
		return;
	links->is_quiet = true;
	loop_post(links->loop, &links->stopped);
}

static void on_stopped(struct loop_task *task)
{
	struct links *links = container_of(task, struct links, stopped);

	assert(list_is_empty(&links->all));
	links->phase = LINKS_STOPPED;
	links->on_stopped(links->stopped_context);
}

/* --- what the loop hears of a link ------------------------------------------------------------ */

void links_admit(struct link *link)
{
	struct links *links = link->links;

	list_append(&links->all, &link->at);
	snprintf(link->refusal, sizeof(link->refusal), "the site is not registered at this hub");
	if (links->phase != LINKS_STARTED)
		snprintf(link->refusal, sizeof(link->refusal), "kedge is stopping");
	else
		link->admission =
			links->events.admit(links->events.context, &link->peer, link->refusal);
	if (link->admission != LINK_ACCEPTED)
		count(&links->counters.refused_admit, 1);
	loop_post(links->io.loop, &link->answer);
}

void links_up(struct link *link)
{
	struct links *links = link->links;

	if (link->is_shut)
		return;
	link->is_up = true;
	links->up_count++;
	if (link->hub)
		dial_is_up(links, link);
	links->events.up(links->events.context, link);
}

void links_down(struct link *link, const char *why)
{
	struct links *links = link->links;

	if (link->is_up) {
		links->up_count--;
		links->events.down(links->events.context, link, why);
	}
	if (link->hub)
		dial_is_down(links, link, why);
}

/* --- what there is ---------------------------------------------------------------------------- */

bool links_watch(struct links *links, links_watch_fn *fn, void *context)
{
	if (fn && links->watch)
		return false;
	links->watch = fn;
	links->watch_context = context;
	return true;
}

void links_show(struct link *link, bool is_sent, struct bytes message)
{
	const struct links *links = link->links;

	if (links->watch)
		links->watch(links->watch_context, link, is_sent, message);
}

int links_port(const struct links *links)
{
	return links->port.number;
}

size_t links_count(const struct links *links)
{
	return links->up_count;
}

const struct links_counters *links_counters(const struct links *links)
{
	return &links->counters;
}

struct ip_traffic links_traffic(const struct links *links, const char *site)
{
	return links->port_traffic ? port_traffic_get(links->port_traffic, site)
				   : channel_sockets_total();
}
