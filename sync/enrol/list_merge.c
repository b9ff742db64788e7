/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/list_merge.h"

#include "sync/enrol/problem.h"

/* --- one site; NULL means that a list lacks the site ------------------------------------------ */

static bool has_token_of(const struct enrol_site *a, const struct enrol_site *b)
{
	return a && b && !memcmp(a->verifier, b->verifier, sizeof(a->verifier));
}

static bool is_equal(const struct enrol_site *a, const struct enrol_site *b)
{
	if (!a || !b)
		return a == b;
	return has_token_of(a, b) && a->state == b->state && a->is_shared == b->is_shared &&
	       !memcmp(&a->cluster, &b->cluster, sizeof(a->cluster)) &&
	       !strcmp(a->namespaces, b->namespaces) && a->added_s == b->added_s &&
	       a->token_expires_s == b->token_expires_s && a->joined_s == b->joined_s &&
	       !memcmp(a->key, b->key, sizeof(a->key)) && !strcmp(a->serial, b->serial) &&
	       a->expires_s == b->expires_s && a->removed_s == b->removed_s;
}

static bool is_decided(const struct enrol_site *agreed, const struct enrol_site *site)
{
	if (!agreed || !site)
		return agreed != site;
	return !has_token_of(agreed, site) ||
	       (site->state == SITE_REMOVED) != (agreed->state == SITE_REMOVED);
}

int64_t list_decided_s(const struct enrol_site *site)
{
	return site->removed_s > site->added_s ? site->removed_s : site->added_s;
}

/* With the same token, a site only moves forward: invited, joined, renewed, removed. */
static const struct enrol_site *further(const struct enrol_site *ours,
					const struct enrol_site *theirs)
{
	if (ours->state != theirs->state)
		return ours->state > theirs->state ? ours : theirs;
	if (memcmp(ours->key, theirs->key, sizeof(ours->key)) != 0)
		return theirs;
	return ours->expires_s > theirs->expires_s ? ours : theirs;
}

/* `kedge site add` would have refused, if its hub had known the site. */
static bool is_added_over(const struct enrol_site *ours, const struct enrol_site *theirs)
{
	return ours->state == SITE_INVITED && theirs->state == SITE_JOINED &&
	       memcmp(&ours->cluster, &theirs->cluster, sizeof(ours->cluster)) != 0;
}

static const struct enrol_site *choose(const struct enrol_site *agreed,
				       const struct enrol_site *ours,
				       const struct enrol_site *theirs, bool was_known)
{
	if (has_token_of(ours, theirs) &&
	    (ours->state == SITE_REMOVED) != (theirs->state == SITE_REMOVED))
		return further(ours, theirs);
	if (is_equal(ours, agreed))
		return theirs;
	if (is_equal(theirs, agreed))
		return ours;
	if (is_decided(agreed, ours) != is_decided(agreed, theirs))
		return is_decided(agreed, ours) ? ours : theirs;
	if (!ours || !theirs)
		return ours ? ours : theirs;
	if (has_token_of(ours, theirs))
		return further(ours, theirs);
	if (!was_known && is_added_over(ours, theirs))
		return theirs;
	return list_decided_s(ours) > list_decided_s(theirs) ? ours : theirs;
}

/* Namespaces are set independently of the other fields, so the losing side may have changed
 * them. */
static void take_namespaces(const struct enrol_site *agreed, const struct enrol_site *from,
			    struct enrol_site *site)
{
	if (agreed && from && strcmp(from->namespaces, agreed->namespaces) != 0 &&
	    !memcmp(&from->cluster, &site->cluster, sizeof(site->cluster)))
		memcpy(site->namespaces, from->namespaces, sizeof(site->namespaces));
}

static enum err merge_site(const struct list_sides *sides, struct bytes name,
			   struct site_list *merged, char problem[ENROL_PROBLEM_BYTES])
{
	const struct enrol_site *agreed = list_find(sides->agreed, name),
				*ours = list_find(sides->ours, name),
				*theirs = list_find(sides->theirs, name);
	bool was_known = agreed || (sides->lost && list_find(sides->lost, name));
	const struct enrol_site *chosen = choose(agreed, ours, theirs, was_known);
	struct enrol_site *site;

	if (!chosen || list_find(merged, name))
		return ERR_OK;
	site = merged->count < ENROL_SITES_MAX ? list_insert(merged, chosen->name) : NULL;
	if (!site)
		return problem_no_memory(problem);
	*site = *chosen;
	take_namespaces(agreed, ours, site);
	take_namespaces(agreed, theirs, site);
	return ERR_OK;
}

/* --- the whole list --------------------------------------------------------------------------- */

static bool has_addresses_of(const struct site_list *a, const struct site_list *b)
{
	bool is_same = a->address_count == b->address_count;

	for (size_t i = 0; is_same && i < a->address_count; i++)
		is_same = !strcmp(a->addresses[i], b->addresses[i]);
	return is_same;
}

enum err list_merge(const struct list_sides *sides, struct site_list *merged,
		    char problem[ENROL_PROBLEM_BYTES])
{
	const struct site_list *ours = sides->ours, *theirs = sides->theirs;
	const struct site_list *addressed = has_addresses_of(ours, sides->agreed) ? theirs : ours;
	enum err e = ERR_OK;

	merged->shared_cluster = theirs->shared_cluster; /* the ID that the first hub chose */
	memcpy(merged->addresses, addressed->addresses, sizeof(merged->addresses));
	merged->address_count = addressed->address_count;
	for (size_t i = 0; !e && i < theirs->count; i++)
		e = merge_site(sides, bytes_of_string(theirs->sites[i].name), merged, problem);
	for (size_t i = 0; !e && i < ours->count; i++)
		e = merge_site(sides, bytes_of_string(ours->sites[i].name), merged, problem);
	return e;
}
