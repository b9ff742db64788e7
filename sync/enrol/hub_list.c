/* SPDX-License-Identifier: Apache-2.0 */
/* hub_list.c - what people do with the list, and what the daemon reads of it. */
#include "sync/enrol/credentials.h"
#include "sync/enrol/hub_internal.h"

#include "sync/enrol/problem.h"
#include "sync/enrol/text.h"

#include <stdio.h>
#include <stdlib.h>

/* --- removals --------------------------------------------------------------------------------- */

/* NULL: it is not there, or was removed. */
static struct enrol_site *find_present(const struct site_list *list, const char *name)
{
	struct enrol_site *site = list_find(list, bytes_of_string(name));

	return site && site->state != SITE_REMOVED ? site : NULL;
}

static void revoke_site(struct site_list *list, struct enrol_site *site, bool is_shared,
			int64_t now_s)
{
	if (site->state == SITE_INVITED && !site->has_predecessor && !is_shared)
		list_remove(list, site);
	else /* A list may be restored with an earlier key, and a shared list with the token. */
		list_mark_removed(site, now_s);
}

enum err enrol_hub_remove(struct enrol_hub *hub, const char *name, int64_t now_s,
			  char problem[ENROL_PROBLEM_BYTES])
{
	struct enrol_site *site;
	struct hub_change change;
	enum err e;

	pthread_mutex_lock(&hub->change);
	e = hub_change_begin(hub, &change, problem);
	site = find_present(&change.draft, name);
	if (site)
		revoke_site(&change.draft, site, hub_is_shared(hub), now_s);
	else if (!e)
		e = hub_no_such_site(name, problem);
	e = hub_change_end(&change, e, now_s, problem);
	pthread_mutex_unlock(&hub->change);
	return e;
}

static enum err find_unused(const struct site_list *list, const char *name,
			    struct enrol_batch *unused, char problem[ENROL_PROBLEM_BYTES])
{
	const struct enrol_site *named = list_find(list, bytes_of_string(name));

	if (!named)
		return hub_no_such_site(name, problem);
	if (named->state == SITE_INVITED && !list_is_in_batch(list, named))
		return problem_say(problem, ERR_MALFORMED,
				   "this site has a token of its own. Name another site of the "
				   "batch, or leave out --unused to remove this site");
	unused->entries = calloc(list->count, sizeof(*unused->entries));
	if (!unused->entries)
		return problem_no_memory(problem);
	for (size_t i = 0; i < list->count; i++) {
		const struct enrol_site *site = &list->sites[i];

		if (site->state != SITE_INVITED || !list_is_same_token(site, named))
			continue;
		memcpy(unused->entries[unused->count].name.text, site->name, sizeof(site->name));
		unused->entries[unused->count++].outcome = BATCH_REMOVED;
	}
	return ERR_OK;
}

enum err enrol_hub_list_unused(struct enrol_hub *hub, const char *name, struct enrol_batch *unused,
			       char problem[ENROL_PROBLEM_BYTES])
{
	enum err e;

	pthread_mutex_lock(&hub->lock);
	e = find_unused(&hub->list, name, unused, problem);
	pthread_mutex_unlock(&hub->lock);
	return e;
}

enum err enrol_hub_remove_unused(struct enrol_hub *hub, const char *name, int64_t now_s,
				 struct enrol_batch *unused, char problem[ENROL_PROBLEM_BYTES])
{
	struct hub_change change;
	bool is_shared;
	enum err e;

	pthread_mutex_lock(&hub->change);
	e = hub_change_begin(hub, &change, problem);
	is_shared = hub_is_shared(hub);
	if (!e)
		e = find_unused(&change.draft, name, unused, problem);
	/* In reverse order, fewer entries of the sorted list have to move. */
	for (size_t i = unused->count; !e && i--;)
		revoke_site(&change.draft,
			    list_find(&change.draft, bytes_of_string(unused->entries[i].name.text)),
			    is_shared, now_s);
	e = hub_change_end(&change, e, now_s, problem);
	pthread_mutex_unlock(&hub->change);
	return e;
}

bool enrol_hub_begin_purge(struct enrol_hub *hub, const char *name)
{
	bool is_free;

	pthread_mutex_lock(&hub->lock);
	is_free = !hub->purging[0];
	if (is_free)
		snprintf(hub->purging, sizeof(hub->purging), "%s", name);
	pthread_mutex_unlock(&hub->lock);
	return is_free;
}

void enrol_hub_end_purge(struct enrol_hub *hub)
{
	pthread_mutex_lock(&hub->lock);
	hub->purging[0] = 0;
	pthread_mutex_unlock(&hub->lock);
}

/* --- what the hub has of a site --------------------------------------------------------------- */

