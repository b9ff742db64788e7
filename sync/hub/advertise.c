/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/advertise.h"

#include "shim/base/crc32c.h"
#include "shim/base/log.h"
#include "sync/core/object/object_json.h"
#include "sync/hub/hub.h"

#include <stdio.h>
#include <stdlib.h>

#define MEMBER "hub-addresses" /* of a site's record */
#define WRITES_MAX 32 /* in one tick, so that the reports of machines do not wait for long */
#define RETRY_MS 10000
#define NAMES_MAX 5 /* in the text of a problem */

static const char current[] = "current", outdated[] = "outdated", unknown[] = "unknown";

static bool is_pair(const struct sync_hub *hub)
{
	return hub->daemon->leading.pair.number;
}

static bool is_active(const struct sync_hub *hub)
{
	return hub->daemon->hub && (hub->advertise.list.count || is_pair(hub));
}

static void read_record(const struct sync_hub *hub, const char *site, struct address_list *known)
{
	const char *text = object_json_text(site_records_get(hub, site), MEMBER);

	address_list_parse(known, bytes_of_string(text), LINK_HUBS_MAX);
}

/* --- the hello -------------------------------------------------------------------------------- */

/* The text of a list with one address is that address. */
static struct bytes offer_for(const struct advertise *advertise, const struct sync_conn *conn)
{
	const char *known = conn->known_addresses;
	bool is_due = known && known[0] &&
		      (advertise->is_configured || address_list_has(&advertise->list, known));

	return bytes_of_string(is_due ? advertise->text : "");
}

struct bytes advertise_send(struct sync_hub *hub, struct sync_conn *conn)
{
	struct bytes offer = offer_for(&hub->advertise, conn);

	conn->sent_addresses = crc32c(0, offer);
	return offer;
}

void advertise_receive(struct sync_conn *conn, struct bytes known)
{
	char text[ADDRESS_LIST_TEXT_BYTES];
	struct address_list list;

	address_list_parse(&list, known, LINK_HUBS_MAX);
	free(conn->known_addresses);
	conn->known_addresses = strdup(address_list_print(&list, text));
}

/* --- the records ------------------------------------------------------------------------------ */

struct address_update {
	struct advertise *advertise;
	char known[ADDRESS_LIST_TEXT_BYTES];
};

static bool edit_record(void *context, json_t *record, char problem[PROBLEM_BYTES])
{
	const struct address_update *update = context;

	snprintf(problem, PROBLEM_BYTES, "out of memory");
	return !json_object_set_new(record, MEMBER, json_string(update->known));
}

static void on_written(void *context, const char *problem)
{
	struct address_update *update = context;

	update->advertise->writes--;
	if (problem)
		update->advertise->retry_ms = daemon_now_ms() + RETRY_MS;
	free(update);
}

static void update_record(struct sync_hub *hub, const struct sync_conn *conn)
{
	const char *site = link_peer(conn->link)->name;
	struct address_list recorded, known;
	struct address_update *update;

	read_record(hub, site, &recorded);
	if (!recorded.count && !is_active(hub))
		return;
	address_list_parse(&known, bytes_of_string(conn->known_addresses), LINK_HUBS_MAX);
	update = address_list_is_same(&recorded, &known) ? NULL : malloc(sizeof(*update));
	if (!update)
		return;
	update->advertise = &hub->advertise;
	address_list_print(&known, update->known);
	hub->advertise.writes++;
	site_records_update(hub, site,
			    &(struct site_record_update){edit_record, on_written, update});
}

/* --- lifecycle -------------------------------------------------------------------------------- */

