/* SPDX-License-Identifier: Apache-2.0 */
/* list.h - sites.txt: the sites of a hub as a text for people.  Internal to sync/enrol.
 *
 * Lines "name: value"; `site:` begins the next site.  Empty lines and comments (#) are ignored,
 * except for the comment that stores enrol_site.has_predecessor.  An unknown name is refused, so
 * that a typing error does not go unnoticed.
 *
 * Ownership: zeroed memory is an empty list; list_fini().  Threads: one at a time.
 * Errors: DAMAGED with the line and what is wrong; NOMEM. */
#ifndef SYNC_ENROL_LIST_H
#define SYNC_ENROL_LIST_H

#include "sync/enrol/hub.h"

struct site_list {
	struct site shared_cluster; /* the ID of the list; the stored name is "shared-cluster" */
	char addresses[ENROL_ADDRESSES_MAX][ENROL_ADDRESS_BYTES_MAX + 1]; /* of the last token */
	size_t address_count;
	struct enrol_site *sites; /* by name, each name once */
	size_t count;
	size_t capacity;
};

extern const char *const list_state_words[]; /* by enum enrol_state */

void list_fini(struct site_list *list);
bool list_copy(const struct site_list *from, struct site_list *to); /* to is initialised */

struct enrol_site *list_find(const struct site_list *list, struct bytes name); /* or NULL */
/* A place for a name that is not there; everything but the name is zero.  NULL: no memory. */
struct enrol_site *list_insert(struct site_list *list, const char *name);
void list_remove(struct site_list *list, struct enrol_site *site);

static inline bool list_is_same_token(const struct enrol_site *a, const struct enrol_site *b)
{
	return !memcmp(a->verifier, b->verifier, sizeof(a->verifier));
}

/* Whether another site has the same token. */
bool list_is_in_batch(const struct site_list *list, const struct enrol_site *site);

/* Fills in what the entry of a removed site needs, also if the site has never joined. */
void list_mark_removed(struct enrol_site *site, int64_t removed_s);
/* Whether the site is removed, and could not come back even if the list lacked it. */
bool list_may_forget(const struct enrol_site *site, int64_t now_s);

enum err list_print(const struct site_list *list, struct buffer *text);
/* list is initialised and empty. */
enum err list_parse(struct bytes text, struct site_list *list, char problem[ENROL_PROBLEM_BYTES]);

#endif