enum err enrol_hub_take(struct enrol_hub *hub, const char *name, const char *namespaces,
			int64_t now_s, char problem[ENROL_PROBLEM_BYTES])
{
	struct enrol_site *site;
	struct hub_change change;
	enum err e;

	pthread_mutex_lock(&hub->change);
	e = hub_change_begin(hub, &change, problem);
	site = find_present(&change.draft, name);
	if (!e)
		e = site ? hub_check_namespaces(namespaces, problem)
			 : hub_no_such_site(name, problem);
	if (!e && site)
		snprintf(site->namespaces, sizeof(site->namespaces), "%s", namespaces);
	e = hub_change_end(&change, e, now_s, problem);
	pthread_mutex_unlock(&hub->change);
	return e;
}

/* --- reading ---------------------------------------------------------------------------------- */

enum err enrol_hub_list(struct enrol_hub *hub, struct enrol_site **ret_sites, size_t *ret_count)
{
	struct site_list copy = {0};
	bool ok;

	pthread_mutex_lock(&hub->lock);
	ok = list_copy(&hub->list, &copy);
	pthread_mutex_unlock(&hub->lock);
	if (!ok)
		return fault(ERR_NOMEM, "a list of sites");
	*ret_sites = copy.sites;
	*ret_count = copy.count;
	return ERR_OK;
}

enum err enrol_hub_read_list(const char *data_dir, struct enrol_site **ret_sites, size_t *ret_count)
{
	char folder[PATH_BYTES], problem[ENROL_PROBLEM_BYTES];
	struct site_list list = {0};
	enum err e = hub_read_list(folder_of(data_dir, folder), &list, problem);

	if (e) {
		list_fini(&list);
		return e;
	}
	*ret_sites = list.sites;
	*ret_count = list.count;
	return ERR_OK;
}

bool enrol_hub_find(struct enrol_hub *hub, const char *name, struct enrol_site *ret_site)
{
	const struct enrol_site *site;

	pthread_mutex_lock(&hub->lock);
	site = list_find(&hub->list, bytes_of_string(name));
	if (site)
		*ret_site = *site;
	pthread_mutex_unlock(&hub->lock);
	return site != NULL;
}

struct site enrol_hub_shared_cluster(struct enrol_hub *hub)
{
	struct site cluster;

	pthread_mutex_lock(&hub->lock);
	cluster = hub->list.shared_cluster;
	pthread_mutex_unlock(&hub->lock);
	return cluster;
}

bool enrol_hub_credentials(struct enrol_hub *hub, struct enrol_credentials *ret_credentials)
{
	bool copied;

	pthread_mutex_lock(&hub->lock);
	copied = credentials_copy(&hub->ca_pem, &hub->own_pem, &hub->own_key_pem, ret_credentials);
	pthread_mutex_unlock(&hub->lock);
	return copied;
}

/* Why a certificate is not this site's. */
static void say_no(const struct enrol_site *site, const char *name, char why[ENROL_PROBLEM_BYTES])
{
	char when[TIME_TEXT_BYTES];

	if (!site) {
		problem_say(why, ERR_MEMBER_NOT_FOUND,
			    "the hub has no site %.70s. Run `kedge site add %.70s` at the hub, "
			    "then `kedge join --replace -` at the site with the new token",
			    name, name);
	} else if (site->state == SITE_REMOVED) {
		time_print(site->removed_s, when);
		problem_say(
			why, ERR_MEMBER_NOT_FOUND,
			"site %s was removed from the hub at %s. To add it again, run `kedge "
			"site add %s` at the hub, then `kedge join --replace -` at the site with "
			"the new token",
			site->name, when, site->name);
	} else {
		problem_say(why, ERR_MEMBER_NOT_FOUND,
			    "this certificate is of an earlier site named %.63s, or of a replaced "
			    "member; another machine now has that name. This server keeps running "
			    "without sync, and `kedge "
			    "diff` lists its changes that the hub does not have. To reconnect, run "
			    "`kedge site add NEW-NAME` or `kedge site replace %.63s` at "
			    "the hub, then `kedge join --replace -` here with the new token",
			    site->name, site->name);
	}
}

bool enrol_hub_check(struct enrol_hub *hub, const char *common_name, const char *serial,
		     struct enrol_site *ret_site, char why[ENROL_PROBLEM_BYTES])
{
	const struct enrol_site *site;
	bool ok;

	pthread_mutex_lock(&hub->lock);
	site = list_find(&hub->list, bytes_of_string(common_name));
	ok = site && site->state == SITE_JOINED && serial_names_key(serial, site->key);
	if (ok)
		*ret_site = *site;
	else
		say_no(site, common_name, why);
	pthread_mutex_unlock(&hub->lock);
	return ok;
}