void advertise_open(struct sync_hub *hub)
{
	struct advertise *advertise = &hub->advertise;
	char problem[ENROL_PROBLEM_BYTES];

	address_list_parse(&advertise->list, bytes_of_string(hub->daemon->options.advertise),
			   ENROL_ADDRESSES_MAX);
	address_list_print(&advertise->list, advertise->text);
	advertise->is_configured = advertise->list.count;
	if (enrol_hub_set_default_addresses(hub->daemon->data_dir, &advertise->list, problem))
		log_warn("hub: cannot store sync-advertise as the default for new tokens",
			 LOG_STRING("error", problem));
}

static void tick_site(struct sync_hub *hub, struct sync_site *site, bool may_write)
{
	bool has_news = false;

	list_for_each (node, &site->conns) {
		const struct sync_conn *conn = container_of(node, struct sync_conn, node);
		struct bytes offer = offer_for(&hub->advertise, conn);

		if (!conn->known_addresses || !conn->status.ready)
			continue;
		has_news |= offer.size && crc32c(0, offer) != conn->sent_addresses;
		if (may_write && hub->advertise.writes < WRITES_MAX)
			update_record(hub, conn);
	}
	if (has_news)
		engine_repeat_hello(site->engine);
}

void advertise_tick(struct sync_hub *hub)
{
	struct advertise *advertise = &hub->advertise;
	bool may_write = !advertise->writes && site_records_are_known(hub) &&
			 daemon_now_ms() >= advertise->retry_ms;

	if (!advertise->is_configured && (is_pair(hub) || hub->daemon->options.mirrors)) {
		enrol_hub_latest_addresses(hub->daemon->hub, &advertise->list);
		if (advertise->list.count == 1) /* It may or may not lead to a load balancer. */
			advertise->list.count = 0;
		address_list_print(&advertise->list, advertise->text);
	}
	list_for_each (node, &hub->daemon->sites)
		tick_site(hub, container_of(node, struct daemon_site, node)->site, may_write);
}

/* --- status ----------------------------------------------------------------------------------- */

const char *advertise_state(const struct sync_hub *hub, const char *site)
{
	const struct advertise *advertise = &hub->advertise;
	struct address_list known;
	struct enrol_site listed;

	if (!is_active(hub) || !enrol_hub_find(hub->daemon->hub, site, &listed) ||
	    listed.state != SITE_JOINED)
		return NULL;
	read_record(hub, site, &known);
	if (!known.count || !advertise->list.count)
		return unknown;
	if (address_list_has_all(&known, &advertise->list))
		return current;
	if (advertise->is_configured ||
	    (known.count == 1 && address_list_has_all(&advertise->list, &known)))
		return outdated;
	return unknown;
}

static void report_sites(const struct sync_hub *hub, const char *state, struct problems *problems)
{
	struct problem problem = problem_of(PROBLEM_SITES_LACK_ADDRESSES, NULL);
	char names[NAMES_MAX * (ENROL_NAME_BYTES_MAX + 2)], *end = names;
	size_t count = 0;

	for (size_t i = 0; i < hub->fleet->count; i++) {
		const char *name = hub->fleet->sites[i].enrolled.name;

		if (advertise_state(hub, name) == state && ++count <= NAMES_MAX)
			end = stpcpy(stpcpy(end, count > 1 ? ", " : ""), name);
	}
	if (!count)
		return;
	if (state == unknown)
		problem.severity = SEVERITY_UNKNOWN;
	if (!hub->advertise.is_configured)
		problem.remedy = "Set sync-advertise on both members to the addresses at which "
				 "sites reach the pair.";
	problems_report(problems, problem,
			"Sites that %s, and may not follow a failover (%zu): %s%s.",
			state == unknown ? "are not known to have the addresses of this pair"
					 : "lack an address of this pair",
			count, names, count > NAMES_MAX ? " and others" : "");
}

/* This is a problem of the hub.  A problem of a site would stop rollouts to that site. */
void advertise_add_problems(const struct sync_hub *hub, struct problems *problems)
{
	if (!is_pair(hub))
		return;
	report_sites(hub, outdated, problems);
	report_sites(hub, unknown, problems);
}
