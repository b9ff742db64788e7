/* SPDX-License-Identifier: Apache-2.0 */
/* past.c - names of twins that were removed, before this start or since.
 *
 * The hub's clients may go on writing below such a name, and it may be given anew.  What nobody
 * stamped meanwhile would count as whole objects written then, and stand beside what the next site
 * has replaced.  So each name gets an engine, without which its identity is not certain; that ends
 * at once, and its stamper alone stays, until the next site's takes its place (succession.h). */
#include "sync/daemon/internal.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>

/* A twin that was purged has no identity, and an engine would give it a new one. */
static bool has_identity(struct sync_daemon *daemon, const char *name)
{
	char record[ENROL_NAME_BYTES_MAX + sizeof("/identity")];
	struct arena arena;
	struct bytes value;
	bool found = false;
	enum err e;

	snprintf(record, sizeof(record), "%s/identity", name);
	arena_init(&arena, 64 * KIB);
	e = store_state_get(daemon->reader, bytes_of_string(record), &arena, &found, &value);
	arena_fini(&arena);
	return e || found;
}

enum err past_open(struct sync_daemon *daemon)
{
	struct enrol_site *sites = NULL;
	struct daemon_site *site;
	size_t count = 0;
	enum err e = enrol_hub_list(daemon->hub, &sites, &count);

	for (size_t i = 0; !e && i < count; i++)
		if (sites[i].state == SITE_REMOVED && sites[i].profile == PROFILE_TWIN &&
		    has_identity(daemon, sites[i].name) &&
		    !daemon_add_site(daemon, &sites[i], &site)) /* else a fault, which is logged */
			site->is_removed = site->is_past = true;
	free(sites);
	return e;
}

/* That it was removed; nothing else is left to tell of it. */
static bool is_told(const struct daemon_site *site)
{
	for (int place = 0; place < CARD_PLACES; place++)
		if (!site->cards[place].is_written ||
		    site->cards[place].written.state != CARD_REMOVED)
			return false;
	return true;
}

/* One that was given anew since is no longer removed, or is about to be replaced. */
static bool may_leave(struct daemon_site *site)
{
	return site->is_removed && !site->is_replaced && (site->is_past || is_told(site)) &&
	       (engine_is_ready(site->site->engine) || sync_site_failure(site->site));
}

void past_tick(struct sync_daemon *daemon)
{
	bool any = false;

	list_for_each_safe (node, next, &daemon->past) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);

		if (sync_site_is_succeeded(site->site))
			daemon_free_site(site);
	}
	list_for_each_safe (node, next, &daemon->sites) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);

		if (!may_leave(site) || !sync_site_leave(site->site))
			continue;
		daemon_drop_site(site);
		list_append(&daemon->past, &site->node);
		any = true;
	}
	if (any)
		malloc_trim(0); /* all of them had an engine at once */
}
