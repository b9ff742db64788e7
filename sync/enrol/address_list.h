/* SPDX-License-Identifier: Apache-2.0 */
/* address_list.h - an ordered set of hub addresses, and its text form "HOST:PORT,HOST:PORT".
 *
 * Pure values.  A list with a count of 0 is empty. */
#ifndef SYNC_ENROL_ADDRESS_LIST_H
#define SYNC_ENROL_ADDRESS_LIST_H

#include "sync/enrol/name.h"

#define ADDRESS_LIST_TEXT_BYTES ((size_t)LINK_HUBS_MAX * LINK_ADDRESS_BYTES)

struct address_list {
	size_t count;
	char at[LINK_HUBS_MAX][LINK_ADDRESS_BYTES];
};

bool address_list_has(const struct address_list *list, const char *address);
bool address_list_has_all(const struct address_list *list, const struct address_list *wanted);
/* Ignores the order. */
bool address_list_is_same(const struct address_list *a, const struct address_list *b);
/* These append what the list lacks, as far as it fits. */
void address_list_add(struct address_list *list, const char *address);
void address_list_add_all(struct address_list *list, const struct address_list *more);

/* Returns false, and empties the list, if an address is invalid or there are too many. */
bool address_list_parse(struct address_list *list, struct bytes text, size_t count_max);
/* Returns ret_text. */
char *address_list_print(const struct address_list *list, char ret_text[ADDRESS_LIST_TEXT_BYTES]);

#endif
