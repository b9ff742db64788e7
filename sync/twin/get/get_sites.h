/* SPDX-License-Identifier: Apache-2.0 */
/* get_sites.h - the sites that `kedge get` reads, and how current their twins are.
 *
 * The hub reports the states.  The labels are those of the fleet's Site objects.  A twin that the
 * hub does not report is found by its keys, so that no site is left out unnoticed.
 * Ownership: call get_sites_fini() also after a failure. */
#ifndef SYNC_TWIN_GET_GET_SITES_H
#define SYNC_TWIN_GET_GET_SITES_H

#include "sync/core/limits.h"
#include "sync/kube/site_card.h"
#include "sync/twin/client/hub_client.h"
#include "sync/twin/get/get_request.h"

#define GET_SITES_MAX 1000000 /* 100 times the tested number; bounds the list to about 100 MB */

struct get_site {
	char name[ENROL_NAME_BYTES_MAX + 1];
	enum card_state state;
	int64_t last_sync_s; /* Unix time; 0: unknown */
	bool is_selected;
	bool has_held_changes; /* The hub holds changes from the site. */
	bool has_partial_twin;
	bool has_data;	    /* The twin is known to have an object that the hub did not write. */
	bool has_key;	    /* The query has read such an object. */
	bool keeps_objects; /* Its own rules keep objects of the query local. */
	bool has_unknown_rules;
	bool has_match; /* The command has printed one of its objects. */
};

struct get_sites {
	struct get_site *list; /* in the order of their names */
	size_t count;
	size_t capacity;
	/* JSON texts by site name, which need a fraction of the memory of trees. */
	json_t *states;	  /* the hub's Site objects */
	json_t *metadata; /* of the fleet's Site objects */
	json_t *filters;  /* the replicated namespaces of each site that has a filter */
	/* Some Site objects could not be decoded, so the site selector may have missed sites. */
	bool is_incomplete;
};

/* Finds the sites that the request selects.  Returns an exit status; errors go to stderr. */
int get_sites_find(struct get_sites *sites, struct hub_client *hub,
		   const struct get_request *request, int64_t now_s);
void get_sites_fini(struct get_sites *sites);

/* Returns a new Site object with the hub's status and the fleet's metadata; NULL: no memory. */
json_t *get_sites_object(const struct get_sites *sites, const struct get_site *site);

#endif
